package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

// A load checks its unique values before it locks them. A rival that holds one of those locks thus commits between that
// precheck and the load's validation.
func TestLoadMeetsRowsCommittedAfterItsPrecheck(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	admin, rival, loader := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	const loaded = 40_000
	load := fmt.Sprintf("INSERT INTO t SELECT i, i FROM generate_series(1, %d) g(i)", loaded)
	for _, key := range []string{"(v)", "(abs(v), (v % 2)) WHERE v <> 0"} {
		for _, others := range []int{0, 100, 20_000, loaded + 1} { // 20,000 are too many to be listed.
			for _, collides := range []bool{true, false} {
				harness.MustExec(t, admin, "DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, v int) WITH (tablets = 3); CREATE UNIQUE INDEX ON t "+key)
				harness.MustExec(t, rival, fmt.Sprintf("BEGIN; INSERT INTO t VALUES (0, 777); INSERT INTO t SELECT -i, 100000 + i FROM generate_series(1, %d) g(i)", others))
				done, ctx := make(chan error, 1), harness.Context(t)
				go func() { _, err := loader.Exec(ctx, load); done <- err }()
				harness.Until(t, admin, "SELECT count(*) FROM skein.transactions WHERE state = 'waiting'", "1")
				rows := 1 + others
				if !collides {
					harness.MustExec(t, rival, "UPDATE t SET v = NULL WHERE id = 0")
					rows += loaded
				}
				harness.MustExec(t, rival, "COMMIT")
				if err := <-done; (err != nil) != collides || collides && harness.SQLState(err) != "23505" {
					t.Fatalf("key %s, %d other rows, collides %t: %v", key, others, collides, err)
				}
				harness.ExpectRows(t, admin, "SELECT count(*), count(v) - count(DISTINCT v) FROM t", fmt.Sprintf("%d,0", rows))
			}
		}
	}
	// The precheck itself finds these collisions: with an old row, and within the load.
	harness.Refused(t, loader, "INSERT INTO t SELECT i + 1, i FROM generate_series(40000, 80000) g(i)", "23505")
	harness.Refused(t, loader, "INSERT INTO t SELECT i, least(i, 89999) FROM generate_series(50000, 90000) g(i)", "23505")
}

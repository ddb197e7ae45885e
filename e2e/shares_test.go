package e2e

import (
	"context"
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

// holdUnread starts a query of bob and reads only its first rows, so that it keeps what it holds until the test ends.
func (g *guarded) holdUnread(query string) {
	info, err := g.flight.Execute(g.ctx, query)
	harness.NoError(g.t, err)
	ctx, cancel := context.WithCancel(g.ctx)
	g.t.Cleanup(cancel)
	rows, err := g.flight.DoGet(ctx, info.Endpoint[0].Ticket)
	harness.NoError(g.t, err)
	g.t.Cleanup(rows.Release)
	rows.Next()
	harness.NoError(g.t, rows.Err())
}

func TestTotalMemoryOfAUser(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	const limit = `max_total_memory = 4MB of role "team"`
	harness.MustExec(t, g.ann, `GRANT pg_all_access TO PUBLIC; CREATE TABLE w (id BIGINT PRIMARY KEY) WITH (tablets = 4);
		INSERT INTO w SELECT generate_series(1, 200000); CREATE USER cy PASSWORD 'c';
		CREATE ROLE team; GRANT team TO bob; ALTER ROLE team SET max_total_memory = '4MB'`)
	harness.ExpectRows(t, g.ann, "SELECT * FROM skein.role_limits", "bob,max_total_memory,4MB,team")
	const returning = "UPDATE w SET id = id RETURNING md5(id::text), md5((-id)::text)"
	expectRefusal(t, g.bob, returning, "53200", limit)
	harness.MustExec(t, g.dial("cy"), returning)
	for _, rows := range []string{"w", "generate_series(1, 200000) id"} { // on the workers, and on the gateway
		sort := "SELECT max(r) FROM (SELECT rank() OVER (ORDER BY md5(id::text)) AS r FROM " + rows + ") x"
		harness.MustExec(t, g.ann, "ALTER ROLE bob SET max_query_spill = '1GB'")
		harness.ExpectRows(t, g.bob, sort, "200000")
		harness.MustExec(t, g.ann, "ALTER ROLE bob SET max_query_spill = '1MB'")
		expectRefusal(t, g.bob, sort, "53400", "max_query_spill") // This shows that it has spilled.
	}

	// The limit is for the sum: what fits alone fails beside a join that holds its hash table.
	harness.MustExec(t, g.ann, "ALTER ROLE bob RESET ALL; ALTER ROLE team RESET ALL")
	const few = "UPDATE w SET id = id WHERE id <= 10000 RETURNING id"
	g.holdUnread("SELECT a.id, b.text FROM generate_series(1, 1000000000000) a(id) " +
		"JOIN (SELECT id, md5(id::text) AS text FROM w) b ON a.id % 200000 = b.id")
	harness.MustExec(t, g.ann, "GRANT team TO cy; ALTER ROLE team SET max_total_memory = '4MB'")
	expectRefusal(t, g.bob, few, "53200", limit)
	harness.MustExec(t, g.dial("cy"), few)
}

func TestAdmissionKeepsAShareForEachUser(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--max-fragments", "8", "--admission-wait", "1s")
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO PUBLIC; CREATE USER cy PASSWORD 'c'; CREATE TABLE w AS SELECT generate_series(1, 5000) AS id")
	const panel = "SELECT id FROM w"
	for running := 0; running < 100; running++ {
		if _, err := harness.Query(harness.Context(t), g.bob, panel); err != nil {
			expectFailure(t, fmt.Sprintf("beside %d queries", running), err, "53400", "admission_wait")
			rows, err := harness.Query(harness.Context(t), g.dial("cy"), panel)
			if err != nil || len(rows) != 5000 {
				t.Errorf("another user gets %d rows: %v", len(rows), err)
			}
			return
		}
		g.holdUnread("SELECT a.id FROM w a, generate_series(1, 1000000000)")
	}
	t.Error("bob never had to wait")
}

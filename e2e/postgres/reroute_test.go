package postgres

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// reshaper changes the tablets of one table.
type reshaper struct {
	t     *testing.T
	conn  *pgx.Conn
	table string
}

func (r reshaper) ask(format string, args ...any) []string {
	r.t.Helper()
	rows, err := query(r.t, r.conn, fmt.Sprintf(format, args...))
	harness.NoError(r.t, err)
	return rows
}

// run makes a split, a merge or a move. A move takes the first tablet's leader to a worker without a replica.
func (r reshaper) run(change string) {
	r.t.Helper()
	tablets := r.ask("SELECT tablet_id FROM skein.tablets WHERE table_name = '%s' ORDER BY 1", r.table)
	switch change {
	case "split":
		r.ask("CALL skein.split_tablet(%s)", tablets[0])
	case "merge":
		r.ask("CALL skein.merge_tablets(%s, %s)", tablets[0], tablets[1])
	case "move":
		replicas := "FROM skein.replicas WHERE tablet_id = " + tablets[0]
		eventuallyRows(r.t, r.conn, "SELECT count(*) "+replicas+" AND role = 'leader'", "1")
		r.ask("CALL skein.move_replica(%s, %s, %s)", tablets[0], r.ask("SELECT node_id %s ORDER BY role <> 'leader'", replicas)[0],
			r.ask("SELECT node_id FROM skein.nodes EXCEPT SELECT node_id %s", replicas)[0])
	}
}

// underChanges runs f on one node and on three workers. f gets two gateways, which may be the same, the options of its
// tables, and the changes to make to them.
func underChanges(t *testing.T, f func(t *testing.T, first, second *server, options string, changes []string)) {
	t.Run("one node", func(t *testing.T) {
		s := start(t)
		f(t, s, s, "WITH (tablets = 1)", []string{"split", "merge"})
	})
	for replicas, changes := range map[int][]string{1: {"move", "split", "merge", "move"}, 2: {"move", "split", "merge", "move"}} {
		t.Run(fmt.Sprint(replicas, " replicas"), func(t *testing.T) {
			testtier.Long(t)
			gateways := startThreeWorkers(t)
			mustExec(t, gateways[0].connect(t), "CALL skein.set_setting('rebalance', 'false')")
			f(t, gateways[0], gateways[1], fmt.Sprintf("WITH (tablets = 1, replicas = %d)", replicas), changes)
		})
	}
}

// TestTransactionsFollowTheirRows changes a table's tablets between the statements of several open transactions.
func TestTransactionsFollowTheirRows(t *testing.T) {
	t.Parallel()
	cases := []struct {
		before, after string // the statements around the changes
		rival, code   string // a statement that must wait for the transaction, and its error
		where, want   string
	}{
		{before: "UPDATE t SET n = 2 WHERE id = 5; TABLE t", after: "UPDATE t SET n = n * 10 WHERE id = 5",
			rival: "UPDATE t SET n = n + 1 WHERE id = 5", where: "id = 5", want: "21"},
		{before: "DELETE FROM t WHERE id IN (6, 1906)", rival: "UPDATE t SET n = 1 WHERE id = 1906", where: "id IN (6, 1906)", want: "NULL"},
		{before: "SELECT n FROM t WHERE id IN (7, 1907) FOR UPDATE", after: "UPDATE t SET n = 3 WHERE id = 7",
			rival: "UPDATE t SET n = 4 WHERE id = 1907", where: "id IN (7, 1907)", want: "3,4"},
		{before: "INSERT INTO t VALUES (8, 1), (3000, 2) ON CONFLICT (id) DO UPDATE SET n = 9",
			rival: "INSERT INTO t VALUES (3000, 5)", code: "23505", where: "id IN (8, 3000)", want: "9,2"},
		{before: "INSERT INTO t VALUES (3001, 1, 7)", rival: "INSERT INTO t VALUES (-1, 2, 7)", code: "23505", where: "u = 7", want: "1"},
		{before: "INSERT INTO child VALUES (1909)", rival: "DELETE FROM t WHERE id = 1909", code: "23503", where: "id = 1909", want: "0"},
		{before: "UPDATE t SET n = 1 WHERE id = 10; SAVEPOINT s; DELETE FROM t WHERE id = 1910",
			after: "TABLE t; ROLLBACK TO s", rival: "UPDATE t SET n = 2 WHERE id = 1910", where: "id IN (10, 1910)", want: "1,2"},
		{before: "DELETE FROM t WHERE id = 11; SAVEPOINT s" + strings.Repeat("; SELECT n FROM t WHERE id = 12 FOR SHARE; SAVEPOINT later", 20),
			after: "TABLE t; ROLLBACK TO s", rival: "UPDATE t SET n = 2 WHERE id = 12", where: "id IN (11, 12)", want: "2"},
		{before: "UPDATE t SET id = 3002 WHERE id = 13; CREATE TABLE beside (a int)",
			rival: "DELETE FROM t WHERE id = 13", where: "id IN (13, 3002)", want: "0"},
		{before: "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; UPDATE t SET n = 6 WHERE id = 14", after: "TABLE t",
			rival: "UPDATE t SET n = n + 1 WHERE id = 14", where: "id = 14", want: "7"},
	}
	underChanges(t, func(t *testing.T, first, second *server, options string, changes []string) {
		admin := second.connect(t)
		mustExec(t, admin, "CREATE TABLE t (id int PRIMARY KEY, n int, u int UNIQUE) "+options, "CREATE TABLE child (id int REFERENCES t)",
			"INSERT INTO t SELECT g, 0 FROM generate_series(1, 2000) g")
		holders, outcomes := make([]*pgx.Conn, len(cases)), make([]chan error, len(cases))
		for i, c := range cases {
			holders[i], outcomes[i] = first.connect(t), make(chan error, 1)
			mustExec(t, holders[i], "BEGIN", c.before)
			rival := second.connect(t)
			go func() {
				_, err := query(t, rival, c.rival)
				outcomes[i] <- err
			}()
		}
		for _, change := range changes {
			reshaper{t, admin, "t"}.run(change)
			expectRows(t, holders[0], "SELECT count(*), sum(n) FROM t", "2000|2")
		}
		for i, c := range cases {
			if len(outcomes[i]) > 0 {
				t.Fatalf("%s did not wait: %v", c.rival, <-outcomes[i])
			}
			if mustExec(t, holders[i], c.after); strings.Contains(c.after, "ROLLBACK TO") { // That alone lets the rival go on.
				outcomes[i] <- <-outcomes[i]
			}
			if mustExec(t, holders[i], "COMMIT"); c.code != "" {
				expectCode(t, <-outcomes[i], c.code)
			} else {
				harness.NoError(t, <-outcomes[i])
			}
			expectRows(t, admin, "SELECT string_agg(n::text, ',' ORDER BY id) FROM t WHERE "+c.where, c.want)
		}
		expectRows(t, admin, "SELECT count(*), count(DISTINCT id) FROM t", "1999|1999")
	})
}

// TestCommitsDuringCutovers lets sessions compete for a few rows while the tablets change. None may get an error.
func TestCommitsDuringCutovers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	// Each adds 1 to the counter $k in both tables. $u is a new number.
	const keyless = "; UPDATE keyless SET n = n + 1 WHERE id = $k"
	programs := []string{
		"UPDATE keyed SET n = n + 1 WHERE id = $k" + keyless,
		"BEGIN; UPDATE keyed SET n = n + 1 WHERE id = $k; SELECT sum(n) FROM keyed" + keyless + "; COMMIT",
		"BEGIN; INSERT INTO keyed VALUES ($k, 0) ON CONFLICT (id) DO UPDATE SET n = keyed.n + 1; INSERT INTO keyed VALUES ($u, 0, $u)" +
			keyless + "; INSERT INTO keyless VALUES ($u, 0); COMMIT",
		"BEGIN; SELECT n FROM keyed WHERE id = $k FOR UPDATE; SAVEPOINT s; DELETE FROM keyless WHERE id = $k; ROLLBACK TO s" +
			keyless + "; COMMIT; UPDATE keyed SET n = n + 1 WHERE id = $k",
		"BEGIN; UPDATE keyed SET n = n + 2 WHERE id = $k; UPDATE keyed SET n = n - 1 WHERE id + 0 = $k" + keyless + "; COMMIT",
	}
	underChanges(t, func(t *testing.T, first, second *server, options string, changes []string) {
		admin := first.connect(t)
		mustExec(t, admin, "CREATE TABLE keyed (id int PRIMARY KEY, n int, u int UNIQUE) "+options,
			"CREATE TABLE keyless (id int REFERENCES keyed, n int) "+options,
			"INSERT INTO keyed SELECT g, 0 FROM generate_series(0, 1999) g", "INSERT INTO keyless SELECT id, n FROM keyed")
		var sessions sync.WaitGroup
		var runs atomic.Int64
		running, stop := context.WithCancel(t.Context())
		defer sessions.Wait()
		defer stop()
		for seed, gateway := range []*server{first, second, first, second} {
			conn, rng := gateway.connect(t), rand.New(rand.NewPCG(uint64(seed), 0))
			sessions.Go(func() {
				for running.Err() == nil {
					values := strings.NewReplacer("$k", strconv.Itoa(600*rng.IntN(4)), "$u", fmt.Sprint(2000+runs.Add(1)))
					program := values.Replace(programs[rng.IntN(len(programs))])
					for statement := range strings.SplitSeq(program, "; ") {
						if _, err := query(t, conn, statement); err != nil {
							t.Errorf("%s in %s: %v", statement, program, err)
							return
						}
					}
				}
			})
		}
		for _, change := range changes {
			reshaper{t, admin, "keyed"}.run(change)
			reshaper{t, admin, "keyless"}.run(change)
		}
		stop()
		sessions.Wait()
		for _, table := range []string{"keyed", "keyless"} {
			expectRows(t, admin, "SELECT sum(n), count(*) - count(DISTINCT id) FROM "+table, fmt.Sprint(runs.Load(), "|0"))
		}
	})
}

package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// awaitRows repeats a query until it has the wanted rows.
func awaitRows(t *testing.T, conn *pgx.Conn, text string, want ...string) {
	t.Helper()
	harness.Eventually(t, text, func(context.Context) error {
		got, err := query(t, conn, text)
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

// blockOn sends a statement, and returns once the observer sees it wait for a lock. The channel has its outcome.
func blockOn(t *testing.T, observer, conn *pgx.Conn, text string) <-chan error {
	t.Helper()
	done, waiting := make(chan error, 1), "SELECT count(*) FROM pg_locks WHERE NOT granted AND pid = "+pidOf(conn)
	go func() { done <- errorOf(t, conn, text) }()
	awaitRows(t, observer, waiting, "1")
	return done
}

func errorOf(t *testing.T, conn *pgx.Conn, text string) error {
	_, err := query(t, conn, text)
	return err
}

func pidOf(conn *pgx.Conn) string { return fmt.Sprint(conn.PgConn().PID()) }

func TestLocksOfSessions(t *testing.T) {
	t.Parallel()
	s := start(t)
	checkLocksOfSessions(t, s, s)

	conn := s.connect(t)
	mustExec(t, conn, "SELECT pg_advisory_lock(n) FROM generate_series(1, 10000) n", "SELECT pg_advisory_lock(1)")
	expectCode(t, errorOf(t, conn, "SELECT pg_try_advisory_xact_lock(0)"), "53200")
	mustExec(t, conn, "DISCARD ALL")
	for _, text := range []string{
		"SELECT id FROM counter WHERE pg_try_advisory_lock(id) ORDER BY n LIMIT 1",
		"SELECT 1 FROM counter a LEFT JOIN counter b ON pg_try_advisory_lock(a.id + b.id)",
		"SELECT pg_try_advisory_xact_lock(id) FROM counter LIMIT 1 FOR UPDATE SKIP LOCKED",
		"SELECT id FROM counter WHERE pg_try_advisory_lock(id) LIMIT (SELECT 1)",
		"SELECT pg_try_advisory_lock(id) FROM counter ORDER BY id FETCH FIRST 1 ROW WITH TIES",
		"UPDATE counter SET n = 0 WHERE pg_try_advisory_lock(id)",
		"SELECT 1; DECLARE c CURSOR FOR SELECT id FROM counter WHERE pg_try_advisory_lock(id)",
		"CREATE TABLE d (a boolean DEFAULT pg_try_advisory_lock(1))",
	} {
		t.Run(text, func(t *testing.T) { expectCode(t, errorOf(t, conn, text), "0A000") })
	}
	expectRows(t, conn, "SELECT count(*) FROM pg_locks", "0")
}

func TestLocksOfSessionsOnTwoGateways(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	gateways := startThreeWorkers(t)
	checkLocksOfSessions(t, gateways[0], gateways[1])
}

func checkLocksOfSessions(t *testing.T, one, two *server) {
	observer := one.connect(t)
	mustExec(t, observer, "CREATE TABLE counter (id int PRIMARY KEY, n int)", "INSERT INTO counter VALUES (1, 0), (2, 0)")
	scenario := func(name string, f func(t *testing.T, a, b *pgx.Conn)) {
		t.Run(name, func(t *testing.T) { f(t, one.connect(t), two.connect(t)) })
		awaitRows(t, observer, "SELECT count(*) FROM pg_locks", "0")
	}
	expectWait := func(t *testing.T, waiter, holder *pgx.Conn, event string) {
		t.Helper()
		awaitRows(t, observer, "SELECT wait_event_type, wait_event, pg_blocking_pids(pid) FROM pg_stat_activity WHERE pid = "+pidOf(waiter),
			"Lock|"+event+"|{"+pidOf(holder)+"}")
	}

	scenario("queue", func(t *testing.T, a, b *pgx.Conn) {
		c := two.connect(t)
		mustExec(t, a, "SELECT pg_advisory_lock_shared(1)")
		expectRows(t, b, "SELECT pg_try_advisory_xact_lock_shared(1), pg_try_advisory_lock(1), pg_try_advisory_lock(0, 1)", "t|f|t")
		second := blockOn(t, observer, b, "BEGIN; SELECT pg_advisory_xact_lock(1)")
		third := blockOn(t, observer, c, "SELECT pg_advisory_lock_shared(1)")
		expectWait(t, b, a, "advisory")
		expectWait(t, c, b, "advisory")
		mustExec(t, a, "SELECT pg_advisory_lock(1)")
		harness.NoError(t, a.Close(t.Context()))
		harness.NoError(t, <-second)
		expectCode(t, errorOf(t, b, "SELECT 1 / 0"), "22012")
		harness.NoError(t, <-third)
	})

	scenario("interrupted waits", func(t *testing.T, a, b *pgx.Conn) {
		const take = "SELECT pg_advisory_lock(hashtext('job'))"
		_, err := a.Exec(t.Context(), "SELECT pg_advisory_lock(hashtext($1)), pg_advisory_lock($2), pg_advisory_lock($3, $4)", "job", 1<<40, 1, 2)
		harness.NoError(t, err)
		expectCode(t, errorOf(t, b, "SET LOCAL lock_timeout = 10; "+take), "55P03")
		expectCode(t, errorOf(t, b, "SET LOCAL statement_timeout = 50; "+take), "57014")
		awaitRows(t, a, "SELECT count(*) FROM pg_locks", "3")
		done := blockOn(t, observer, b, take)
		expectRows(t, a, "SELECT pg_cancel_backend("+pidOf(b)+")", "t")
		expectCode(t, <-done, "57014")
		done = blockOn(t, observer, b, take)
		expectRows(t, a, "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE wait_event = 'advisory'", "t")
		expectCode(t, <-done, "57P01")
		expectCode(t, errorOf(t, a, "SELECT pg_terminate_backend(pg_backend_pid())"), "57P01")
	})

	scenario("idle timeout", func(t *testing.T, a, b *pgx.Conn) {
		mustExec(t, a, "BEGIN; SELECT pg_advisory_xact_lock(1); SET idle_in_transaction_session_timeout = 200; SELECT 1")
		mustExec(t, b, "SELECT pg_advisory_xact_lock(1)")
		expectCode(t, errorOf(t, a, "SELECT 1"), "25P03")
	})

	scenario("deadlock", func(t *testing.T, a, b *pgx.Conn) {
		mustExec(t, b, "BEGIN; SELECT pg_advisory_xact_lock(2)")
		done := blockOn(t, observer, a, "SELECT pg_advisory_lock(1), pg_advisory_lock(2)")
		expectCode(t, errorOf(t, b, "SELECT pg_advisory_lock(1)"), "40P01")
		harness.NoError(t, <-done)

		mustExec(t, b, "ROLLBACK; BEGIN; UPDATE counter SET n = 1 WHERE id = 2")
		done = blockOn(t, observer, a, "UPDATE counter SET n = 2 WHERE id = 2")
		expectCode(t, errorOf(t, b, "SELECT pg_advisory_lock(1)"), "40P01")
		harness.NoError(t, <-done)
	})

	scenario("a cycle through a queue is no deadlock", func(t *testing.T, a, b *pgx.Conn) {
		c := two.connect(t)
		mustExec(t, c, "BEGIN; SELECT pg_advisory_xact_lock(2)")
		first := blockOn(t, observer, a, "SELECT pg_advisory_xact_lock_shared(1), pg_advisory_xact_lock(2)")
		second := blockOn(t, observer, b, "SELECT pg_advisory_xact_lock(1)")
		mustExec(t, c, "SELECT pg_advisory_xact_lock_shared(1); COMMIT")
		harness.NoError(t, <-first)
		harness.NoError(t, <-second)
	})

	scenario("rows and tables", func(t *testing.T, a, b *pgx.Conn) {
		const relations = "SELECT pid, mode FROM pg_locks WHERE relation = 'counter'::regclass ORDER BY granted"
		mustExec(t, b, "BEGIN; SELECT * FROM counter WHERE id = 2 FOR UPDATE")
		done := blockOn(t, observer, a, "BEGIN; UPDATE counter SET n = 3 WHERE id = 2")
		expectWait(t, a, b, "transactionid")
		awaitRows(t, observer, "SELECT h.pid FROM pg_locks w JOIN pg_locks h USING (transactionid) WHERE h.granted AND NOT w.granted", pidOf(b))
		expectRows(t, observer, "SELECT pg_terminate_backend("+pidOf(b)+")", "t")
		harness.NoError(t, <-done)
		expectCode(t, errorOf(t, b, "COMMIT"), "57P01")

		b = two.connect(t)
		done = blockOn(t, observer, b, "BEGIN; LOCK counter")
		expectWait(t, b, a, "relation")
		awaitRows(t, observer, relations, pidOf(b)+"|AccessExclusiveLock", pidOf(a)+"|RowExclusiveLock")
		mustExec(t, a, "COMMIT")
		harness.NoError(t, <-done)
		done = blockOn(t, observer, a, "INSERT INTO counter VALUES (3, 0)")
		expectWait(t, a, b, "relation")
		awaitRows(t, observer, relations, pidOf(a)+"|RowExclusiveLock", pidOf(b)+"|AccessExclusiveLock")
		mustExec(t, b, "COMMIT")
		harness.NoError(t, <-done)
	})

	scenario("Flight", func(t *testing.T, a, _ *pgx.Conn) {
		flight := harness.Dial(t, two.Flight)
		harness.ExpectRows(t, flight, "SELECT pg_try_advisory_lock(-1, -2)", "true")
		harness.ExpectRows(t, flight, "SELECT objid, pid = pg_backend_pid() FROM pg_locks", "4294967294,true")
		expectRows(t, a, "SELECT pg_try_advisory_lock(-1, -2)", "f")
		expectRows(t, a, "SELECT pg_terminate_backend(pid, 60000) FROM pg_locks JOIN pg_stat_activity USING (pid)", "t")
		expectRows(t, a, "SELECT pg_try_advisory_lock(-1, -2)", "t")
		harness.Refused(t, flight, "SELECT 1", "57P05")
		_, stderr, _ := harness.Command(t, "", "sql", "--addr", two.Flight, "-c", "SELECT pg_advisory_lock(1), pg_advisory_unlock(2)")
		harness.NoError(t, harness.ContainsAll(stderr, "you don't own a lock"))
	})

	scenario("the commits of a holder pass the fence", func(t *testing.T, a, b *pgx.Conn) {
		mustExec(t, a, "SELECT pg_advisory_lock(1)", "CREATE SCHEMA f", "CREATE TABLE f.t (id serial PRIMARY KEY, n int)",
			"INSERT INTO f.t (n) SELECT generate_series(1, 3)", "INSERT INTO f.t VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET n = 10",
			"UPDATE f.t SET n = 20 WHERE id = 2", "DELETE FROM f.t WHERE id = 3", "ALTER TABLE f.t ALTER n TYPE numeric(5, 1)",
			"BEGIN; ALTER TABLE f.t ADD m int; INSERT INTO f.t (n) VALUES (40); COMMIT", "CREATE TABLE f.u AS SELECT n FROM f.t")
		if tag, err := a.Exec(t.Context(), "INSERT INTO f.t VALUES (1), (9) ON CONFLICT DO NOTHING"); err != nil || tag.RowsAffected() != 1 {
			t.Errorf("%v, %v", tag, err)
		}
		expectCode(t, errorOf(t, a, "INSERT INTO f.t VALUES (1)"), "23505")
		_, err := a.PgConn().CopyFrom(t.Context(), strings.NewReader("5\n"), "COPY f.u FROM STDIN")
		harness.NoError(t, err)
		expectRows(t, b, "SELECT sum(n) FROM f.u", "75.0")
		mustExec(t, a, "TRUNCATE f.t", "DROP SCHEMA f CASCADE")
	})

	scenario("no update is lost", func(t *testing.T, a, b *pgx.Conn) {
		var all sync.WaitGroup
		for _, conn := range []*pgx.Conn{a, b, one.connect(t), two.connect(t)} {
			all.Go(func() {
				for range 10 {
					n, err := query(t, conn, "BEGIN; SELECT pg_advisory_xact_lock(1); SELECT n + 1 FROM counter WHERE id = 1")
					if err == nil {
						err = errorOf(t, conn, "UPDATE counter SET n = "+n[0]+" WHERE id = 1; COMMIT")
					}
					if err != nil {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
		expectRows(t, a, "SELECT n FROM counter WHERE id = 1", "40")
	})
}

func TestWhoMaySignal(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	s := startSecured(t, files)
	ann := connectTo(t, s.as("ann", annsPassword))
	mustExec(t, ann, "CREATE USER bob PASSWORD 'a long secret'; CREATE USER cy PASSWORD 'a long secret'; GRANT bob TO cy")
	bob, cy := connectTo(t, s.as("bob", "a long secret")), connectTo(t, s.as("cy", "a long secret"))
	for _, function := range []string{"SELECT pg_cancel_backend(", "SELECT pg_terminate_backend("} {
		expectCode(t, errorOf(t, bob, function+pidOf(cy)+")"), "42501")
		expectCode(t, errorOf(t, bob, function+pidOf(ann)+")"), "42501")
		expectCode(t, errorOf(t, ann, "SET LOCAL ROLE bob; "+function+pidOf(cy)+")"), "42501")
		expectRows(t, bob, "SELECT query, state FROM pg_stat_activity WHERE usename = 'cy'", "<insufficient privilege>|NULL")
		expectRows(t, cy, function+pidOf(bob)+")", "t")
	}
	expectCode(t, errorOf(t, bob, "SELECT 1"), "57P01")

	mustExec(t, ann, "GRANT pg_signal_backend TO bob")
	bob = connectTo(t, s.as("bob", "a long secret"))
	expectCode(t, errorOf(t, bob, "SELECT pg_terminate_backend("+pidOf(ann)+")"), "42501")
	expectRows(t, bob, "SELECT pg_terminate_backend("+pidOf(cy)+")", "t")
}

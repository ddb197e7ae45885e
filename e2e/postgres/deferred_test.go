package postgres

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

const deferredTables = `CREATE TABLE p (id int PRIMARY KEY, v int);
	CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p INITIALLY DEFERRED, place int UNIQUE INITIALLY DEFERRED)`

func TestDeferredConstraints(t *testing.T) {
	t.Parallel()
	s := start(t)
	mustExec(t, s.connect(t), deferredTables)

	t.Run("COPY", func(t *testing.T) {
		conn := s.connect(t)
		load := func() error {
			_, err := conn.PgConn().CopyFrom(harness.Context(t), strings.NewReader("1,1,1\n"), "COPY c FROM STDIN (FORMAT csv)")
			return err
		}
		expectCode(t, load(), "23503")
		mustExec(t, conn, "BEGIN")
		harness.NoError(t, load())
		mustExec(t, conn, "INSERT INTO p VALUES (1); COMMIT")
		expectRows(t, conn, "TABLE c", "1|1|1")
	})

	t.Run("backup", func(t *testing.T) {
		place, restored := t.TempDir()+"/backup", start(t)
		for _, args := range [][]string{{"backup", place, "--addr", s.Flight}, {"restore", place, "--addr", restored.Flight}} {
			if _, stderr, code := harness.Command(t, "", args...); code != 0 {
				t.Fatalf("%s: %s", args[0], stderr)
			}
		}
		expectRows(t, restored.connect(t), "SELECT conname FROM pg_constraint WHERE condeferred ORDER BY 1", "c_p_fkey", "c_place_key")
	})

	t.Run("hidden rows count, and their values stay hidden", func(t *testing.T) {
		conn := s.connect(t)
		mustExec(t, conn, `CREATE ROLE clerk; REVOKE pg_all_access FROM PUBLIC; GRANT ALL ON c TO clerk; GRANT SELECT ON p TO clerk;
			ALTER TABLE p ENABLE ROW LEVEL SECURITY; ALTER TABLE c ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON c USING (id > 10);
			INSERT INTO p VALUES (2); INSERT INTO c VALUES (2, 2, 2)`, "SET ROLE clerk", "BEGIN; INSERT INTO c VALUES (11, 2, 11); COMMIT")
		for _, check := range []string{"COMMIT", "SET CONSTRAINTS ALL IMMEDIATE"} {
			mustExec(t, conn, "BEGIN; UPDATE c SET place = 2")
			_, err := query(t, conn, check)
			if detail := expectCode(t, err, "23505").Detail; !strings.Contains(detail, "hidden") {
				t.Errorf("%s shows %q", check, detail)
			}
			mustExec(t, conn, "ROLLBACK")
		}
		expectRows(t, conn, "SELECT a.id, b.id, p.id IS NULL FROM c a JOIN c b USING (p) LEFT JOIN p ON p.id = a.p FOR UPDATE OF a, b", "11|11|t")
		_, err := query(t, conn, "SELECT 1 FROM c, p FOR UPDATE")
		expectCode(t, err, "42501")
	})

	t.Run("more keys than are hashed", func(t *testing.T) {
		testtier.Long(t)
		conn := s.connect(t)
		mustExec(t, conn, "BEGIN; INSERT INTO c SELECT i, i, i FROM generate_series(100, 1100000) i; INSERT INTO p SELECT generate_series(101, 1100000); SAVEPOINT s")
		_, err := query(t, conn, "SET CONSTRAINTS c_p_fkey IMMEDIATE")
		expectCode(t, err, "23503")
		mustExec(t, conn, "ROLLBACK TO s; INSERT INTO p VALUES (100); COMMIT")
	})
}

// TestDeferredConstraintsOnThreeWorkers runs sessions of both isolation levels through two gateways.
func TestDeferredConstraintsOnThreeWorkers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	gateways := startThreeWorkers(t)
	admin := gateways[0].connect(t)
	mustExec(t, admin, inThreeTablets(deferredTables), "INSERT INTO p VALUES (0), (1), (2); INSERT INTO c VALUES (0, 0, 0), (1, 1, 1)")
	inSessions := func(t *testing.T, f func(session int, conn *pgx.Conn) error) {
		var group errgroup.Group
		for i := range 4 {
			conn := gateways[i%2].connect(t)
			group.Go(func() error { return f(i, conn) })
		}
		harness.NoError(t, group.Wait())
	}

	t.Run("no snapshot has an orphan or a duplicate", func(t *testing.T) {
		writes := []string{
			"INSERT INTO c VALUES (%[1]d, %[2]d, %[2]d) ON CONFLICT (id) DO NOTHING",
			"UPDATE c SET p = %[2]d WHERE id = %[1]d; INSERT INTO p VALUES (%[2]d) ON CONFLICT DO NOTHING",
			"UPDATE c SET p = %[2]d, place = %[2]d WHERE id = %[1]d",
			"DELETE FROM p WHERE id = %[1]d; DELETE FROM c WHERE p = %[1]d AND id <> %[2]d",
			"DELETE FROM p WHERE id = %[1]d; INSERT INTO p VALUES (%[2]d) ON CONFLICT DO NOTHING",
		}
		var committed, refused atomic.Int64
		inSessions(t, func(session int, conn *pgx.Conn) error {
			random, level := rand.New(rand.NewPCG(1, uint64(session))), []string{"READ COMMITTED", "REPEATABLE READ"}[session/2]
			for range 60 {
				text := "BEGIN ISOLATION LEVEL " + level + "; " + fmt.Sprintf(writes[random.IntN(len(writes))], random.IntN(5), random.IntN(5)) + "; COMMIT"
				_, err := query(t, conn, text)
				has := func(code string) bool { return strings.Contains(err.Error(), "SQLSTATE "+code) }
				switch {
				case err == nil:
					committed.Add(1)
				case has("23503") || has("23505"):
					refused.Add(1)
				case !has("40P01") && !has("40001"):
					return fmt.Errorf("%s: %w", text, err)
				}
				rows, err := query(t, conn, "ROLLBACK; SELECT count(*) - count(p.id), count(*) - count(DISTINCT place) FROM c LEFT JOIN p ON p.id = c.p")
				if err != nil || !slices.Equal(rows, []string{"0|0"}) {
					return fmt.Errorf("orphans and duplicates after %s: %q, %v", text, rows, err)
				}
			}
			return nil
		})
		if committed.Load() == 0 || refused.Load() == 0 {
			t.Errorf("%d transactions committed and %d violated a constraint, want some of each", committed.Load(), refused.Load())
		}
	})

	t.Run("a join with SKIP LOCKED claims each row once", func(t *testing.T) {
		mustExec(t, admin, "INSERT INTO c SELECT i, i, i FROM generate_series(100, 139) i; INSERT INTO p SELECT generate_series(100, 139), 0")
		inSessions(t, func(_ int, conn *pgx.Conn) error {
			for {
				ids, err := query(t, conn, "BEGIN; SELECT p.id FROM c JOIN p ON p.id = c.p WHERE v = 0 ORDER BY place LIMIT 2 FOR UPDATE SKIP LOCKED")
				if err == nil {
					_, err = query(t, conn, "UPDATE p SET v = v + 1 WHERE id = ANY ('{"+strings.Join(ids, ",")+"}'); COMMIT")
				}
				if err != nil || len(ids) == 0 {
					return err
				}
			}
		})
		expectRows(t, admin, "SELECT v, count(*) FROM p WHERE id >= 100 GROUP BY v", "1|40")
	})
}

// TestRowsOfALockedJoin covers two documented differences from PostgreSQL.
func TestRowsOfALockedJoin(t *testing.T) {
	t.Parallel()
	s := start(t)
	a, b := s.connect(t), s.connect(t)
	const join, free = "SELECT 1 FROM c JOIN p ON p.id = c.p ORDER BY c.id ", "SELECT id FROM c ORDER BY id FOR UPDATE SKIP LOCKED"
	mustExec(t, a, deferredTables, "INSERT INTO p VALUES (1), (2); INSERT INTO c VALUES (1, 1), (2, 2)", "BEGIN", join+"OFFSET 1 FOR UPDATE")
	expectRows(t, b, free, "1")
	mustExec(t, a, "ROLLBACK")

	observer := s.connect(t)
	for clause, want := range map[string][]string{"FOR UPDATE": nil, "FOR UPDATE OF p, c": {"1", "2"}} {
		mustExec(t, a, "BEGIN; SELECT 1 FROM p WHERE id = 1 FOR UPDATE")
		var waiter errgroup.Group
		waiter.Go(func() error { _, err := query(t, b, join+clause); return err })
		eventuallyRows(t, observer, "SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
		expectRows(t, a, free, want...) // The join holds all its rows of the tables before p.
		mustExec(t, a, "COMMIT")
		harness.NoError(t, waiter.Wait())
	}
}

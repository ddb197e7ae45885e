package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// TestPendingChecks runs other work while the checks of deferred constraints are pending.
func TestPendingChecks(t *testing.T) {
	t.Parallel()
	s := start(t)
	// run gives f two sessions, and new tables whose foreign key has the action onDelete.
	run := func(name, onDelete string, f func(t *testing.T, a, b *pgx.Conn)) {
		t.Run(name, func(t *testing.T) {
			a := s.connect(t)
			mustExec(t, a, "DROP TABLE IF EXISTS c, p", strings.Replace(deferredTables, "REFERENCES p", "DEFAULT 1 REFERENCES p ON DELETE "+onDelete, 1),
				"INSERT INTO p VALUES (1), (2), (3); INSERT INTO c VALUES (1, 1, 1), (2, 2, 2)")
			f(t, a, s.connect(t))
		})
	}
	fails := func(t *testing.T, conn *pgx.Conn, text, code string) *pgconn.PgError {
		t.Helper()
		_, err := query(t, conn, text)
		mustExec(t, conn, "ROLLBACK")
		return expectCode(t, err, code)
	}
	const orphan, manyParents = "INSERT INTO c VALUES (9, -9, 9)", "INSERT INTO p SELECT generate_series(10, 17000)"

	for _, action := range []string{"CASCADE", "RESTRICT"} {
		run("a large "+action+" finds a concurrent child", action, func(t *testing.T, a, b *pgx.Conn) {
			mustExec(t, a, manyParents, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE c", orphan)
			mustExec(t, b, "INSERT INTO c VALUES (7, 50, 7)")
			fails(t, a, "DELETE FROM p WHERE id >= 10", "40001")
			mustExec(t, a, "BEGIN", orphan, "DELETE FROM p WHERE id > 50", "INSERT INTO p VALUES (-9)", "COMMIT")
			expectRows(t, b, "SELECT p FROM c ORDER BY id", "1", "2", "50", "-9")
		})
	}
	run("a large SET DEFAULT removes the default", "SET DEFAULT", func(t *testing.T, a, _ *pgx.Conn) {
		mustExec(t, a, manyParents, "BEGIN")
		fails(t, a, "DELETE FROM p", "23503")
	})
	run("an action for more keys than are hashed", "CASCADE", func(t *testing.T, a, _ *pgx.Conn) {
		testtier.Long(t)
		mustExec(t, a, "INSERT INTO p SELECT generate_series(10, 1100000)", "BEGIN", orphan)
		if hint := fails(t, a, "DELETE FROM p", "23503").Hint; !strings.Contains(hint, "deferred violations") {
			t.Errorf("the hint is %q", hint)
		}
		mustExec(t, a, "BEGIN", "DELETE FROM p", "COMMIT")
		expectRows(t, a, "SELECT count(*) FROM c", "0")
	})

	run("definitions", "NO ACTION", func(t *testing.T, a, _ *pgx.Conn) {
		mustExec(t, a, "CREATE INDEX i ON c (p)", "BEGIN; UPDATE c SET p = p; DELETE FROM p WHERE id = 1")
		fails(t, a, "ALTER TABLE c ALTER place TYPE text", "55006")
		mustExec(t, a, "BEGIN; DELETE FROM p WHERE id = 3; SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS ALL DEFERRED; INSERT INTO c VALUES (9, 3)")
		fails(t, a, "ALTER TABLE p ALTER v TYPE text", "55006")
		mustExec(t, a, "BEGIN", orphan)
		fails(t, a, "DROP INDEX i", "55006")
	})
	run("a parent that is newer than the snapshot", "NO ACTION", func(t *testing.T, a, b *pgx.Conn) {
		mustExec(t, a, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE p", orphan)
		mustExec(t, b, "INSERT INTO p VALUES (-9)")
		mustExec(t, a, "COMMIT")
		expectRows(t, b, "SELECT p FROM c WHERE id = 9", "-9")
	})
	run("SET CONSTRAINTS has the kind set, and times out", "NO ACTION", func(t *testing.T, a, b *pgx.Conn) {
		const text = "SET CONSTRAINTS c_p_fkey IMMEDIATE"
		mustExec(t, b, "BEGIN; DELETE FROM p WHERE id = 3")
		mustExec(t, a, "BEGIN; INSERT INTO c VALUES (3, 3, 3)", "SET LOCAL statement_timeout = '200ms'")
		fails(t, a, text, "57014")
		eventuallyRows(t, a, "SELECT kind FROM skein.query_history WHERE statement = '"+text+"'", "set")
	})

	for i, c := range []struct{ name, write, split, code, counts string }{
		{"the parent of a valid child", "INSERT INTO c VALUES (3, 3, 3)", "p", "", "3|3"},
		{"the parent of an orphan", orphan, "p", "23503", "3|2"},
		{"a parent that the snapshot has read", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; TABLE p; INSERT INTO c VALUES (3, 3, 3)", "p", "", "3|3"},
		{"the child of an unused parent", "DELETE FROM p WHERE id = 3", "c", "", "2|2"},
		{"the child of a used parent", "DELETE FROM p WHERE id = 2", "c", "23503", "3|2"},
		{"the table of a new duplicate", "INSERT INTO c VALUES (3, 3, 1)", "c", "23505", "3|2"},
		{"the table of a changed row", "UPDATE c SET place = 1 WHERE id = 2", "c", "23505", "3|2"},
	} {
		run("a split of "+c.name, "NO ACTION", func(t *testing.T, a, b *pgx.Conn) {
			if i > 0 { // A split takes two seconds.
				testtier.Long(t)
			}
			tablets := " FROM skein.tablets WHERE table_name = '" + c.split + "'"
			ids, err := query(t, b, "SELECT tablet_id"+tablets)
			harness.NoError(t, err)
			mustExec(t, a, "BEGIN", c.write)
			mustExec(t, b, "CALL skein.split_tablet("+ids[0]+")")
			expectRows(t, b, "SELECT count(*)"+tablets, "2")
			if c.code == "" {
				mustExec(t, a, "COMMIT")
			} else {
				fails(t, a, "COMMIT", c.code)
			}
			expectRows(t, b, "SELECT (SELECT count(*) FROM p), count(DISTINCT place) FROM c", c.counts)
		})
	}
}

package postgres

import (
	"strings"
	"testing"
)

func TestCopyObeysPolicies(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE ROLE ann", "REVOKE pg_all_access FROM PUBLIC", "CREATE TABLE pay (id int PRIMARY KEY, who text)", "CREATE TABLE staff AS SELECT 'ann' AS name",
		"INSERT INTO pay VALUES (7001, 'bo')", "GRANT ALL ON pay, staff TO ann", "ALTER TABLE pay ENABLE ROW LEVEL SECURITY",
		"CREATE POLICY own ON pay USING (who = current_user)", "SET ROLE ann")
	mustCopyIn(t, conn, "COPY pay FROM STDIN", "1\tann\n", 1)
	mustCopyIn(t, conn, "COPY pay FROM STDIN WHERE who = 'ann'", "2\tann\n3\tbo\n", 1)
	_, err := copyIn(t, conn, "COPY pay FROM STDIN", "4\tann\n5\tbo\n")
	if e := expectCode(t, err, "42501"); e.Message != `new row violates row-level security policy for table "pay"` || !strings.Contains(e.Where, "line 2") {
		t.Errorf("%s, in %s", e.Message, e.Where)
	}
	_, err = copyIn(t, conn, "COPY pay FROM STDIN", "7001\tann\n")
	if e := expectCode(t, err, "23505"); strings.Contains(e.Detail, "7001") {
		t.Error(e.Detail)
	}

	mustExec(t, conn, "RESET ROLE", "ALTER POLICY own ON pay USING (who IN (SELECT name FROM staff))", "BEGIN", "SET LOCAL ROLE ann")
	mustCopyIn(t, conn, "COPY pay FROM STDIN", "6\tann\n", 1)
	mustExec(t, conn, "COMMIT", "SET ROLE ann")
	_, err = copyIn(t, conn, "COPY pay FROM STDIN", "7\tann\n8\tbo\n")
	expectCode(t, err, "42501")
	mustExec(t, conn, "RESET ROLE")
	expectRows(t, conn, "SELECT id FROM pay ORDER BY id", "1", "2", "6", "7001")
}

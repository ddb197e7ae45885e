package postgres

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
)

// startWithInferredTable returns a server with a table t whose columns are BIGINT, BIGINT[][] and TIME[].
func startWithInferredTable(t *testing.T) *server {
	folder := t.TempDir()
	harness.NoError(t, os.WriteFile(filepath.Join(folder, "first.json"), []byte(`{"id":0,"v":[[1]],"times":["9:30"]}`), 0o600))
	s := start(t, "--file-roots", folder)
	mustExec(t, s.connect(t), "SET skein.profile = duckdb", "CREATE TABLE t AS FROM 'first.json'")
	return s
}

// The rows before the wider ones take several megabytes, so the server reads them again from its disk.
func TestCopyFromClientWidensColumns(t *testing.T) {
	const fitting = 200_000
	data := strings.Repeat("1\t[[1],[2,3]]\t{10:15}\n", fitting) + "2\t[[0.5]]\t{}\n" + strings.Repeat("1\t[]\t{}\n", fitting) + "3\t[[\"a\"]]\t{closed}\n"
	for _, inTransaction := range []bool{false, true} {
		conn := startWithInferredTable(t).connect(t)
		mustExec(t, conn, "ALTER TABLE t ADD n serial")
		if inTransaction {
			mustExec(t, conn, "BEGIN")
		}
		_, err := conn.PgConn().CopyFrom(harness.Context(t), strings.NewReader(data), "COPY t (id, v, times) FROM STDIN")
		harness.NoError(t, err)
		if inTransaction {
			mustExec(t, conn, "COMMIT")
		}
		expectRows(t, conn, "SELECT max(n) - count(*) FROM t", "0")
		expectRows(t, conn, "SELECT count(*) FROM t WHERE id = 1", fmt.Sprint(2*fitting))
		expectRows(t, conn, "SELECT id, v, times[1] FROM t WHERE id <> 1 AND id <> 2 ORDER BY id", "0|[[1]]|9:30", `3|[["a"]]|closed`)
	}
}

func TestWideningLogsNoFailure(t *testing.T) {
	s := startWithInferredTable(t)
	conn := s.connect(t)
	mustExec(t, conn, `CREATE TABLE later AS SELECT '[[1.5]]'::json AS v`, "INSERT INTO t (id, v) SELECT 1, v FROM later")
	_, err := query(t, conn, "SELECT 1 / id FROM t")
	expectCode(t, err, "22012")
	s.AwaitLog("22012") // The log is complete up to this failure.
	if log := s.Stderr.String(); strings.Contains(log, "22P02") {
		t.Errorf("the log reports the first attempt:\n%s", log)
	}
}

func TestRoleThatMayOnlyInsertWidensColumns(t *testing.T) {
	conn := startWithInferredTable(t).connect(t)
	mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "CREATE ROLE loader", "CREATE ROLE reader",
		"GRANT INSERT ON t TO loader", "GRANT SELECT ON t TO reader", "CREATE VIEW firsts AS SELECT v->0->>0 AS x FROM t",
		"ALTER TABLE t ENABLE ROW LEVEL SECURITY", "CREATE POLICY later ON t USING (id > 0)", "SET ROLE reader")
	const insert = `INSERT INTO t (id, v) VALUES (1, '[["a"]]')`
	_, err := query(t, conn, insert)
	expectCode(t, err, "42501")
	mustExec(t, conn, "SET ROLE loader", insert)
	_, err = query(t, conn, "ALTER TABLE t DROP COLUMN v")
	expectCode(t, err, "42501")
	mustExec(t, conn, "SET ROLE reader")
	expectRows(t, conn, "SELECT v FROM t", `[["a"]]`)
	mustExec(t, conn, "RESET ROLE")
	expectRows(t, conn, "SELECT x FROM firsts ORDER BY x", "1", "a")
}

func TestWriteWidensOnlyItsOwnTable(t *testing.T) {
	conn := startWithInferredTable(t).connect(t)
	mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "CREATE TABLE other AS SELECT * FROM t", "CREATE ROLE loader",
		"GRANT INSERT ON t TO loader", "GRANT SELECT, UPDATE (id) ON other TO loader", "SET ROLE loader",
		`WITH w AS (INSERT INTO t (id, v) VALUES (1, '[["a"]]')) UPDATE other SET id = id`,
		`INSERT INTO t (id, v) SELECT id, '[1]' FROM (SELECT id FROM other FOR UPDATE) locked`, "RESET ROLE")
	expectRows(t, conn, "SELECT count(*) FROM t", "3")
	expectRows(t, conn, "SELECT v[1][1] + 1 FROM other", "2")
}

func TestFailedWideningHidesStoredValues(t *testing.T) {
	conn := startWithInferredTable(t).connect(t)
	mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "INSERT INTO t (id, v) VALUES (1, '[[777]]')", "CREATE ROLE loader",
		"ALTER TABLE t ADD CHECK (v[1][1] / 2 < 388.25)", "GRANT INSERT ON t TO loader", "SET ROLE loader")
	_, err := query(t, conn, "INSERT INTO t (id, v) VALUES (2, '[[0.5]]')")
	expectCode(t, err, "23514")
	if failure, _ := errors.AsType[*pgconn.PgError](err); strings.Contains(failure.Message+failure.Detail, "777") {
		t.Errorf("the error quotes a hidden row: %+v", failure)
	}
}

func TestSessionsWidenOneColumnAtOnce(t *testing.T) {
	s := startWithInferredTable(t)
	values := []string{"[[2]]", "[[0.5]]", `[["a"]]`, "[[0.25]]", "[3]", `{"a":1}`}
	var sessions errgroup.Group
	for i, v := range values {
		conn := s.connect(t)
		sessions.Go(func() error {
			_, err := conn.Exec(harness.Context(t), "INSERT INTO t (id, v) VALUES ($1, $2)", i+1, v)
			return err
		})
	}
	harness.NoError(t, sessions.Wait())
	expectRows(t, s.connect(t), "SELECT string_agg(v::text, ' ' ORDER BY id) FROM t WHERE id IN (2, 3, 4, 5, 6)", strings.Join(values[1:], " "))
	expectRows(t, s.connect(t), "SELECT sum((v->0->>0)::numeric)::int FROM t WHERE id < 2", "3")
}

package postgres

import (
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestDumpOfViewsOverMacros(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	mustExec(t, source.connect(t), "SET skein.profile = duckdb", "CREATE TABLE t AS SELECT 1 AS n", "CREATE TABLE z AS SELECT 2 AS n",
		"CREATE MACRO rows_of(name) AS TABLE FROM query_table(name)", "CREATE VIEW a_before_its_table AS FROM rows_of('z')",
		"CREATE MACRO of_main() AS TABLE FROM main.z", "CREATE VIEW qualified AS FROM of_main()",
		"CREATE MACRO of_t() AS TABLE FROM t", "CREATE VIEW stranded AS FROM of_t()", "CREATE VIEW above AS FROM stranded", "ALTER TABLE t RENAME TO u")

	target.run(t, source.run(t, "", "pg_dump"), "psql", "-v", "ON_ERROR_STOP=1")
	restored := target.connect(t)
	mustExec(t, restored, "ALTER TABLE u RENAME TO t")
	expectRows(t, restored, "SELECT * FROM a_before_its_table, qualified, above", "2|2|1")
}

// A restore moves what it replaces out of the way. Names in constants and macros must come to mean what it restores.
func TestRestoreKeepsLateNames(t *testing.T) {
	t.Parallel()
	s, folder := start(t), filepath.Join(t.TempDir(), "backup")
	conn := s.connect(t)
	mustExec(t, conn, "CREATE TABLE t (id serial)", "INSERT INTO t DEFAULT VALUES", "CREATE FUNCTION draw() RETURNS bigint RETURN nextval('t_id_seq')")
	s.run(t, "", harness.Binary, "backup", folder, "--addr", s.Flight)

	mustExec(t, conn, "DROP TABLE t", "CREATE TABLE t AS SELECT 7 AS id", "CREATE SEQUENCE t_id_seq START 500",
		"CREATE FUNCTION later() RETURNS bigint RETURN nextval('public.t_id_seq')", "CREATE MACRO of_t() AS TABLE FROM t", "CREATE VIEW v AS FROM of_t()")
	s.run(t, "", harness.Binary, "restore", folder, "--replace", "--addr", s.Flight)
	expectRows(t, conn, "SELECT (draw() < 500 AND later() < 500)::int, nextval('t_id_seq_old'), id FROM v", "1|500|1")
}

func TestIngestKeepsMacroCallers(t *testing.T) {
	t.Parallel()
	s := start(t)
	conn := s.connect(t)
	mustExec(t, conn, "CREATE TABLE t AS SELECT 'old' AS name", "CREATE MACRO names() AS TABLE SELECT name FROM t", "CREATE VIEW v AS FROM names()")
	replace := []string{"load", "-", "--format", "csv", "--table", "t", "--mode", "replace", "--addr", s.Flight}

	load := s.command(t, harness.Binary, replace...)
	load.Stdin = strings.NewReader("other,n\nlost,1\n")
	if out, err := load.CombinedOutput(); err == nil || !strings.Contains(string(out), "2BP01") {
		t.Errorf("a load without the macro's column gave %v: %s", err, out)
	}
	expectRows(t, conn, "TABLE v", "old")
	s.run(t, "name,n\nnew,1\n", harness.Binary, replace...)
	expectRows(t, conn, "TABLE v", "new")
}

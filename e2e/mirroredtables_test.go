package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestMirroredTableRefusesLoads(t *testing.T) {
	t.Parallel()
	files, postgres := t.TempDir(), harness.FreePorts(t, 1)[0]
	server := harness.StartDev(t, ":memory:", "--file-roots", files, "--postgres", postgres)
	mirror, other := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	harness.MustExec(t, mirror, "SET skein.mirror = 'm'; CREATE TABLE doc (id bigint PRIMARY KEY, team bigint) WITH (mirror = 'm')")
	for _, conflict := range []client.Conflict{client.FailOnConflict, client.IgnoreOnConflict, client.ReplaceOnConflict} {
		harness.NoError(t, ingestDocs(t, mirror, conflict, 1, 1))
		expectWriteError(t, ingestDocs(t, other, conflict, 2, 2), "55000", "RESET (mirror)")
	}
	harness.MustExec(t, mirror, "CREATE ROLE keeper; ALTER TABLE doc OWNER TO keeper; ALTER TABLE doc ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; SET ROLE keeper")
	harness.NoError(t, ingestDocs(t, mirror, client.FailOnConflict, 2, 2))
	for _, mode := range []client.Mode{client.Replace, client.CreateAppend} {
		_, err := mirror.Ingest(t.Context(), client.Table{Name: "doc"}, mode, idRow(3))
		harness.NoError(t, err)
		_, err = other.Ingest(t.Context(), client.Table{Name: "doc"}, mode, idRow(4))
		expectWriteError(t, err, "55000", "RESET (mirror)")
	}
	file := filepath.Join(files, "in.csv")
	harness.NoError(t, os.WriteFile(file, []byte("id\n5\n"), 0o600))
	harness.Refused(t, other, "COPY doc FROM '"+file+"' (HEADER)", "55000")
	if err := execPostgres(t, postgres, "COPY doc FROM STDIN"); err == nil || harness.ContainsAll(err.Error(), "55000") != nil {
		t.Errorf("COPY FROM STDIN: %v, want 55000", err)
	}

	backup, second := filepath.Join(files, "backup"), harness.StartDev(t, ":memory:")
	mustRun(t, harness.Binary, "backup", backup, "--addr", server.Flight)
	mustRun(t, harness.Binary, "restore", backup, "--addr", second.Flight)
	harness.ExpectRows(t, harness.Dial(t, second.Flight), "DELETE FROM doc RETURNING id", "3", "3")

	harness.MustExec(t, other, "ALTER TABLE doc RESET (mirror)")
	_, err := mirror.Ingest(t.Context(), client.Table{Name: "doc"}, client.Append, idRow(6))
	expectWriteError(t, err, "55000", "does not belong to mirror")
}

func TestMirrorStopsEarlierTransactions(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	mirror, other := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	harness.MustExec(t, other, "CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE t (id int PRIMARY KEY, m mood); INSERT INTO t VALUES (1, 'sad')")
	harness.MustExec(t, mirror, "SET skein.mirror = 'm'; SET lock_timeout = '50ms'") // It bounds the wait for writers.
	for _, c := range []struct{ before, after, code string }{
		{"SELECT 1", "INSERT INTO t VALUES (2)", "55000"},
		{"INSERT INTO t VALUES (2)", "COMMIT", "40001"},
		{"CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE)", "COMMIT", "55000"},
		{"ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'", "COMMIT", "55000"},
	} {
		t.Run(c.before, func(t *testing.T) {
			harness.MustExec(t, other, "BEGIN")
			_, err := harness.Query(t.Context(), other, c.before)
			harness.NoError(t, err)
			harness.MustExec(t, mirror, "ALTER TABLE t SET (mirror = 'm')")
			harness.Refused(t, other, c.after, c.code)
			harness.MustExec(t, other, "ROLLBACK")
			harness.ExpectRows(t, other, "SELECT id, m::text FROM t", "1,sad")
			harness.MustExec(t, other, "ALTER TABLE t RESET (mirror)")
		})
	}
	// These hold the table's write lock, so it cannot become mirrored before they end.
	for _, change := range []string{"TRUNCATE t", "DROP TABLE t", "ALTER TABLE t RENAME TO u", "CREATE OR REPLACE TABLE t (id int)"} {
		harness.MustExec(t, other, "BEGIN; "+change)
		harness.Refused(t, mirror, "ALTER TABLE t SET (mirror = 'm')", "55P03")
		harness.MustExec(t, other, "ROLLBACK")
	}
}

func TestMirrorRebindsConcurrentViews(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	mirror, other := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	harness.MustExec(t, mirror, "SET skein.mirror = 'm'; CREATE TABLE t (id int) WITH (mirror = 'm'); CREATE VIEW v AS SELECT id FROM t")
	const widen = "ALTER TABLE t ALTER id TYPE bigint"
	for _, change := range []string{
		"CREATE VIEW above AS SELECT id + 1 AS id FROM v", "CREATE VIEW beside AS SELECT id FROM t", "CREATE OR REPLACE VIEW v AS SELECT id FROM t WHERE id IS NOT NULL",
	} {
		harness.MustExec(t, mirror, "BEGIN; "+widen)
		harness.MustExec(t, other, change)
		harness.Refused(t, mirror, "COMMIT", "40001")
	}
	harness.MustExec(t, mirror, widen)
	_, err := mirror.Exec(t.Context(), "ALTER TABLE t ALTER id TYPE uuid USING NULL")
	expectWriteError(t, err, "2BP01", "view public.above would fail")
	harness.ExpectRows(t, other, "SELECT data_type, count(*) FROM information_schema.columns WHERE table_schema = 'public' GROUP BY 1", "bigint,4")
}

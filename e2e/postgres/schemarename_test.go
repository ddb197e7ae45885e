package postgres

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestSchemaRenameBesideOtherSessions(t *testing.T) {
	t.Parallel()
	s := start(t)
	admin, other := s.connect(t), s.connect(t)
	mustExec(t, admin, "CREATE SCHEMA a", "CREATE TABLE a.t (n int)", "CREATE TABLE a.gone (id serial)",
		"INSERT INTO a.gone DEFAULT VALUES", "DROP TABLE a.gone", "CREATE MATERIALIZED VIEW a.total WITH (refresh = 'incremental') AS SELECT sum(n) FROM a.t")

	mustExec(t, other, "BEGIN", "INSERT INTO a.t VALUES (1)")
	renamed := make(chan error, 1)
	go func() {
		_, err := admin.Exec(harness.Context(t), "ALTER SCHEMA a RENAME TO b")
		renamed <- err
	}()
	awaitWaiter(t, s)
	mustExec(t, other, "COMMIT")
	harness.NoError(t, <-renamed)
	expectRows(t, other, "SELECT n FROM b.t", "1")

	mustExec(t, other, "BEGIN", "CREATE TABLE b.late (n int)")
	mustExec(t, admin, "ALTER SCHEMA b RENAME TO c")
	_, err := other.Exec(harness.Context(t), "COMMIT")
	expectCode(t, err, "3F000")

	mustExec(t, admin, "BEGIN", "ALTER SCHEMA c RENAME TO d")
	mustExec(t, other, "CREATE VIEW c.meanwhile AS SELECT n FROM c.t")
	mustExec(t, admin, "COMMIT")
	mustExec(t, other, "INSERT INTO d.t VALUES (2)", "REFRESH MATERIALIZED VIEW d.total", "UNDROP TABLE d.gone", "INSERT INTO d.gone DEFAULT VALUES")
	expectRows(t, other, "SELECT (SELECT count(*) FROM d.meanwhile), (SELECT max(id) FROM d.gone), * FROM d.total", "2|2|3")
}

func TestSchemaRenameFindsEverySpelling(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE SCHEMA live", "CREATE SEQUENCE live.s START 1000", "CREATE SCHEMA next", "CREATE SEQUENCE next.s",
		"CREATE FUNCTION whole() RETURNS bigint RETURN nextval('skein.live.s')", "CREATE FUNCTION escaped() RETURNS bigint RETURN nextval(E'live.s')",
		"CREATE FUNCTION tagged() RETURNS bigint RETURN nextval($x$live.s$x$)", "CREATE TABLE live.gone (id bigint DEFAULT tagged())", "DROP TABLE live.gone",
		"CREATE TABLE live.t (k int)", "CREATE VIEW keys AS SELECT skein.live.t.k FROM live.t",
		"ALTER SCHEMA live RENAME TO former", "ALTER SCHEMA next RENAME TO live", "UNDROP TABLE former.gone")
	for _, call := range []string{"whole()", "escaped()", "tagged()"} {
		expectRows(t, conn, "SELECT ("+call+" >= 1000)::int", "1")
	}
	expectRows(t, conn, "INSERT INTO former.gone DEFAULT VALUES RETURNING (id >= 1000)::int", "1")
	expectRows(t, conn, "SELECT strpos(pg_get_viewdef('keys'), 't.t.k')", "0")
}

func TestSchemaRenameNeedsPrivileges(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "CREATE ROLE clerk", "CREATE SCHEMA own AUTHORIZATION clerk",
		"CREATE SCHEMA foreign_one", "SET ROLE clerk")
	refused := func(text, code string) {
		t.Helper()
		_, err := query(t, conn, text)
		expectCode(t, err, code)
	}
	refused("ALTER SCHEMA own RENAME TO mine", "42501")
	mustExec(t, conn, "RESET ROLE", "GRANT CREATE ON DATABASE skein TO clerk", "CREATE TABLE own.of_another (id serial)", "SET ROLE clerk")
	refused("ALTER SCHEMA foreign_one RENAME TO mine", "42501")
	refused("ALTER SCHEMA pg_catalog RENAME TO mine", "42501")
	mustExec(t, conn, "ALTER SCHEMA own RENAME TO mine")
	refused("TABLE mine.of_another", "42501")
}

// awaitWaiter returns once a session waits for a lock.
func awaitWaiter(t *testing.T, s *server) {
	watcher := s.connect(t)
	harness.Eventually(t, "a waiting session", func(ctx context.Context) error {
		var one int
		return watcher.QueryRow(ctx, "SELECT 1 FROM pg_locks WHERE NOT granted").Scan(&one)
	})
}

func TestDumpOfOIDsAndRenamedSchemas(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	conn := source.connect(t)
	mustExec(t, conn, "CREATE TYPE mood AS ENUM ('calm')", "CREATE TABLE files (id serial, blob oid DEFAULT -1, older oid[], m mood DEFAULT 'calm')",
		"CREATE VIEW calm AS SELECT public.files.blob FROM public.files WHERE m = 'calm'::mood",
		"CREATE TABLE old_name (n int)", "CREATE VIEW of_renamed AS SELECT public.old_name.n FROM old_name", "ALTER TABLE old_name RENAME TO new_name",
		"ALTER SCHEMA public RENAME TO kept")
	var blob uint32
	var older []uint32
	const text = "INSERT INTO kept.files (blob, older) VALUES ($1, $2) RETURNING blob, older"
	insert := conn.QueryRow(harness.Context(t), text, uint32(1<<32-2), []uint32{1 << 31})
	if harness.NoError(t, insert.Scan(&blob, &older)); blob != 1<<32-2 || len(older) != 1 || older[0] != 1<<31 {
		t.Errorf("the row has %d and %d", blob, older)
	}
	var binary bytes.Buffer
	_, err := conn.PgConn().CopyTo(harness.Context(t), &binary, "COPY kept.files (blob, older) TO STDOUT (FORMAT binary)")
	harness.NoError(t, err)
	_, err = conn.PgConn().CopyFrom(harness.Context(t), &binary, "COPY kept.files (blob, older) FROM STDIN (FORMAT binary)")
	harness.NoError(t, err)
	_, err = conn.PgConn().CopyFrom(harness.Context(t), strings.NewReader("9,4294967296\n"), "COPY kept.files (id, blob) FROM STDIN (FORMAT csv)")
	expectCode(t, err, "22003")

	target.run(t, source.run(t, "", "pg_dump"), "psql", "-v", "ON_ERROR_STOP=1")
	restored := target.connect(t)
	mustExec(t, restored, "INSERT INTO kept.files DEFAULT VALUES")
	expectRows(t, restored, "SELECT blob, pg_typeof(blob) FROM kept.calm ORDER BY 1", "4294967294|oid", "4294967294|oid", "4294967295|oid")
}

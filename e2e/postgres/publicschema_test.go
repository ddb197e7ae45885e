package postgres

import (
	"regexp"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const countPublic = "SELECT count(*) FROM pg_namespace WHERE nspname = 'public'"

func TestDropPublicInTransaction(t *testing.T) {
	t.Parallel()
	s := start(t)
	a, b := s.connect(t), s.connect(t)
	mustExec(t, a, "CREATE TABLE t AS SELECT 1 AS n")
	_, err := query(t, a, "DROP SCHEMA public")
	expectCode(t, err, "2BP01")

	mustExec(t, a, "BEGIN", "DROP SCHEMA public CASCADE")
	expectRows(t, a, countPublic, "0")
	expectRows(t, b, countPublic, "1")
	mustExec(t, a, "SAVEPOINT gone", "CREATE SCHEMA public", "CREATE TABLE t (id serial)", "ROLLBACK TO gone")
	expectRows(t, a, "SELECT current_schema", "NULL")
	mustExec(t, a, "ROLLBACK")
	expectRows(t, a, "TABLE t", "1")

	// A transaction does not drop a schema that has replaced the one that it saw.
	mustExec(t, a, "DROP TABLE t", "BEGIN", "DROP SCHEMA public CASCADE")
	mustExec(t, b, "DROP SCHEMA public; CREATE SCHEMA public; CREATE TABLE t (id serial); INSERT INTO t DEFAULT VALUES")
	_, err = query(t, a, "COMMIT")
	expectCode(t, err, "40001")
	expectRows(t, a, "TABLE t", "1")
}

func TestDropPublic(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	open := func() *server { return serverOf(harness.StartDev(t, data, "--postgres", "127.0.0.1:0")) }
	s := open()
	restored := func() *server {
		folder, target := t.TempDir(), start(t)
		s.run(t, "", harness.Binary, "backup", folder, "--addr", s.Flight)
		s.run(t, "", harness.Binary, "restore", folder, "--addr", target.Flight)
		return target
	}
	mustExec(t, s.connect(t), `CREATE ROLE former; CREATE ROLE clerk; REVOKE pg_all_access FROM PUBLIC; GRANT ALL ON SCHEMA public TO former;
		COMMENT ON SCHEMA public IS 'old'; CREATE TABLE t AS SELECT 1 AS n; CREATE SCHEMA other; CREATE TABLE other.kept (id serial); CREATE VIEW other.v AS TABLE t`)
	harness.MustExec(t, harness.Dial(t, s.Flight), "DROP SCHEMA public CASCADE; DROP ROLE former")
	s.Stop()
	s = open()
	for _, s := range []*server{s, restored()} {
		c, flight := s.connect(t), harness.Dial(t, s.Flight)
		expectRows(t, c, countPublic, "0")
		harness.ExpectRows(t, flight, countPublic, "0")
		expectRows(t, c, "SELECT to_regclass('other.v'), count(*) FROM other.kept", "NULL|0")
		for _, statement := range []string{
			"CREATE TABLE u (a int)", "CREATE SEQUENCE public.q", "CREATE VIEW v AS SELECT 1", "CREATE TYPE e AS ENUM ('a')",
			"GRANT USAGE ON SCHEMA public TO clerk", "COMMENT ON SCHEMA public IS 'x'", "ALTER TABLE other.kept SET SCHEMA public", "DROP SCHEMA public",
		} {
			_, err := query(t, c, statement)
			expectCode(t, err, "3F000")
			harness.Refused(t, flight, statement, "3F000")
		}
	}

	mustExec(t, s.connect(t), "CREATE SCHEMA public AUTHORIZATION pg_database_owner", "GRANT CREATE ON SCHEMA public TO clerk", "UNDROP TABLE t")
	s.Stop()
	s = open()
	for _, s := range []*server{s, restored()} {
		expectRows(t, s.connect(t), "SELECT nspacl, obj_description(oid), has_schema_privilege('clerk', 'public', 'USAGE') FROM pg_namespace WHERE nspname = 'public'",
			"{skein=UC/skein,clerk=C/skein}|NULL|f")
		harness.ExpectRows(t, harness.Dial(t, s.Flight), "TABLE t", "1")
	}
}

// pg_dump writes the same about the schema public as it does on PostgreSQL.
func TestDumpOfPublic(t *testing.T) {
	t.Parallel()
	postgres, s := startPostgreSQL(t), start(t)
	aboutPublic := regexp.MustCompile(`(?m)^[A-Z].* SCHEMA public.*`)
	for _, change := range []string{
		"CREATE ROLE clerk", "GRANT CREATE ON SCHEMA public TO clerk; REVOKE ALL ON SCHEMA public FROM PUBLIC",
		"COMMENT ON SCHEMA public IS NULL; ALTER SCHEMA public OWNER TO clerk", "ALTER SCHEMA public OWNER TO pg_database_owner",
		"DROP SCHEMA public", "CREATE SCHEMA public",
	} {
		dump := func(s *server) string {
			mustExec(t, s.connect(t), change)
			return strings.Join(aboutPublic.FindAllString(s.dump(t), -1), "\n")
		}
		if got, want := dump(s), dump(postgres); got != want {
			t.Errorf("after %s:\n%s\nwant\n%s", change, got, want)
		}
	}
}

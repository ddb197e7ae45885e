package postgres

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
)

// TestSessionDefaults has what TestTranscripts cannot compare with PostgreSQL.
func TestSessionDefaults(t *testing.T) {
	root := t.TempDir()
	s := start(t, "--file-roots", root)
	flight := harness.Dial(t, s.Flight)
	refused := func(t *testing.T, conn *pgx.Conn, text, code string) {
		t.Helper()
		_, err := query(t, conn, text)
		expectCode(t, err, code)
	}

	t.Run("each protocol has its own", func(t *testing.T) {
		const text = "SELECT pg_typeof(avg(1))::text, split_part(version(), ' ', 2)"
		harness.ExpectRows(t, flight, text, "double precision,17.0")
		expectRows(t, s.connect(t), text, "numeric|15.0")
		harness.Refused(t, flight, "SET skein.transaction_rules = postgresql", "22023")

		conn := s.connect(t, "skein.transaction_rules=skein")
		refused(t, conn, "CREATE TABLE kept (n int); BEGIN; INSERT INTO kept VALUES (1); SELECT 1 / 0", "22012")
		expectRows(t, conn, "COMMIT; TABLE kept", "1")
	})

	t.Run("ranks", func(t *testing.T) {
		const show = "SELECT current_setting('numeric_rules'), current_setting('lock_timeout'), current_setting('app.tenant', true)"
		conn := s.connect(t, "lock_timeout=2s", "search_path=%22A%20b%22,Public")
		mustExec(t, conn, "CALL skein.set_setting('numeric_rules', 'skein')", "SET lock_timeout = '3s'")
		expectRows(t, conn, show, "postgresql|3s|NULL")
		mustExec(t, conn, "ALTER ROLE ALL SET numeric_rules = skein; ALTER ROLE ALL SET lock_timeout = '1s'; ALTER ROLE ALL SET app.tenant = 7")
		expectRows(t, conn, show, "postgresql|3s|NULL")
		conn = s.connect(t, "lock_timeout=2s", "search_path=%22A%20b%22,Public")
		for _, reset := range []string{"RESET lock_timeout", "RESET ALL", "BEGIN; RESET ALL; COMMIT", "DISCARD ALL"} {
			mustExec(t, conn, "SET lock_timeout = '3s'", reset)
			expectRows(t, conn, show, "skein|2s|7")
		}
		expectRows(t, s.connect(t), show, "skein|1s|7")
		mustExec(t, conn, "ALTER ROLE ALL RESET ALL")
		expectRows(t, conn, show, "skein|2s|7")
		expectRows(t, s.connect(t, "lock_timeout=2s"), show, "postgresql|2s|NULL")
		expectRows(t, conn, "SHOW search_path", `"A b", public`)
	})

	t.Run("refusals", func(t *testing.T) {
		for parameter, code := range map[string]string{"client_encoding=LATIN1": "22023", "nothing=1": "42704", "role=missing": "22023"} {
			_, err := pgx.Connect(harness.Context(t), s.url(parameter))
			expectCode(t, err, code)
		}
		conn := s.connect(t)
		for _, setting := range []string{"datestyle = 'ISO, DMY'", "intervalstyle = sql_standard", "transaction_timeout = 1", "session_replication_role = replica", "lc_numeric = 'de_DE'"} {
			refused(t, conn, "SET "+setting, "22023")
		}
		refused(t, conn, "SELECT set_config('app.n', concat(current_setting('app.n', true), n), false) FROM generate_series(1, 3) n", "0A000")
		refused(t, conn, "SET SESSION AUTHORIZATION other", "0A000")
		mustExec(t, conn, "CREATE TABLE spans AS SELECT interval '1 day' AS i", "CREATE VIEW texts AS SELECT i::text FROM spans", "SET intervalstyle = iso_8601")
		expectRows(t, conn, "SELECT i, to_char(i, 'DD') FROM spans", "P1D|01")
		for _, e := range []string{"i::text", "'1 day'::interval::text", "i || 'x'::text", "concat(i)", "to_json(i)", "json_agg(i)", "ARRAY[i]::text", "(TABLE texts)"} {
			refused(t, conn, "SELECT "+e+" FROM spans", "0A000")
		}
	})

	t.Run("prepared statements", func(t *testing.T) {
		conn, ctx := s.connect(t), harness.Context(t)
		_, err := conn.Prepare(ctx, "strict", "SELECT current_setting('app.user')")
		harness.NoError(t, err)
		for _, want := range []string{"", "a", "b"} {
			var lenient, computed *string
			strict := ""
			if want != "" {
				_, err := conn.Exec(ctx, "SELECT set_config($1, $2, $3)", "app.user", want, false)
				harness.NoError(t, err)
				harness.NoError(t, conn.QueryRow(ctx, "strict").Scan(&strict))
			}
			harness.NoError(t, conn.QueryRow(ctx, "SELECT current_setting('app.user', true), current_setting($1, true)", "app.user").Scan(&lenient, &computed))
			if strict != want || (lenient == nil) != (want == "") || (computed == nil) != (want == "") || want != "" && (*lenient != want || *computed != want) {
				t.Errorf("%q, %v and %v, want %q", strict, lenient, computed, want)
			}
		}
	})

	t.Run("an idle transaction", func(t *testing.T) {
		conn := s.connect(t)
		mustExec(t, conn, "CREATE TABLE idle (n int)")
		for next, status := range map[string]byte{"SELECT 1": 'E', "ROLLBACK TO a": 'E', "COMMIT": 'I'} {
			mustExec(t, conn, "BEGIN; SAVEPOINT a; INSERT INTO idle VALUES (1); SET idle_in_transaction_session_timeout = 1; SELECT 1")
			harness.Until(t, flight, "SELECT state FROM skein.transactions", "aborted")
			if refused(t, conn, next, "25P03"); conn.PgConn().TxStatus() != status {
				t.Errorf("the status after %s is %c", next, conn.PgConn().TxStatus())
			}
			expectRows(t, conn, "ROLLBACK; SELECT count(*), current_setting('idle_in_transaction_session_timeout') FROM idle", "0|5min")
		}
	})

	t.Run("an error frees the locks", func(t *testing.T) {
		conn := s.connect(t)
		mustExec(t, conn, "CREATE TABLE held AS SELECT 1 AS n", "BEGIN; UPDATE held SET n = 2")
		refused(t, conn, "SELECT missing", "42703")
		expectRows(t, s.connect(t), "SELECT n FROM held FOR UPDATE NOWAIT", "1")
		mustExec(t, conn, "ROLLBACK")
	})

	t.Run("history follows now", func(t *testing.T) {
		conn := s.connect(t)
		mustExec(t, conn, "CREATE TABLE feed (n int PRIMARY KEY)")
		since, err := query(t, conn, "SELECT now()")
		harness.NoError(t, err)
		mustExec(t, conn, "INSERT INTO feed VALUES (1)", "BEGIN")
		began, err := query(t, conn, "SELECT now()")
		harness.NoError(t, err)
		harness.MustExec(t, flight, "INSERT INTO feed VALUES (2)")
		expectRows(t, conn, "SELECT n, now() FROM feed AS OF SYSTEM TIME now()", "1|"+began[0])
		expectRows(t, conn, fmt.Sprintf("SELECT n, now() FROM changes('feed', '%s')", since[0]), "1|"+began[0])
		expectRows(t, conn, fmt.Sprintf("SELECT count(*) FROM changes('feed', '%s', statement_timestamp())", since[0]), "2")
		mustExec(t, conn, "COMMIT")
	})

	t.Run("files", func(t *testing.T) {
		conn, path := s.connect(t), filepath.Join(root, "n.csv")
		for _, c := range [][2]string{{"(HEADER, OVERWRITE)", "n\n1\n"}, {"(OVERWRITE)", "1\n"}} {
			mustExec(t, conn, "COPY (SELECT 1 AS n) TO '"+path+"' "+c[0])
			if got, err := os.ReadFile(path); err != nil || string(got) != c[1] {
				t.Errorf("%s: %q, %v", c[0], got, err)
			}
		}
		mustExec(t, conn, "CREATE TABLE loaded (n int, at timestamptz DEFAULT now())")
		expectRows(t, conn, "COPY loaded (n) FROM '"+path+"' (HEADER false); SELECT n, at = now() FROM loaded", "1|t")
	})

	t.Run("a cancel ends pg_sleep", func(t *testing.T) {
		conn, ended := s.connect(t), make(chan error, 1)
		ctx, cancel := context.WithCancel(harness.Context(t))
		defer cancel()
		go func() { ended <- conn.PgConn().Exec(ctx, "SELECT pg_sleep('infinity')").Close() }()
		harness.Until(t, flight, "SELECT count(*) FROM skein.queries WHERE statement LIKE 'SELECT pg_sleep%'", "1")
		harness.NoError(t, conn.PgConn().CancelRequest(ctx))
		expectCode(t, <-ended, "57014")
	})
}

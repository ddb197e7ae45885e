package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

type auditRecord struct {
	Event, User, Host, Sqlstate, Statement, Name, Value, Outcome, Definer string

	ID           string `json:"query_id"`
	LimitReached bool   `json:"limit_reached"`
}

// audited returns the records of the audit log, and its text.
func (g *guarded) audited() (records []auditRecord, _ string) {
	text, err := os.ReadFile(g.audits)
	harness.NoError(g.t, err)
	for line := range strings.Lines(string(text)) {
		var r auditRecord
		harness.NoError(g.t, json.Unmarshal([]byte(line), &r))
		records = append(records, r)
	}
	return records, string(text)
}

func (g *guarded) expectAudited(wants ...string) {
	g.t.Helper()
	var got []string
	records, _ := g.audited()
	for _, r := range records {
		got = append(got, strings.TrimSpace(fmt.Sprintln(r.Event, r.User, r.Host, r.Sqlstate, strings.TrimSpace(r.Statement)+r.Name, r.Value)))
	}
	for _, want := range wants {
		if !slices.Contains(got, want) {
			g.t.Errorf("%q is not among %.200q", want, got)
		}
	}
}

func (g *guarded) connectPostgres(settings string) (*pgconn.PgConn, error) {
	host, port, _ := net.SplitHostPort(g.server.Postgres)
	return pgconn.Connect(harness.Context(g.t), fmt.Sprintf("host=%s port=%s dbname=skein sslmode=disable %s", host, port, settings))
}

func TestAuditLog(t *testing.T) {
	g := startGuarded(t, "--postgres", "127.0.0.1:0")
	harness.MustExec(t, g.ann, "GRANT ALL ON SCHEMA s TO bob")
	harness.MustExec(t, g.ann, "ALTER USER bob PASSWORD 'hidden word' NOSUPERUSER")
	harness.Refused(t, g.bob, "SELECT 1", "28P01")
	bob := harness.DialAs(t, g.server.Flight, client.Access{User: "bob", Password: "hidden word"})
	harness.Refused(t, bob, "SELECT * FROM s.t", "42501")
	_, err := bob.Ingest(harness.Context(t), client.Table{Schema: "s", Name: "line\nbreak"}, client.Create, idRow(1))
	harness.NoError(t, err)
	g.expectAudited(
		"login ann 127.0.0.1 00000", "login bob 127.0.0.1 28P01", "ddl ann 127.0.0.1 00000 CREATE SCHEMA s",
		"grant ann 127.0.0.1 00000 GRANT ALL ON SCHEMA s TO bob", "grant ann 127.0.0.1 00000 ALTER USER bob PASSWORD *** NOSUPERUSER",
		"denial bob 127.0.0.1 42501 SELECT * FROM s.t", "ddl bob 127.0.0.1 00000 INGEST INTO s.\"line\nbreak\"",
	)

	t.Run("settings", func(t *testing.T) {
		harness.MustExec(t, g.ann, "CALL skein.set_setting('history_retention', '2h'); ALTER ROLE bob SET statement_timeout = '5s'")
		harness.MustExec(t, g.ann, "SET ROLE bob; RESET ROLE; SELECT set_config('row_security', 'on', false)")
		harness.Refused(t, bob, "SET ROLE ann", "42501")
		g.expectAudited(
			"call ann 127.0.0.1 00000 CALL skein.set_setting('history_retention', '2h')", "grant ann 127.0.0.1 00000 ALTER ROLE bob SET statement_timeout = '5s'",
			"setting ann 127.0.0.1 00000 role bob", "setting ann 127.0.0.1 00000 role", "setting ann 127.0.0.1 00000 row_security on", "setting bob 127.0.0.1 42501 role ann",
		)
	})
	t.Run("other ways to a role", func(t *testing.T) {
		harness.MustExec(t, g.ann, "CREATE ROLE lent; GRANT lent TO bob; CREATE ROLE withheld")
		conn, err := g.connectPostgres("user=bob password='hidden word' options='-c role=lent -c row_security=off'")
		harness.NoError(t, err)
		defer conn.Close(t.Context())
		harness.NoError(t, conn.Exec(t.Context(), "SET row_security = on; RESET ALL; SET SESSION AUTHORIZATION DEFAULT").Close())
		if _, err := g.connectPostgres("user=bob password='hidden word' options='-c role=withheld'"); err == nil {
			t.Error("bob has a role of which he is no member")
		}
		g.expectAudited(
			"setting bob 127.0.0.1 00000 role lent", "setting bob 127.0.0.1 00000 row_security off", "setting bob 127.0.0.1 00000 row_security",
			"setting bob 127.0.0.1 00000 session_authorization", "setting bob 127.0.0.1 42501 role withheld", "denial bob 127.0.0.1 42501",
		)
	})
	t.Run("refused credentials", func(t *testing.T) { // Each has another user, because of the bound on their rate.
		if execWithBearer(t, g.flight, "SELECT 1") == nil {
			t.Error("a call without credentials has run")
		}
		harness.MustExec(t, g.ann, "CREATE USER flight PASSWORD 'f'; CREATE USER connected PASSWORD 'c'")
		ctx, err := dialFlight(t, g.server.Flight).Client.AuthenticateBasicToken(t.Context(), "flight", "f")
		harness.NoError(t, err)
		conn, err := g.connectPostgres("user=connected password=c")
		harness.NoError(t, err)
		defer conn.Close(t.Context())
		harness.MustExec(t, g.ann, "DROP USER flight; ALTER USER connected NOLOGIN")
		_, void := dialFlight(t, g.server.Flight).ExecuteUpdate(ctx, "SET TimeZone = 'UTC'")
		_, wrong := g.connectPostgres("user=ann password=hidden")
		if ended := conn.Exec(t.Context(), "SELECT 1").Close(); void == nil || wrong == nil || ended == nil {
			t.Errorf("the errors are %v, %v and %v", void, wrong, ended)
		}

		socket, err := net.Dial("tcp", g.server.Postgres)
		harness.NoError(t, err)
		defer socket.Close()
		raw := pgproto3.NewFrontend(socket, socket)
		for _, m := range []pgproto3.FrontendMessage{
			&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": "hasty"}}, &pgproto3.Query{String: "SELECT 1"},
		} {
			raw.Send(m)
			harness.NoError(t, raw.Flush())
			_, err := raw.Receive()
			harness.NoError(t, err)
		}
		g.expectAudited(
			"login  127.0.0.1 28000", "login flight 127.0.0.1 28000", "login connected 127.0.0.1 28000", "login ann 127.0.0.1 28P01", "login hasty 127.0.0.1 08P01",
		)
	})
	t.Run("secrets", func(t *testing.T) {
		harness.MustExec(t, g.ann, "ALTER ROLE bob SET app.api_key = 'hidden key'")
		harness.MustExec(t, g.ann, "CREATE TABLE s.keys (token TEXT DEFAULT 'hidden default'); INSERT INTO s.keys VALUES (DEFAULT), (DEFAULT)")
		harness.Refused(t, g.ann, "CREATE UNIQUE INDEX ON s.keys (token)", "23505")
		harness.Refused(t, g.ann, "CREATE TABLE s.numbers AS SELECT token::int AS n FROM s.keys", "22P02")
		harness.Refused(t, bob, "SELECT v AS password FROM s.t; CREATE USER eve PASSWORD 'hidden too'", "42501")
		g.expectAudited("grant ann 127.0.0.1 00000 ALTER ROLE bob SET app.api_key = '***'", "denial bob 127.0.0.1 42501 SELECT v AS password FROM s.t")
		if _, text := g.audited(); strings.Contains(text, "hidden") {
			t.Errorf("the log has a secret:\n%s", text)
		}
	})
	t.Run("padding hides nothing", func(t *testing.T) {
		padded := "GRANT SELECT /* " + strings.Repeat("é", 20_000) + " */ ON s.keys TO bob"
		harness.MustExec(t, g.ann, padded)
		texts := map[string]string{}
		records, _ := g.audited()
		for _, r := range records {
			texts[r.ID] += r.Statement
		}
		if last := records[len(records)-1]; last.Event != "continued" || texts[last.ID] != padded {
			t.Errorf("the last record is %.100v", last)
		}
	})
	t.Run("outcomes", func(t *testing.T) {
		for _, text := range []string{
			"BEGIN", "CREATE TABLE kept (n INT)", "SAVEPOINT a", "CREATE TABLE undone (n INT)", "SAVEPOINT b", "GRANT SELECT ON kept TO bob", "RELEASE b",
			"ROLLBACK TO a", "COMMENT ON TABLE kept IS 'x'", "COMMIT", "BEGIN", "DROP TABLE kept", "ROLLBACK",
		} {
			harness.MustExec(t, g.ann, text)
		}
		var got []string
		texts := map[string]string{}
		records, _ := g.audited()
		for _, r := range records {
			if texts[r.ID] += r.Statement; r.Event == "outcome" {
				got = append(got, texts[r.ID]+": "+r.Outcome)
			}
		}
		want := []string{
			"CREATE TABLE undone (n INT): rolled_back", "GRANT SELECT ON kept TO bob: rolled_back", "CREATE TABLE kept (n INT): committed",
			"COMMENT ON TABLE kept IS 'x': committed", "DROP TABLE kept: rolled_back",
		}
		if got = got[max(0, len(got)-len(want)):]; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestAuditIgnoresTheLogLevel(t *testing.T) {
	server := harness.StartDev(t, t.TempDir(), "--auth", "users", "--log-level", "error")
	harness.Refused(t, harness.DialAs(t, server.Flight, client.Access{User: "eve", Password: "e"}), "SELECT 1", "28P01")
	server.AwaitLog("msg=audit", "event=login user=eve")
}

func TestAuditLogBoundsCaughtDenials(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, `CREATE PROCEDURE s.probe(word text) LANGUAGE plpgsql AS $$ BEGIN
		FOR i IN 1..100 LOOP BEGIN PERFORM * FROM s.t; EXCEPTION WHEN OTHERS THEN NULL; END; END LOOP; END $$`)
	harness.MustExec(t, g.ann, "GRANT USAGE ON SCHEMA s TO bob")
	harness.MustExec(t, g.ann, "GRANT EXECUTE ON PROCEDURE s.probe(text) TO bob")
	harness.MustExec(t, g.bob, "CALL s.probe('hidden word')")
	g.expectAudited("denial bob 127.0.0.1 42501 CALL s.probe('***')")
	records, text := g.audited()
	denials := slices.DeleteFunc(records, func(r auditRecord) bool { return r.Event != "denial" })
	firstMarked := slices.IndexFunc(denials, func(r auditRecord) bool { return r.LimitReached })
	if len(denials) != 16 || firstMarked != 15 {
		t.Errorf("got %d denials and the mark at index %d, want 16 with a mark on the last", len(denials), firstMarked)
	}
	if strings.Contains(text, "hidden") {
		t.Errorf("the log has the argument:\n%s", text)
	}
}

func TestAuditLogOfRoutines(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	for _, statement := range []string{
		"DO $$ BEGIN CREATE TABLE s.a (n int); EXECUTE 'GRANT USAGE ON ' || 'SCHEMA s TO bob'; SET LOCAL row_security = off; END $$",
		"DO $$ BEGIN CREATE USER eve PASSWORD 'hidden one'; EXECUTE 'ALTER USER eve PASSWORD ''hidden two'''; END $$",
		"CREATE PROCEDURE s.keep(span text) LANGUAGE plpgsql AS $$ BEGIN CALL skein.set_setting('history_retention', span); END $$",
		"CALL s.keep('2h')",
		"CREATE PROCEDURE s.remove() LANGUAGE sql AS $$ DROP TABLE s.a $$",
		"CALL s.remove()",
		"CREATE FUNCTION s.wipe() RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN TRUNCATE s.t; RETURN 1; END $$",
		"GRANT EXECUTE ON FUNCTION s.wipe() TO bob",
		"PREPARE make AS SELECT 1 AS n INTO s.b",
		"EXECUTE make",
	} {
		harness.MustExec(t, g.ann, statement)
	}
	const caught = "DO $$ BEGIN PERFORM * FROM s.t; EXCEPTION WHEN OTHERS THEN NULL; END $$"
	harness.MustExec(t, g.bob, caught)
	harness.ExpectAnswer(t, g.bob, "SELECT s.wipe()", "1")
	g.expectAudited(
		"ddl ann 127.0.0.1 00000 CREATE TABLE s.a (n int)", "grant ann 127.0.0.1 00000 GRANT USAGE ON SCHEMA s TO bob",
		"setting ann 127.0.0.1 00000 row_security off",
		"grant ann 127.0.0.1 00000 CREATE USER eve PASSWORD ***", "grant ann 127.0.0.1 00000 ALTER USER eve PASSWORD ***",
		"call ann 127.0.0.1 00000 CALL skein.set_setting('history_retention', span)\nUSING 'history_retention', '2h'",
		"ddl ann 127.0.0.1 00000 DROP TABLE s.a", "ddl ann 127.0.0.1 00000 EXECUTE make\nPREPARE make AS SELECT 1 AS n INTO s.b",
		"denial bob 127.0.0.1 42501 DO '***'", "ddl bob 127.0.0.1 00000 TRUNCATE s.t",
	)
	records, text := g.audited()
	for _, r := range records {
		if runsAsOwner := r.Statement == "TRUNCATE s.t"; runsAsOwner != (r.Definer == "ann") {
			t.Errorf("the definer of %q is %q", r.Statement, r.Definer)
		}
	}
	if strings.Contains(text, "hidden") {
		t.Errorf("the log has a password:\n%s", text)
	}
}

package postgres

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/gateway/auth"
	"skein/internal/base/certfiles"
	"skein/internal/cli/client"
)

// annsPassword is that of the superuser of harness.StartSecuredDev.
const annsPassword = "ann's: secret"

// secured is a server that requires TLS and passwords.
type secured struct {
	*server
	files certfiles.Files
}

func startSecured(t *testing.T, files certfiles.Files, args ...string) secured {
	return secured{serverOf(harness.StartSecuredDev(t, files, append([]string{"--postgres", "127.0.0.1:0"}, args...)...)), files}
}

// as is the connection string of a user.
func (s secured) as(user, password string, parameters ...string) string {
	return fmt.Sprintf("postgresql://%s@%s/skein?%s", url.UserPassword(user, password), s.Postgres,
		strings.Join(append([]string{"sslmode=verify-full", "sslrootcert=" + s.files.CA}, parameters...), "&"))
}

// flightLogin runs a statement through Flight as a user.
func (s secured) flightLogin(t *testing.T, user, password string) error {
	_, err := harness.Query(harness.Context(t), harness.DialAs(t, "grpc+tls://"+s.Flight, client.Access{CA: s.files.CA, User: user, Password: password}), "SELECT 1")
	return err
}

func TestLogin(t *testing.T) {
	t.Parallel()
	ca, files := harness.PublicFiles(t)
	audit := filepath.Join(t.TempDir(), "audit")
	s := startSecured(t, files, "--audit-log", audit, "--log-level", "debug", "--slow-statement", "1ns")
	const bound = "channel_binding=require" // which only SCRAM satisfies
	ann := connectTo(t, s.as("ann", annsPassword, bound))
	mustExec(t, ann, "CREATE USER bob PASSWORD 'hidden one'")

	t.Run("TLS", func(t *testing.T) {
		for _, parameter := range []string{bound, "channel_binding=disable", "sslnegotiation=direct"} {
			expectRows(t, connectTo(t, s.as("bob", "hidden one", parameter)), "SELECT current_user", "bob")
		}
		expectCode(t, connectError(t, s.url("user=bob")), "28000")

		withoutALPN := tls.Client(dialRaw(t, s.Postgres), &tls.Config{InsecureSkipVerify: true})
		if answer, err := io.ReadAll(withoutALPN); !strings.Contains(string(answer), "C08P01") {
			t.Errorf("without ALPN: %q, %v", answer, err)
		}
		early := dialRaw(t, s.Postgres)
		_, err := io.WriteString(early, "\x00\x00\x00\x08\x04\xd2\x16\x2f"+"\x00\x00\x00\x12\x00\x03\x00\x00user\x00bob\x00\x00")
		harness.NoError(t, err)
		if answer, _ := io.ReadAll(early); !strings.HasPrefix("S", string(answer)) {
			t.Errorf("a startup message behind the request for TLS is answered with %q", answer)
		}
	})
	t.Run("refusals", func(t *testing.T) {
		for _, user := range []string{"bob", "nobody"} {
			if sent := expectCode(t, connectError(t, s.as(user, "hidden wrong", "dbname=other")), "28P01"); sent.Message != fmt.Sprintf("password authentication failed for user %q", user) {
				t.Error(sent)
			}
		}
		mustExec(t, ann, "CREATE USER carl PASSWORD 'hidden two' CONNECTION LIMIT 1")
		carl := connectTo(t, s.as("carl", "hidden two"))
		expectCode(t, connectError(t, s.as("carl", "hidden two")), "53300")
		mustExec(t, ann, "ALTER USER carl NOLOGIN")
		expectCode(t, connectError(t, s.as("carl", "hidden two")), "28000")
		_, err := query(t, carl, "SELECT 1")
		expectCode(t, err, "28000")
	})
	t.Run("a pool logs in at once", func(t *testing.T) {
		var all errgroup.Group
		for range 40 {
			all.Go(func() error { return connectError(t, s.as("bob", "hidden one")) })
		}
		harness.NoError(t, all.Wait())
	})
	t.Run("a user without a verifier", func(t *testing.T) {
		hash, err := auth.Hash("hidden three")
		harness.NoError(t, err)
		mustExec(t, ann, "CREATE USER dora PASSWORD 'hidden old'", "ALTER USER dora PASSWORD '"+hash+"'")
		expectCode(t, connectError(t, s.as("dora", "hidden old")), "28P01")
		own, other := connectTo(t, s.as("dora", "hidden three")), connectTo(t, s.as("dora", "hidden three"))
		mustExec(t, own, "ALTER USER CURRENT_USER PASSWORD 'hidden four'", "SELECT 1")
		_, err = query(t, other, "SELECT 1")
		expectCode(t, err, "28000")
		harness.NoError(t, connectError(t, s.as("dora", "hidden four", bound)))
		harness.NoError(t, s.flightLogin(t, "dora", "hidden four"))
		mustExec(t, ann, "ALTER USER dora PASSWORD 'hidden four'")
		_, err = query(t, own, "SELECT 1")
		expectCode(t, err, "28000")
	})
	t.Run("psql", func(t *testing.T) {
		psql := pgProgram(t, "psql")
		for i, password := range []string{"hidden \u2168\u00a0e\u0301\u00ad", "hidden \u2168 \U0001F600"} {
			user := fmt.Sprint("emil", i)
			mustExec(t, ann, fmt.Sprintf("CREATE USER %s PASSWORD '%s'", user, password))
			cmd := s.command(t, psql, "-X", "-v", "ON_ERROR_STOP=1", s.as(user, password, bound), "-c", `\password`)
			cmd.Stdin, cmd.SysProcAttr = strings.NewReader("hidden five\nhidden five\n"), &syscall.SysProcAttr{Setsid: true} // psql would prefer a terminal.
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			harness.NoError(t, connectError(t, s.as(user, "hidden five", bound)))
			harness.NoError(t, s.flightLogin(t, user, "hidden five"))
			if s.flightLogin(t, user, password) == nil {
				t.Error("the old password still works")
			}
		}
	})
	t.Run("cancel", func(t *testing.T) {
		bob := connectTo(t, s.as("bob", "hidden one"))
		ended := startEndless(t, bob, ann)
		harness.NoError(t, bob.PgConn().CancelRequest(harness.Context(t)))
		expectCode(t, <-ended, "57014")

		ended = startEndless(t, bob, ann)
		config, err := pgconn.ParseConfig(s.as("bob", ""))
		harness.NoError(t, err)
		config.TLSConfig.NextProtos = []string{"postgresql"}
		request, err := (&pgproto3.CancelRequest{ProcessID: bob.PgConn().PID(), SecretKey: bob.PgConn().SecretKey()}).Encode(nil)
		harness.NoError(t, err)
		_, err = tls.Client(dialRaw(t, s.Postgres), config.TLSConfig).Write(request)
		harness.NoError(t, err)
		expectCode(t, <-ended, "57014")
	})
	t.Run("a restore brings the verifiers", func(t *testing.T) {
		backup := filepath.Join(t.TempDir(), "backup")
		restored := startSecured(t, files)
		for _, step := range [][]string{{"backup", s.Flight}, {"restore", restored.Flight}} {
			if _, stderr, code := harness.Command(t, "", step[0], backup, "--addr", "grpc+tls://"+step[1], "--tls-ca", files.CA,
				"--user", "ann", "--password-file", harness.PasswordFile(t, annsPassword)); code != 0 {
				t.Fatal(stderr)
			}
		}
		harness.NoError(t, connectError(t, restored.as("bob", "hidden one", bound)))
	})
	t.Run("a new certificate", func(t *testing.T) {
		serial := func(conn *pgconn.PgConn) string {
			return conn.Conn().(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String()
		}
		_, err := ca.Make("gate")
		harness.NoError(t, err)
		harness.Eventually(t, "the reload", func(context.Context) error {
			if serial(connectTo(t, s.as("bob", "hidden one", bound)).PgConn()) == serial(ann.PgConn()) {
				return errors.New("the old certificate is in use")
			}
			return nil
		})
	})
	t.Run("records", func(t *testing.T) {
		response, err := http.Get("http://" + s.HTTP + "/metrics")
		harness.NoError(t, err)
		defer response.Body.Close()
		metrics, err := io.ReadAll(response.Body)
		harness.NoError(t, err)
		harness.NoError(t, harness.ContainsAll(string(metrics), `skein_gateway_logins_total{result="failed"}`, "skein_gateway_postgres_connections "))
		log, err := os.ReadFile(audit)
		harness.NoError(t, err)
		harness.NoError(t, harness.ContainsAll(string(log), `"event":"login","user":"nobody","host":"127.0.0.1","sqlstate":"28P01"`, "PASSWORD ***"))
		_, err = ann.Prepare(harness.Context(t), "kept", "ALTER USER bob PASSWORD 'hidden six'")
		harness.NoError(t, err)
		shown := string(log) + s.Stderr.String()
		for _, table := range []string{"skein.users", "pg_roles", "pg_user", "skein.query_history", "pg_prepared_statements"} {
			rows, err := query(t, ann, "SELECT * FROM "+table)
			harness.NoError(t, err)
			shown += strings.Join(rows, "\n")
		}
		for _, secret := range []string{"hidden", "argon2id", "SCRAM-SHA-256$"} {
			if _, after, found := strings.Cut(shown, secret); found {
				t.Errorf("%s%.100s is shown", secret, after)
			}
		}
	})
}

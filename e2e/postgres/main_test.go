// Package postgres tests PostgreSQL's protocol with real clients. `make test` runs the tests that need
// only Go. `make test-postgres` adds those that need other programs, and `make test-clients` the slow ones.
package postgres

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	for _, variable := range os.Environ() { // The clients must not follow the developer's own settings.
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") {
			_ = os.Unsetenv(name) // The name is valid.
		}
	}
	os.Exit(harness.Main(m))
}

// server is a `skein dev` that serves PostgreSQL's protocol. Share one among the subtests of a test.
type server struct {
	*harness.DevServer
	host, port string
}

// start starts an empty server without authentication, with further flags.
func start(t *testing.T, args ...string) *server {
	t.Helper()
	return serverOf(harness.StartDev(t, ":memory:", append([]string{"--postgres", "127.0.0.1:0"}, args...)...))
}

func serverOf(dev *harness.DevServer) *server {
	host, port, _ := net.SplitHostPort(dev.Postgres)
	return &server{dev, host, port}
}

// url is the connection string of a server without authentication. Parameters are of the form name=value.
func (s *server) url(parameters ...string) string {
	return "postgresql://skein@" + s.Postgres + "/skein?" + strings.Join(append([]string{"sslmode=disable"}, parameters...), "&")
}

// connect opens a connection until the test ends.
func (s *server) connect(t *testing.T, parameters ...string) *pgx.Conn {
	t.Helper()
	return connectTo(t, s.url(parameters...))
}

func connectTo(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(harness.Context(t), url)
	harness.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // The server may be gone by then.
	return conn
}

// query runs a simple query, and returns the rows of its last statement as text: "1|a", with NULL for nulls.
func query(t *testing.T, conn *pgx.Conn, text string) (rows []string, _ error) {
	t.Helper()
	results, err := conn.PgConn().Exec(harness.Context(t), text).ReadAll()
	if err != nil || len(results) == 0 {
		return nil, err
	}
	for _, row := range results[len(results)-1].Rows {
		values := make([]string, len(row))
		for i, value := range row {
			if values[i] = string(value); value == nil {
				values[i] = "NULL"
			}
		}
		rows = append(rows, strings.Join(values, "|"))
	}
	return rows, nil
}

// mustExec runs simple queries that must succeed.
func mustExec(t *testing.T, conn *pgx.Conn, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if _, err := query(t, conn, text); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
	}
}

// expectRows checks the rows of a simple query.
func expectRows(t *testing.T, conn *pgx.Conn, text string, want ...string) {
	t.Helper()
	if got, err := query(t, conn, text); err != nil || !slices.Equal(got, want) {
		t.Errorf("%s: %q, %v, want %q", text, got, err, want)
	}
}

// expectCode checks the SQLSTATE of an error, and returns the server's message.
func expectCode(t *testing.T, err error, code string) *pgconn.PgError {
	t.Helper()
	var sent *pgconn.PgError
	if !errors.As(err, &sent) || sent.Code != code {
		t.Fatalf("got %v, want SQLSTATE %s", err, code)
	}
	return sent
}

// required returns a variable that the Makefile sets, and skips the test without it.
//
//	E2E_PG_BIN   the folder of PostgreSQL's programs
//	E2E_PYTHON   the Python that has the packages of requirements.txt
//	E2E_NODE     the folder that has the packages of node/package.json
//	E2E_JDBC     the path of pgJDBC's jar
//	E2E_MELTANO  the path of Meltano's target-postgres
//	E2E_THOROUGH not empty for the slow tests of `make test-clients`
func required(t *testing.T, variable string) string {
	t.Helper()
	value := os.Getenv(variable)
	if value == "" {
		t.Skipf("%s is not set; run make test-postgres or make test-clients", variable)
	}
	return value
}

// pgProgram returns the path of one of PostgreSQL's programs, or skips the test.
func pgProgram(t *testing.T, name string) string {
	t.Helper()
	return filepath.Join(required(t, "E2E_PG_BIN"), name)
}

// command prepares a client program. libpq's variables and SKEIN_POSTGRES_URL lead it to the server.
func (s *server) command(t *testing.T, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = append(os.Environ(), "PGHOST="+s.host, "PGPORT="+s.port, "PGUSER=skein", "PGDATABASE=skein", "SKEIN_POSTGRES_URL="+s.url())
	return cmd
}

// run runs a client program that must succeed, and returns its standard output.
func (s *server) run(t *testing.T, stdin, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := s.command(t, program, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", program, args, err, out, &stderr)
	}
	return string(out)
}

package sso

import (
	"context"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

var pythonPath = "PYTHONPATH=" + filepath.Join(harness.Root, "clients", "python", "src")

// pytest runs a file of the folder python. The machine has the login of ann.
func (m machine) pytest(file string) {
	m.t.Helper()
	p := m.site.provider
	m = m.with(pythonPath, "TOKEN_OF_ANN="+p.idToken(ann), "TOKEN_OF_BOB="+p.idToken(bob))
	m.run(m.command(required(m.t, "E2E_PYTHON"), "-m", "pytest", "-q", "-p", "no:cacheprovider", filepath.Join("python", file)), 0, " passed")
}

func TestClients(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	m := s.machine(t)
	m.login(ann)
	host, port, _ := net.SplitHostPort(s.Postgres)
	token := m.run(m.skein("token"), 0)
	m = m.with("PGHOST="+host, "PGPORT="+port, "PGUSER="+ann, "PGPASSWORD="+token, "PGDATABASE=skein")
	for name, test := range map[string]func(*testing.T, machine){
		"psql": func(t *testing.T, m machine) {
			m.run(m.command(required(t, "E2E_PSQL"), "-Xc", "SELECT current_user FROM geese"), 0, ann)
		},
		"psycopg": func(t *testing.T, m machine) {
			m.run(m.command(required(t, "E2E_PSYCOPG"), "-c", "import psycopg; print(psycopg.connect().execute('SELECT current_user FROM geese').fetchall())"), 0, ann)
		},
		"Python": func(_ *testing.T, m machine) { m.pytest("test_connect.py") },
		"Ibis and dbt": func(t *testing.T, m machine) {
			required(t, "E2E_THOROUGH")
			m.pytest("test_tools.py")
		},
		"JDBC": func(t *testing.T, m machine) {
			m.run(m.command("java", "--add-opens=java.base/java.nio=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow",
				"-cp", required(t, "E2E_JDBC"), "testdata/SignOn.java"), 0, ann+" kept")
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := m
			m.t = t
			test(t, m)
		})
	}
}

// The shortest token_life is a minute, and gateways allow 10 s more. The provider's tokens end much earlier.
func TestClientsOutliveTheirTokens(t *testing.T) {
	required(t, "E2E_THOROUGH")
	t.Parallel()
	s := newSite(t, "--token-life", "1m")
	s.provider.set(state{"life": 5})
	m := s.machine(t)
	m.login(ann)
	fixed := s.dial(t, s.provider.idToken(ann))
	harness.MustExec(t, fixed, "SELECT 1")

	var printed harness.LockedBuffer
	python := m.with(pythonPath).command(required(t, "E2E_PYTHON"), "-u", "-c", `
import skein
c = skein.connect()
cursor = c.cursor()
cursor.execute("INSERT INTO geese VALUES (2)")
print("begun")
input()
print(cursor.execute("SELECT count(*) FROM geese").fetchall())
c.commit()`)
	python.Stdout, python.Stderr = &printed, &printed
	input, err := python.StdinPipe()
	harness.NoError(t, err)
	harness.NoError(t, python.Start())
	harness.Eventually(t, "Python", func(context.Context) error { return harness.ContainsAll(printed.String(), "begun") })

	followers := map[*exec.Cmd]*harness.LockedBuffer{
		m.skein("sql", "--format", "csv", "-c", `\follow geese`): {},
		m.with(pythonPath).command(python.Path, "-u", "-c", "import skein\nfor c in skein.follow(None, 'geese'): c.rows and print(c.rows['id'].to_pylist())"): {},
	}
	for cmd, out := range followers {
		cmd.Stdout, cmd.Stderr = out, out
		harness.NoError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() }) // The test's end has killed it.
	}

	m.run(m.skein("sql", "-c", "BEGIN; INSERT INTO geese VALUES (3); SELECT pg_sleep(75); SELECT 1; COMMIT"), 0)
	harness.Refused(t, fixed, "SELECT 1", "28000")
	_, err = io.WriteString(input, "\n")
	harness.NoError(t, err)
	if err := python.Wait(); err != nil {
		t.Errorf("Python: %v: %s", err, printed.String())
	}
	harness.AwaitAnswer(t, s.boss, "SELECT count(*) FROM geese", "3")
	harness.MustExec(t, s.boss, "INSERT INTO geese VALUES (987654321)")
	for _, out := range followers {
		harness.Eventually(t, "the changes", func(context.Context) error { return harness.ContainsAll(out.String(), "987654321") })
	}
}

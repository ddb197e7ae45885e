// Package sso tests single sign-on against a real provider, npm's oidc-provider, on the loopback interface.
// `make test-sso` runs these tests.
package sso

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestMain(m *testing.M) {
	for _, variable := range os.Environ() { // The clients must not follow the developer's own settings.
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "PG") || strings.HasPrefix(name, "SKEIN_") || strings.HasSuffix(strings.ToLower(name), "_proxy") {
			_ = os.Unsetenv(name) // The name is valid.
		}
	}
	if os.Getenv("E2E_PROVIDER") == "" {
		os.Exit(m.Run()) // Every test skips, so the binary is not built.
	}
	os.Exit(harness.Main(m))
}

// required returns a variable that the Makefile sets, and skips the test without it.
//
//	E2E_PROVIDER   the folder that has provider.js and the packages of package.json
//	E2E_CHROMIUM   the browser
//	E2E_PSQL       psql
//	E2E_PYTHON     the Python in which the Python package is tested
//	E2E_PSYCOPG    a Python that has psycopg
//	E2E_JDBC       the path of the jar of Flight SQL's JDBC driver
//	E2E_THOROUGH   not empty for the slow tests
func required(t *testing.T, variable string) string {
	t.Helper()
	value := os.Getenv(variable)
	if value == "" {
		t.Skipf("%s is not set; run make test-sso or make test-sso-all", variable)
	}
	return value
}

const (
	ann      = "ann@example.com" // in the group staff, which gives the role analysts
	bob      = "bob@example.com" // in no group
	password = "the password of boss"
	audience = "https://skein.test/"
)

// site is a provider and a `skein dev` that trusts it. Its table geese is only for analysts.
type site struct {
	*harness.DevServer
	provider *provider
	boss     *client.Client // the superuser, with a password
	data     string
	flags    []string
}

func newSite(t *testing.T, flags ...string) *site {
	t.Helper()
	s := &site{provider: startProvider(t), data: t.TempDir()}
	s.provider.set(state{"groups": state{ann: []string{"staff"}}})
	open := harness.StartDev(t, s.data)
	c := harness.Dial(t, open.Flight)
	for _, statement := range []string{
		"CREATE USER boss SUPERUSER PASSWORD '" + password + "'", "REVOKE pg_all_access FROM PUBLIC", "CREATE ROLE analysts",
		"CREATE TABLE geese (id INT PRIMARY KEY)", "INSERT INTO geese VALUES (1)", "GRANT ALL ON geese TO analysts",
	} {
		harness.MustExec(t, c, statement)
	}
	open.Stop()
	s.flags = append([]string{
		"--auth", "users", "--postgres", "127.0.0.1:0", "--oidc-issuer", s.provider.issuer, "--oidc-client-id", "skein",
		"--oidc-create-users", "--oidc-roles", "staff=analysts", "--oidc-superuser-groups", "admins",
	}, flags...)
	s.start(t)
	return s
}

func (s *site) start(t *testing.T) {
	t.Helper()
	s.DevServer = harness.StartDev(t, s.data, s.flags...)
	access := client.Access{User: "boss", Password: password}
	for _, line := range s.Output {
		if _, address, ok := strings.Cut(line, "Flight SQL  grpc+tls://"); ok {
			s.Flight, access.Encrypt, access.Insecure = address, true, true
		}
	}
	s.boss = harness.DialAs(t, s.Flight, access)
}

// dial connects with a provider's token.
func (s *site) dial(t *testing.T, token string) *client.Client {
	return harness.DialAs(t, s.Flight, client.Access{Bearer: client.NewBearer(func(context.Context) (string, error) { return token, nil })})
}

// machine is a user's machine, with a home directory of its own.
type machine struct {
	t    *testing.T
	site *site
	home string
	env  []string
}

func (s *site) machine(t *testing.T) machine {
	home := t.TempDir()
	return machine{t, s, home, []string{"HOME=" + home, "XDG_CONFIG_HOME=" + home, "SKEIN_ADDR=" + s.Flight, "SKEIN_BINARY=" + harness.Binary}}
}

// with adds variables.
func (m machine) with(variables ...string) machine {
	m.env = slices.Concat(m.env, variables)
	return m
}

func (m machine) command(program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(m.t.Context(), program, args...)
	cmd.Env = append(os.Environ(), m.env...)
	return cmd
}

// run runs a program that must end with a code and print some texts. It returns the standard output.
func (m machine) run(cmd *exec.Cmd, code int, texts ...string) string {
	m.t.Helper()
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if _, ended := errors.AsType[*exec.ExitError](err); err == nil || ended {
		err = harness.ContainsAll(out.String()+errs.String(), texts...)
	}
	if err != nil || cmd.ProcessState.ExitCode() != code {
		m.t.Errorf("%q: %v, %v, want code %d\n%s%s", cmd.Args, cmd.ProcessState, err, code, &out, &errs)
	}
	if strings.Contains(errs.String(), "eyJ") {
		m.t.Errorf("%q shows a token: %s", cmd.Args, &errs)
	}
	return strings.TrimSpace(out.String())
}

func (m machine) skein(args ...string) *exec.Cmd { return m.command(harness.Binary, args...) }

// is checks the user of `skein sql`.
func (m machine) is(user string, flags ...string) {
	m.t.Helper()
	m.run(m.skein(append([]string{"sql", "-c", "SELECT current_user"}, flags...)...), 0, user)
}

// beginLogin starts `skein login`, and returns the page that it prints. end waits for a code and for texts.
func (m machine) beginLogin(flags ...string) (cmd *exec.Cmd, page string, end func(int, ...string)) {
	m.t.Helper()
	var errs harness.LockedBuffer
	cmd = m.skein(append([]string{"login"}, flags...)...)
	cmd.Stderr = &errs
	harness.NoError(m.t, cmd.Start())
	harness.Eventually(m.t, "the code", func(context.Context) error {
		if strings.HasPrefix(errs.String(), "skein:") {
			m.t.Fatal(errs.String())
		}
		return harness.ContainsAll(errs.String(), "confirm the code")
	})
	_, rest, _ := strings.Cut(errs.String(), "\n\n")
	return cmd, strings.Fields(rest)[0], func(code int, texts ...string) {
		m.t.Helper()
		_ = cmd.Wait() // The code tells the outcome.
		if err := harness.ContainsAll(errs.String(), texts...); err != nil || cmd.ProcessState.ExitCode() != code {
			m.t.Fatalf("skein login: %v, %v, want code %d\n%s", cmd.ProcessState, err, code, errs.String())
		}
	}
}

func (m machine) login(user string, flags ...string) {
	m.t.Helper()
	_, page, end := m.beginLogin(flags...)
	m.site.provider.visit(page, "login", user)
	end(0, "Logged in", user)
}

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/oidctest"
	"skein/internal/testing/testtier"
)

func TestUsersAreBoundToAccounts(t *testing.T) {
	t.Parallel()
	s := startSignOn(t, oidctest.New(t), true)
	harness.MustExec(t, s.admin, `REVOKE pg_all_access FROM PUBLIC; CREATE ROLE readers; CREATE TABLE t AS SELECT 1 AS id; GRANT SELECT ON t TO readers;
		CREATE USER "dora@example.com"`)
	token := func(name, subject string) string {
		s.issued++
		return s.provider.Sign(name, oidctest.Claims{"sub": subject, "iat": s.issued, "groups": "staff"})
	}
	// logsIn connects over both protocols, under the token's name and under the user's.
	logsIn := func(name, subject, user string) {
		t.Helper()
		for _, given := range []string{name, user} {
			harness.ExpectRows(t, s.as(t, 1, given, token(name, subject)), "SELECT current_user FROM t", user)
			conn, err := s.connect(t, given, token(name, subject))
			harness.NoError(t, err)
			if rows := conn.ExecParams(t.Context(), "SELECT session_user FROM t", nil, nil, nil, nil).Read(); rows.Err != nil || string(rows.Rows[0][0]) != user {
				t.Errorf("%s: %+v", given, rows)
			}
		}
	}
	const cy = "cy@example.com"
	for _, name := range []string{cy, "Cy@Example.com", "cyrus@example.org", "dora@example.com"} {
		logsIn(name, "7", cy)
	}
	s.refused(t, cy, token(cy, "8"), "another account")
	s.refused(t, "Dora@example.com", token("Dora@example.com", "9"), "only by letter case")
	logsIn("dora@example.com", "9", "dora@example.com")
	logsIn(strings.Repeat("A", 64), "10", strings.Repeat("A", 46)+"_ffe054fe7ae0cb6d")

	// A refused token changes no roles.
	running := s.as(t, 0, cy, token(cy, "7"))
	harness.ExpectRows(t, running, "TABLE t", "1")
	s.refused(t, cy, s.provider.Sign(cy, oidctest.Claims{"sub": "7", "azp": "wiki", "aud": []string{oidctest.ClientID, "account"}}), `the client "wiki"`)
	harness.Refused(t, s.as(t, 0, "eve", s.provider.Sign(cy, oidctest.Claims{"sub": "7"})), "SELECT 1", "28000")
	harness.ExpectRows(t, running, "TABLE t", "1")

	// First logins under several names at once make one user.
	var logins sync.WaitGroup
	for i := range 6 {
		name := fmt.Sprint("fay", i)
		c := s.as(t, i%2, name, token(name, "11"))
		logins.Go(func() {
			if _, err := harness.Query(t.Context(), c, "SELECT 1"); err != nil {
				t.Error(err)
			}
		})
	}
	logins.Wait()
	harness.ExpectRows(t, s.admin, "SELECT count(*) FROM skein.linked_users WHERE subject = '11'", "1")

	// A block holds under every name, also for a second user such as release 0.4 has made, and after a restore.
	harness.MustExec(t, s.admin, fmt.Sprintf(`CREATE USER second; SECURITY LABEL FOR oidc ON ROLE second IS '{"issuer": %q, "subject": "7"}'`, s.provider.URL))
	second := s.as(t, 0, "second", token("second", "7"))
	harness.ExpectRows(t, second, "SELECT current_user", "second")
	harness.MustExec(t, s.admin, `ALTER USER "cy@example.com" NOLOGIN`)
	harness.Refused(t, second, "SELECT 1", "28000")
	access := []string{t.TempDir(), "--addr", s.Flight, "--user", "admin", "--password-file", harness.PasswordFile(t, "secret")}
	succeeds(t, "1 table", append([]string{"backup"}, access...)...)
	harness.MustExec(t, s.admin, `DROP USER "cy@example.com", second`)
	succeeds(t, "1 table", append([]string{"restore", "--replace"}, access...)...)
	for _, name := range []string{cy, "second", "third"} {
		s.refused(t, name, token(name, "7"), "not permitted to log in")
	}
	harness.MustExec(t, s.admin, "DROP USER second")
	s.refused(t, "third", token("third", "7"), "not permitted to log in")
	used := token("third", "7")
	harness.MustExec(t, s.admin, `ALTER USER "cy@example.com" LOGIN`)
	logsIn("third", "7", cy)
	harness.MustExec(t, s.admin, `DROP USER "cy@example.com"`)
	s.refused(t, "third", used, "is void")
	logsIn("third", "7", "third")
}

func TestFoundingWithPrivileges(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const check = "SELECT status, value FROM skein.health WHERE name = 'privileges'"
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1)
	for i := range c.WorkerArgs {
		c.WorkerArgs[i] = append(c.WorkerArgs[i], "--init-privileges", "--first-user", "admin", "--first-password-file", harness.PasswordFile(t, "secret"))
	}
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--auth", "users")
	as := func(user string) *client.Client {
		return harness.DialAs(t, c.Flight, client.Access{User: user, Password: "secret"})
	}
	c.StartAll()
	c.AwaitAll()
	admin := as("admin")
	harness.Until(t, admin, check, "ok,1")
	harness.MustExec(t, admin, "CREATE USER ann PASSWORD 'secret'; CREATE TABLE t AS SELECT 1 AS id")
	harness.Refused(t, as("ann"), "TABLE t", "42501")
	harness.MustExec(t, admin, "GRANT pg_all_access TO PUBLIC")
	c.StopAll()
	c.StartAll()
	c.AwaitAll()
	harness.ExpectRows(t, as("ann"), "TABLE t", "1")
	harness.ExpectRows(t, as("ann"), check, "warning,0")

	// The setting counts only at the first start, even of a database that is still empty.
	for _, founded := range []bool{true, false} {
		data := filepath.Join(t.TempDir(), "data")
		harness.StartDev(t, data, fmt.Sprint("--init-privileges=", founded)).Stop()
		again := harness.StartDev(t, data, fmt.Sprint("--init-privileges=", !founded))
		harness.ExpectRows(t, harness.Dial(t, again.Flight), "SELECT value = 1 FROM skein.health WHERE name = 'privileges'", fmt.Sprint(founded))
		again.Stop()
	}
}

func TestRestoredClusterTakesOverTheBackups(t *testing.T) {
	t.Parallel()
	folder, former, next := t.TempDir(), harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:")
	source, target := harness.Dial(t, former.Flight), harness.Dial(t, next.Flight)
	harness.MustExec(t, source, "CREATE USER nightly SUPERUSER PASSWORD 'former' CONNECTION LIMIT 3; CREATE TABLE t AS SELECT 1 AS id")
	harness.MustExec(t, target, "CREATE USER nightly SUPERUSER PASSWORD 'next'")
	restore := []string{"restore", folder, "--addr", next.Flight, "--replace", "--take-over", "--keep-user", "nightly"}
	succeeds(t, "1 table", "backup", folder, "--addr", former.Flight)
	succeeds(t, "1 table", append(restore, "--table", "t")...)
	failsWith(t, "has backups of another cluster", "backup", folder, "--addr", next.Flight)

	// A former cluster that still takes backups keeps its place.
	succeeds(t, `"nightly" exists, and keeps its password`, restore...)
	succeeds(t, "1 table", "backup", folder, "--addr", former.Flight)
	failsWith(t, "after this one was restored", "backup", folder, "--addr", next.Flight)

	succeeds(t, "1 table", restore...)
	harness.MustExec(t, target, "UPDATE t SET id = 2; CREATE TABLE scratch (id int)")
	succeeds(t, "1 table", "backup", folder, "--addr", next.Flight, "--exclude", "scratch")
	succeeds(t, "2 tables", "backup", folder, "--addr", next.Flight, "--keep", "3")
	failsWith(t, "has backups of another cluster", "backup", folder, "--addr", former.Flight)
	succeeds(t, "the last copy of what was not restored", "restore", folder, "--addr", former.Flight, "--replace", "--take-over", "--exclude", "scratch")
	failsWith(t, "has backups of another cluster", "backup", folder, "--addr", former.Flight)
	succeeds(t, "2 tables", "restore", folder, "--addr", former.Flight, "--replace")
	harness.ExpectRows(t, source, "TABLE t", "2")
}

func TestScalingBeforeTheFirstDeployment(t *testing.T) {
	t.Parallel()
	scale := []string{"admin", "cluster", "scale", "--workers=3", "--worker", harness.FreePorts(t, 1)[0], "--timeout=1ms"}
	missing := filepath.Join(t.TempDir(), "missing")
	failsWith(t, "not done after", scale...)
	succeeds(t, "nothing to scale", append(scale, "--if-deployed")...)
	succeeds(t, "nothing to scale", append(scale, "--if-deployed", "--node-tls-ca", missing, "--node-tls-cert", missing, "--node-tls-key", missing)...)
	failsWith(t, "not done after", append(scale, "--if-deployed", "--from=5")...)
}

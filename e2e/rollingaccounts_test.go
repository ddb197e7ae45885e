package e2e

import (
	"slices"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/oidctest"
	"skein/internal/testing/testtier"
)

// TestAccountsOfTheLastRelease follows the users of single sign-on through an upgrade, back, and past the gate
// compat.BoundAccounts, which is closed on the data of release 0.4. The upgraded worker has init_privileges, as the Helm chart gives it.
func TestAccountsOfTheLastRelease(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	old, provider := harness.BuildRelease(t, harness.LastRelease), oidctest.New(t)
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	release25cb0e2.useDirectories(c)
	worker := slices.Concat(c.WorkerArgs[0], []string{"--first-user", "admin", "--first-password-file", harness.PasswordFile(t, "secret")})
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--auth", "users", "--oidc-issuer", provider.URL, "--oidc-client-id", oidctest.ClientID, "--oidc-create-users")
	start := func(program string, flags ...string) (admin *client.Client) {
		c.Program, c.WorkerArgs[0] = program, slices.Concat(worker, flags)
		c.StartAll()
		c.AwaitAll()
		admin = harness.DialAs(t, c.Flight, client.Access{User: "admin", Password: "secret"})
		harness.Until(t, admin, "SELECT current_user", "admin")
		return admin
	}
	issued := time.Now().Unix() - 1000
	as := func(name, subject string) *client.Client {
		issued++
		return harness.DialAs(t, c.Flight, client.Access{User: name, Password: provider.Sign(name, oidctest.Claims{"sub": subject, "iat": issued})})
	}
	const who = "SELECT current_user FROM t"

	admin := start(old)
	harness.MustExec(t, admin, "CREATE TABLE t AS SELECT 1 AS id; CREATE USER dora")
	for _, login := range [][2]string{{"ann", "1"}, {"cy", "2"}} {
		harness.ExpectRows(t, as(login[0], login[1]), who, login[0])
	}
	// Release 0.4 has created such a second user when an account changed its name.
	harness.MustExec(t, admin, `CREATE USER "Cy"; SECURITY LABEL FOR oidc ON ROLE "Cy" IS '{"issuer": "`+provider.URL+`", "subject": "2"}'`)
	harness.MustExec(t, admin, "ALTER USER cy NOLOGIN")
	bound := func() {
		t.Helper()
		harness.ExpectRows(t, as("anna", "1"), who, "ann")
		harness.ExpectRows(t, as("dora", "3"), who, "dora")
		harness.ExpectRows(t, as("Dora", "3"), who, "dora")
		harness.Refused(t, as("Cy", "2"), who, "28000")
		harness.Refused(t, as("cyrus", "2"), who, "28000")
	}
	c.StopAll()
	start(harness.Binary, "--init-privileges")
	bound()
	c.StopAll()
	harness.ExpectRows(t, start(old), "SELECT user_name, subject FROM skein.linked_users ORDER BY 1", "Cy,2", "ann,1", "cy,2", "dora,3")
	c.StopAll()
	admin = start(harness.Binary, "--init-privileges")
	finalize(t, admin)
	bound()
	harness.MustExec(t, admin, "DROP USER cy")
	harness.ExpectRows(t, as("cyrus", "2"), who, "Cy")
}

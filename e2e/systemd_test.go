package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// TestSystemdUnits runs the units' command lines and sample settings, with the paths and addresses of the test.
func TestSystemdUnits(t *testing.T) {
	t.Parallel()
	etc, ports := t.TempDir(), harness.FreePorts(t, 5)
	location, key := t.TempDir(), filepath.Join(t.TempDir(), "key")
	recipient, problem, code := harness.Command(t, "", "admin", "backup-key", key)
	if code != 0 {
		t.Fatal(problem)
	}
	raft, flight := harness.PortPattern(t), harness.PortPattern(t)
	here := strings.NewReplacer(
		"/usr/local/bin/skein", harness.Binary, "/etc/skein", etc, "${STATE_DIRECTORY}", t.TempDir(), "set_size: 3", "set_size: 1",
		"skein-{ordinal}:31501", raft, "0.0.0.0:31501", raft, "skein-{ordinal}:31401", flight, "0.0.0.0:31401", flight,
		"skein-0:31401", withOrdinal(flight, 0), "skein-1:31401", withOrdinal(flight, 1), "skein-2:31401", withOrdinal(flight, 2),
		"127.0.0.1:31480", ports[0], "127.0.0.1:8816", ports[1], "0.0.0.0:8815", ports[2], "0.0.0.0:5433", ports[3],
		"db.example.com:8815", ports[2], "127.0.0.1:8817", ports[4], "/backups/skein", location, "YOUR_PUBLIC_KEY", strings.TrimSpace(recipient))
	install := func(name string) string { return harness.InstallUnitFile(t, etc, name, here) }
	if _, errs, code := harness.Command(t, "", "admin", "certs", etc, "--cluster", "prod", "--host", "127.0.0.1"); code != 0 {
		t.Fatal(errs)
	}
	harness.NoError(t, os.WriteFile(filepath.Join(etc, "admin-password"), []byte(setPassword+"\n"), 0o600))

	var processes []*harness.Process
	for _, role := range []string{"gateway", "worker"} {
		install(role + ".yaml")
		name := "skein-" + role + ".service"
		unit := install(name)
		value := func(pattern string) string { return regexp.MustCompile(pattern).FindStringSubmatch(unit)[1] }
		grace, err := time.ParseDuration(value(`--grace (\d+s)`))
		harness.NoError(t, err)
		if timeout, err := time.ParseDuration(value(`TimeoutStopSec=(.*)`)); err != nil || timeout < grace+5*time.Second {
			t.Errorf("%s is killed after %v, with a grace of %v: %v", name, timeout, grace, err)
		}
		harness.VerifyUnit(t, etc, name)
		processes = append(processes, harness.Start(t, strings.Fields(value(`ExecStart=(.*)`))[1:]...))
	}
	harness.AwaitReady(t, ports[0])
	harness.AwaitReady(t, ports[1])
	c := harness.DialAs(t, ports[2], client.Access{CA: etc + "/server/ca.crt", User: "admin", Password: setPassword})
	harness.AwaitAnswer(t, c, "SELECT user_name FROM skein.users WHERE superuser", "admin")

	harness.MustExec(t, c, "CREATE USER skein_backup BYPASSRLS PASSWORD 'a long secret'")
	harness.MustExec(t, c, "GRANT pg_backup TO skein_backup")
	harness.NoError(t, os.WriteFile(filepath.Join(etc, "backup-password"), []byte("a long secret\n"), 0o600))
	install("follower.env")
	unit := install("skein-follower.service")
	harness.VerifyUnit(t, etc, "skein-follower.service")
	follower := harness.StartUnit(t, unit)
	follower.AwaitLog("following from")
	harness.MustExec(t, c, "CREATE TABLE birds AS SELECT 'swan' AS name")
	follower.Stop()
	if _, errs, code := harness.Command(t, "", "restore", location, "--to", "latest", "--identity", key, "--table", "birds", "--into", "rescue",
		"--addr", ports[2], "--tls-ca", etc+"/server/ca.crt", "--user", "admin", "--password-file", etc+"/admin-password"); code != 0 {
		t.Fatal(errs)
	}
	harness.ExpectRows(t, c, "SELECT name FROM rescue.birds", "swan")
	for _, p := range processes {
		p.Stop()
	}
}

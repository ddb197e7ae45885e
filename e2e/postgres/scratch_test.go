package postgres

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
)

// startPostgreSQL starts a real PostgreSQL with the user and the database that a Skein has. It sorts
// text by the rules of English, and so differently from Skein.
func startPostgreSQL(t *testing.T) *server {
	t.Helper()
	required(t, "E2E_PG_BIN")
	dir, err := os.MkdirTemp("", "skein-postgresql-")
	harness.NoError(t, err)
	var owner *syscall.Credential
	if os.Geteuid() == 0 { // PostgreSQL refuses root.
		nobody, err := user.Lookup("nobody")
		harness.NoError(t, err)
		uid, _ := strconv.Atoi(nobody.Uid)
		gid, _ := strconv.Atoi(nobody.Gid)
		owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		harness.NoError(t, os.Chown(dir, uid, gid))
	}
	run := func(program string, args ...string) {
		cmd := exec.Command(pgProgram(t, program), args...)
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: owner}
		if out, err := cmd.CombinedOutput(); err != nil {
			log, _ := os.ReadFile(filepath.Join(dir, "log")) // It is missing until the server starts.
			t.Fatalf("%s: %v\n%s\nend of PostgreSQL's log:\n%s", program, err, out, log[max(0, len(log)-1500):])
		}
	}
	t.Cleanup(func() { harness.NoError(t, os.RemoveAll(dir)) })
	s := serverOf(&harness.DevServer{Postgres: harness.FreePorts(t, 1)[0]})
	run("initdb", "-U", "skein", "-A", "trust", "--locale=C.UTF-8", "--locale-provider=icu", "--icu-locale=en-US", "--no-sync", "data")
	run("pg_ctl", "-D", "data", "-l", "log", "-o", "-h 127.0.0.1 -k '' -c fsync=off -c timezone=UTC -p "+s.port, "start")
	t.Cleanup(func() { run("pg_ctl", "-D", "data", "-m", "immediate", "stop") })
	run("createdb", "-h", s.host, "-p", s.port, "-U", "skein", "skein")
	return s
}

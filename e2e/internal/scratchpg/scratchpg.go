// Package scratchpg runs a scratch PostgreSQL, as a source of changes or as an oracle.
package scratchpg

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

// Bin is the folder of PostgreSQL's programs. It is empty unless E2E_PG_BIN is set.
var Bin = os.Getenv("E2E_PG_BIN")

// Password is the superuser's password.
const Password = "s3cret-of-the-source"

// Server is a scratch server on the loopback interface.
type Server struct {
	t         *testing.T
	Dir, Port string
	Database  string
	owner     *syscall.Credential // nil unless the test runs as root, which PostgreSQL refuses
}

// Plan chooses a folder and a port. The test's end stops the server and removes the folder.
func Plan(t *testing.T) *Server {
	dir, err := os.MkdirTemp("", "skein-postgres-")
	harness.NoError(t, err)
	p := &Server{t: t, Dir: dir, Database: "postgres"}
	t.Cleanup(func() {
		_ = p.Command("pg_ctl", "-D", "data", "-m", "immediate", "stop").Run() // it may be down
		if log, err := os.ReadFile(filepath.Join(dir, "log")); err == nil && t.Failed() {
			t.Logf("end of PostgreSQL's log:\n%s", log[max(0, len(log)-1500):])
		}
		harness.NoError(t, os.RemoveAll(dir))
	})
	if os.Geteuid() == 0 {
		nobody, err := user.Lookup("nobody")
		harness.NoError(t, err)
		uid, _ := strconv.Atoi(nobody.Uid)
		gid, _ := strconv.Atoi(nobody.Gid)
		p.owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		harness.NoError(t, os.Chown(dir, uid, gid))
	}
	_, p.Port, _ = net.SplitHostPort(harness.FreePorts(t, 1)[0])
	return p
}

// Start starts a server with a system identifier of its own.
func Start(t *testing.T) *Server {
	p := Plan(t)
	p.initdb()
	p.Start()
	return p
}

func (p *Server) initdb() {
	harness.NoError(p.t, os.WriteFile(filepath.Join(p.Dir, "password"), []byte(Password), 0o644))
	p.Run("initdb", "-U", "postgres", "-A", "scram-sha-256", "--pwfile=password", "--locale=C.UTF-8", "--no-sync", "data")
}

// template is an archive of what initdb makes. Unpacking it costs a fraction of initdb's processor time.
var template struct {
	sync.Mutex
	archive []byte
}

// StartFromTemplate starts a server. All such servers have the same system identifier.
func StartFromTemplate(t *testing.T) *Server {
	p := Plan(t)
	p.unpackTemplate()
	p.Start()
	return p
}

func (p *Server) unpackTemplate() {
	template.Lock()
	defer template.Unlock()
	var err error
	if template.archive == nil {
		p.initdb()
		template.archive, err = exec.Command("tar", "-C", p.Dir, "-cf", "-", "data", "password").Output()
	} else {
		unpack := exec.Command("tar", "-C", p.Dir, "-xpf", "-")
		unpack.Stdin = bytes.NewReader(template.archive)
		err = unpack.Run()
	}
	harness.NoError(p.t, err)
}

// Start starts the server on its data folder, with logical replication.
func (p *Server) Start() {
	p.Run("pg_ctl", "-D", "data", "-l", "log", "-o", "-h 127.0.0.1 -k '' -c wal_level=logical -c fsync=off -p "+p.Port, "start")
}

// Crash ends all processes without a checkpoint.
func (p *Server) Crash() { p.Stop("immediate") }

// Stop ends the server in a mode of pg_ctl. It gives up before wal_sender_timeout, which would hide a mirror that delays the shutdown.
func (p *Server) Stop(mode string) {
	p.t.Helper()
	p.Run("pg_ctl", "-D", "data", "-m", mode, "-t", "45", "stop")
}

// Command prepares one of PostgreSQL's programs to run in the server's folder, as its owner.
func (p *Server) Command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(Bin, program), args...)
	cmd.Dir, cmd.SysProcAttr = p.Dir, &syscall.SysProcAttr{Credential: p.owner}
	return cmd
}

// Run runs a Command that must succeed.
func (p *Server) Run(program string, args ...string) {
	p.t.Helper()
	if out, err := p.Command(program, args...).CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

// URL returns the connection string of the superuser.
func (p *Server) URL() string {
	return "postgres://postgres:" + Password + "@127.0.0.1:" + p.Port + "/" + p.Database + "?sslmode=disable"
}

// SQL runs each text as one transaction, and returns the first column of the last result.
func (p *Server) SQL(texts ...string) (rows []string) {
	p.t.Helper()
	ctx := harness.Context(p.t)
	conn, err := pgconn.Connect(ctx, p.URL()+"&timezone=UTC&client_encoding=UTF8")
	harness.NoError(p.t, err)
	defer conn.Close(ctx)
	for _, text := range texts {
		results, err := conn.Exec(ctx, text).ReadAll()
		if err != nil {
			p.t.Fatalf("%s: %v", text, err)
		}
		rows = nil
		for _, row := range results[len(results)-1].Rows {
			rows = append(rows, string(row[0]))
		}
	}
	return rows
}

package mirror

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

// postgres is a scratch server on the loopback interface.
type postgres struct {
	t         *testing.T
	dir, port string
	database  string
	owner     *syscall.Credential // nil unless the test runs as root, which PostgreSQL refuses
}

// planPostgres chooses a folder and a port.
func planPostgres(t *testing.T) *postgres {
	dir, err := os.MkdirTemp("", "skein-mirror-")
	harness.NoError(t, err)
	p := &postgres{t: t, dir: dir, database: "postgres"}
	t.Cleanup(func() {
		_ = p.command("pg_ctl", "-D", "data", "-m", "immediate", "stop").Run() // it may be down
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
	_, p.port, _ = net.SplitHostPort(harness.FreePorts(t, 1)[0])
	return p
}

// startPostgres starts a server with a system identifier of its own.
func startPostgres(t *testing.T) *postgres {
	p := planPostgres(t)
	p.initdb()
	p.start()
	return p
}

func (p *postgres) initdb() {
	harness.NoError(p.t, os.WriteFile(filepath.Join(p.dir, "password"), []byte(password), 0o644))
	p.run("initdb", "-U", "postgres", "-A", "scram-sha-256", "--pwfile=password", "--locale=C.UTF-8", "--no-sync", "data")
}

// template is an archive of what initdb makes. Unpacking it costs a fraction of initdb's processor time.
var template struct {
	sync.Mutex
	archive []byte
}

// startFromTemplate starts a server. All such servers have the same system identifier.
func startFromTemplate(t *testing.T) *postgres {
	p := planPostgres(t)
	p.unpackTemplate()
	p.start()
	return p
}

func (p *postgres) unpackTemplate() {
	template.Lock()
	defer template.Unlock()
	var err error
	if template.archive == nil {
		p.initdb()
		template.archive, err = exec.Command("tar", "-C", p.dir, "-cf", "-", "data", "password").Output()
	} else {
		unpack := exec.Command("tar", "-C", p.dir, "-xpf", "-")
		unpack.Stdin = bytes.NewReader(template.archive)
		err = unpack.Run()
	}
	harness.NoError(p.t, err)
}

func (p *postgres) start() {
	p.run("pg_ctl", "-D", "data", "-l", "log", "-o", "-h 127.0.0.1 -k '' -c wal_level=logical -c fsync=off -p "+p.port, "start")
}

// crash ends all processes without a checkpoint.
func (p *postgres) crash() { p.stop("immediate") }

// stop gives up before wal_sender_timeout, which would hide a mirror that delays the shutdown.
func (p *postgres) stop(mode string) {
	p.t.Helper()
	p.run("pg_ctl", "-D", "data", "-m", mode, "-t", "45", "stop")
}

func (p *postgres) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(pgBin, program), args...)
	cmd.Dir, cmd.SysProcAttr = p.dir, &syscall.SysProcAttr{Credential: p.owner}
	return cmd
}

func (p *postgres) run(program string, args ...string) {
	p.t.Helper()
	if out, err := p.command(program, args...).CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

func (p *postgres) url() string {
	return "postgres://postgres:" + password + "@127.0.0.1:" + p.port + "/" + p.database + "?sslmode=disable"
}

// sql runs each text as one transaction, and returns the first column of the last result.
func (p *postgres) sql(texts ...string) (rows []string) {
	p.t.Helper()
	ctx := harness.Context(p.t)
	conn, err := pgconn.Connect(ctx, p.url()+"&timezone=UTC&client_encoding=UTF8")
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

// await waits until a query in PostgreSQL has one value.
func (p *postgres) await(query, want string) {
	p.t.Helper()
	harness.Eventually(p.t, query, func(context.Context) error {
		if got := p.sql(query); !slices.Equal(got, []string{want}) {
			return fmt.Errorf("got %v, want %s", got, want)
		}
		return nil
	})
}

// version returns the major version of PostgreSQL.
func version(t *testing.T) int {
	out, err := exec.Command(filepath.Join(pgBin, "postgres"), "--version").Output()
	harness.NoError(t, err)
	major, err := strconv.Atoi(string(regexp.MustCompile(`\d+`).Find(out)))
	harness.NoError(t, err)
	return major
}

func needVersion(t *testing.T, major int) {
	if version(t) < major {
		t.Skipf("needs PostgreSQL %d", major)
	}
}

// session opens a connection that lasts until the test ends, and returns a function that runs SQL in it.
func (p *postgres) session() func(text string) {
	conn, err := pgconn.Connect(harness.Context(p.t), p.url())
	harness.NoError(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the server may be down
	return func(text string) {
		p.t.Helper()
		if err := conn.Exec(harness.Context(p.t), text).Close(); err != nil {
			p.t.Fatalf("%s: %v", text, err)
		}
	}
}

// keepWriting repeats a transaction until stop is called. It goes on after errors and restarts, but must succeed once.
func (p *postgres) keepWriting(next func() string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	var err error
	commits := 0
	writer.Go(func() {
		for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
			var conn *pgconn.PgConn
			if conn, err = pgconn.Connect(context.Background(), p.url()+"&statement_timeout=30s"); err != nil {
				continue
			}
			for ; ctx.Err() == nil && !conn.IsClosed(); <-pace {
				// A cancelled call could commit after stop has returned.
				if err = conn.Exec(context.Background(), next()).Close(); err == nil {
					commits++
				}
			}
			_ = conn.Close(context.Background()) // the server may be down
		}
	})
	stop = sync.OnceFunc(func() {
		cancel()
		if writer.Wait(); commits == 0 {
			p.t.Errorf("no write has committed: %v", err)
		}
	})
	p.t.Cleanup(stop)
	return stop
}

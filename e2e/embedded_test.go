package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/google/go-cmp/cmp"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/cli/embedded"
	"skein/internal/files/s3test"
)

// openEmbedded takes a lease until the test ends, and connects through it.
func openEmbedded(t *testing.T, data string) (*embedded.Lease, *client.Client) {
	t.Helper()
	harness.TrackSources()
	checkEmbeddedLog(t, data)
	lease, err := embedded.Open(harness.Context(t), harness.Binary, data)
	harness.NoError(t, err)
	t.Cleanup(func() { _ = lease.Close() }) // The test may have ended the server.
	return lease, harness.Dial(t, client.UnixScheme+lease.Flight)
}

// checkEmbeddedLog looks for violated invariants at the test's end. The harness does not see an embedded server's output.
func checkEmbeddedLog(t *testing.T, data string) {
	t.Cleanup(func() {
		log, _ := os.ReadFile(filepath.Join(data, "embedded.log")) // The server may not have started.
		harness.CheckInvariants(t, string(log))
	})
}

// sqlIn prepares `skein sql --data` in a working directory. It gets no variables but env.
func sqlIn(t *testing.T, dir, data, statements string, env ...string) *exec.Cmd {
	if filepath.IsAbs(data) {
		checkEmbeddedLog(t, data)
	} else {
		checkEmbeddedLog(t, filepath.Join(dir, data))
	}
	cmd := exec.CommandContext(harness.Context(t), harness.Binary, "sql", "--data", data, "--format", "csv", "-c", statements)
	cmd.Dir, cmd.Env = dir, append([]string{"AWS_EC2_METADATA_DISABLED=true", "HOME=" + dir}, env...)
	return cmd
}

// expectLastLine runs a command, which must succeed.
func expectLastLine(t *testing.T, cmd *exec.Cmd, want string) {
	t.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil || !strings.HasSuffix(string(out), "\n"+want+"\n") {
		t.Errorf("%s: %q, want %q: %v\n%s", cmd.Args[len(cmd.Args)-1], out, want, err, &stderr)
	}
}

func awaitEmpty(t *testing.T, dir string) {
	t.Helper()
	harness.Eventually(t, "no file is left", func(context.Context) error {
		if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
			return errors.Join(fmt.Errorf("%v", left), err)
		}
		return nil
	})
}

func TestEmbeddedKeepsCommitsAndOpensUnderDev(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "my db %41?#", strings.Repeat("long", 40))
	lease, c := openEmbedded(t, dir)
	harness.MustExec(t, c, `CREATE TABLE t (n int); INSERT INTO t VALUES (1); CREATE TEMP VIEW v AS SELECT * FROM t;
		CREATE USER boss SUPERUSER PASSWORD 'test only'; CREATE USER ann; REVOKE pg_all_access FROM PUBLIC`)
	harness.MustExec(t, c, "BEGIN; INSERT INTO t VALUES (100)")
	harness.NoError(t, syscall.Kill(lease.PID, syscall.SIGKILL))
	harness.NoError(t, harness.ContainsAll(lease.Cause().Error(), "killed", "embedded.log"))

	lease, c = openEmbedded(t, dir)
	harness.MustExec(t, c, "ALTER TABLE t RENAME TO old; CREATE TABLE t AS SELECT * FROM old; DROP TABLE old") // The view has gone.
	harness.MustExec(t, c, "INSERT INTO t VALUES (2); SET ROLE ann")
	harness.Refused(t, c, "SELECT * FROM t", "42501")
	failsWith(t, fmt.Sprint("process ", lease.PID), "dev", "--data", dir, "--flight", "127.0.0.1:0", "--http", "")
	harness.NoError(t, lease.Close())

	dev := harness.StartDev(t, dir)
	harness.MustExec(t, harness.Dial(t, dev.Flight), "INSERT INTO t VALUES (4)")
	failsWith(t, "is open in another program", "sql", "--data", dir, "-c", "SELECT 1")
	dev.Stop()

	lease, c = openEmbedded(t, dir)
	harness.ExpectRows(t, c, "SELECT sum(n) FROM t", "7")
	harness.NoError(t, syscall.Kill(lease.PID, syscall.SIGTERM))
	harness.NoError(t, harness.ContainsAll(lease.Cause().Error(), "stopped by a signal"))
}

func TestEmbeddedOpensReleasedDirectories(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, r release) {
		_, c := openEmbedded(t, r.unpack(t, "dev"))
		r.use(t, c)
	})
}

func TestEmbeddedEndsTheWorkOfADeadClient(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, c := openEmbedded(t, dir)
	_, holder := openEmbedded(t, dir)
	harness.MustExec(t, c, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)")
	harness.MustExec(t, holder, "BEGIN; UPDATE t SET n = 1 WHERE id = 2")
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGINT} {
		victim := sqlIn(t, dir, dir, "CREATE TEMP VIEW v AS SELECT n FROM t; BEGIN; UPDATE t SET n = 100 WHERE id = 1; UPDATE t SET n = 200 WHERE id = 2")
		victim.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		harness.NoError(t, victim.Start())
		const waiting = "SELECT count(*) FROM skein.queries WHERE statement LIKE 'UPDATE t SET n = 200%'"
		harness.AwaitAnswer(t, c, waiting, "1")
		harness.NoError(t, syscall.Kill(-victim.Process.Pid, signal))
		if victim.Wait() == nil {
			t.Error("the client has succeeded")
		}
		harness.MustExec(t, c, "UPDATE t SET n = n + 1 WHERE id = 1")
		harness.AwaitAnswer(t, c, waiting, "0")
	}
	harness.MustExec(t, holder, "COMMIT")
	harness.ExpectRows(t, c, "SELECT n FROM t ORDER BY id", "2", "1")
	harness.Eventually(t, "no view depends on the table", func(ctx context.Context) error {
		_, err := c.Exec(ctx, "DROP TABLE t")
		return err
	})
}

func TestEmbeddedEndsATransactionWithoutASession(t *testing.T) {
	t.Parallel()
	dir, ctx := t.TempDir(), harness.Context(t)
	_, c := openEmbedded(t, dir)
	harness.MustExec(t, c, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)")
	update := func(id int) (*embedded.Lease, *flightsql.Txn) {
		lease, _ := openEmbedded(t, dir)
		cookieless, err := flightsql.NewClient("unix://"+lease.Flight, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
		harness.NoError(t, err)
		t.Cleanup(func() { _ = cookieless.Close() })
		tx, err := cookieless.BeginTransaction(ctx)
		harness.NoError(t, err)
		_, err = tx.ExecuteUpdate(ctx, fmt.Sprint("UPDATE t SET n = 100 WHERE id = ", id))
		harness.NoError(t, err)
		return lease, tx
	}
	gone, _ := update(1)
	_, kept := update(2)
	harness.NoError(t, gone.Close())
	harness.MustExec(t, c, "SET lock_timeout = '30s'; UPDATE t SET n = n + 1 WHERE id = 1")
	harness.NoError(t, kept.Commit(ctx))
	harness.ExpectRows(t, c, "SELECT n FROM t ORDER BY id", "1", "100")
}

func TestEmbeddedClientsComeAndGo(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "db")
	const clients, rounds = 4, 3
	var all errgroup.Group
	for range clients {
		temporary := t.TempDir()
		all.Go(func() error {
			for range rounds {
				cmd := sqlIn(t, temporary, dir, "CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES (1)", "TMPDIR="+temporary)
				if out, err := cmd.CombinedOutput(); err != nil {
					return fmt.Errorf("%w: %s", err, out)
				}
			}
			return nil
		})
	}
	harness.NoError(t, all.Wait())
	expectLastLine(t, sqlIn(t, dir, ".", "SELECT count(*) FROM t"), fmt.Sprint(clients*rounds))
}

func TestEmbeddedInMemoryLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"close", "client", "server"} {
		temporary := t.TempDir()
		if end == "close" {
			expectLastLine(t, sqlIn(t, temporary, embedded.InMemory, "CREATE TABLE t AS SELECT 7 AS n; SELECT n FROM t", "TMPDIR="+temporary), "7")
			if left, err := os.ReadDir(temporary); len(left) > 0 || err != nil {
				t.Error(left, err)
			}
			continue
		}
		cmd := sqlIn(t, temporary, embedded.InMemory, "", "TMPDIR="+temporary)
		cmd.Args = cmd.Args[:4] // It waits for a script.
		_, err := cmd.StdinPipe()
		harness.NoError(t, errors.Join(err, cmd.Start()))
		var server struct {
			PID   int
			Lease string
		}
		harness.Eventually(t, "the client has its lease", func(context.Context) error {
			locks, _ := filepath.Glob(filepath.Join(temporary, "*", "embedded.lock"))
			address, _ := os.ReadFile(strings.Join(locks, ""))
			if err := json.Unmarshal(address, &server); err != nil {
				return err
			}
			_, err := os.Lstat(filepath.Join(filepath.Dir(server.Lease), "1"))
			return err
		})
		if end == "server" { // Stopped, the client starts no other server.
			harness.NoError(t, errors.Join(cmd.Process.Signal(syscall.SIGSTOP), syscall.Kill(server.PID, syscall.SIGKILL)))
		}
		harness.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait()
		awaitEmpty(t, temporary)
	}
}

func TestEmbeddedServerHoldsNothingOfItsStarter(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it reads /proc")
	}
	t.Parallel()
	dir := t.TempDir()
	inherited, err := os.Create(filepath.Join(t.TempDir(), "inherited"))
	harness.NoError(t, err)
	defer inherited.Close()
	cmd := exec.Command(harness.Binary, "embedded", "--data", dir)
	cmd.ExtraFiles, cmd.Stdin, cmd.Env = []*os.File{inherited}, inherited, []string{"SKEIN_HTTP=127.0.0.1:0", "SKEIN_AUTH=users"}
	out, err := cmd.StdoutPipe()
	harness.NoError(t, errors.Join(err, cmd.Start()))
	_, err = io.ReadAll(out)
	harness.NoError(t, err)
	lease, c := openEmbedded(t, dir)
	harness.ExpectRows(t, c, "SELECT 1", "1")
	proc := fmt.Sprint("/proc/", lease.PID)
	if cwd, err := os.Readlink(proc + "/cwd"); cwd != "/" {
		t.Error(cwd, err)
	}
	var ports []byte
	for _, name := range []string{"tcp", "tcp6", "udp", "udp6"} {
		table, _ := os.ReadFile(proc + "/net/" + name) // The machine may lack IPv6.
		ports = append(ports, table...)
	}
	for _, fd := range glob(t, proc, "fd/*") {
		target, _ := os.Readlink(fd) // It may have been closed.
		inode, isSocket := strings.CutPrefix(strings.TrimSuffix(target, "]"), "socket:[")
		if target == inherited.Name() || isSocket && bytes.Contains(ports, []byte(" 0 "+inode+" ")) {
			t.Errorf("%s is %s", fd, target)
		}
	}
	harness.NoError(t, errors.Join(lease.Close(), cmd.Wait()))
}

func TestEmbeddedRefusesWhatIsNoDatabase(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "my.duckdb")
	harness.NoError(t, os.WriteFile(file, []byte("DUCK"), 0o600))
	harness.NoError(t, os.MkdirAll(filepath.Join(dir, "project", "worker", "src"), 0o700))
	worker := filepath.Join(dir, "node")
	succeeds(t, "", "admin", "cluster", "init", "--data", worker, "--raft", "127.0.0.1:1", "--flight", "127.0.0.1:2")
	before := fileSums(t, dir)
	for data, want := range map[string]string{
		file: "is a file", file + "/db": "not a directory", dir: `it has "my.duckdb"`, dir + "/project": "is not a Skein database",
		worker: "directory of a worker", "": "data is empty",
	} {
		failsWith(t, want, "sql", "--data", data, "-c", "SELECT 1")
	}
	failsWith(t, "there is no database", "backup", "--data", dir+"/missing", dir+"/backup")
	failsWith(t, "[addr data]", "sql", "--data", dir+"/new", "--addr", "127.0.0.1:0")
	if diff := cmp.Diff(before, fileSums(t, dir)); diff != "" {
		t.Error(diff)
	}
}

func TestEmbeddedDirectoryIsReplacedWhileOpen(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "db")
	old, c := openEmbedded(t, dir)
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT 1 AS n")
	harness.NoError(t, os.Rename(dir, dir+"-moved"))
	if _, err := c.Exec(harness.Context(t), "INSERT INTO t VALUES (2)"); err == nil {
		t.Error("a write was acknowledged")
	}
	_, c = openEmbedded(t, dir)
	harness.Refused(t, c, "SELECT * FROM t", "42P01")
	harness.NoError(t, harness.ContainsAll(old.Cause().Error(), "deleted or moved"))
	harness.Eventually(t, "the moved database opens", func(context.Context) error { return sqlIn(t, "/", dir+"-moved", "SELECT n FROM t").Run() })
}

func TestEmbeddedFilesAreThoseOfEachClient(t *testing.T) {
	t.Parallel()
	root, s3 := t.TempDir(), s3test.Start(t)
	dirs := []string{filepath.Join(root, "a [1] %41 é"), filepath.Join(root, "b{")}
	for i, dir := range dirs {
		harness.NoError(t, os.Mkdir(dir, 0o700))
		harness.NoError(t, os.WriteFile(filepath.Join(dir, "in.csv"), fmt.Appendf(nil, "n\n%d\n", i+1), 0o600))
	}
	data := filepath.Join(root, "db")
	lease, c := openEmbedded(t, data)
	expectLastLine(t, sqlIn(t, dirs[0], "../db", "CREATE VIEW v AS SELECT n FROM 'in.csv'; SELECT * FROM v"), "1")
	for i, dir := range dirs {
		expectLastLine(t, sqlIn(t, dir, data, `COPY (SELECT * FROM v) TO 'out/x.parquet'; COPY (SELECT * FROM v) TO 'lake' (FORMAT iceberg);
			SELECT v.n, a.n, b.n, c.n FROM v, './*.csv' a, read_parquet('out/../out') b, read_iceberg('lake') c`), strings.Repeat(fmt.Sprint(",", i+1), 4)[1:])
	}
	harness.Refused(t, c, fmt.Sprintf("COPY (SELECT 1) TO '%s/worker/store/x.csv'", data), "42501")
	harness.Refused(t, c, fmt.Sprintf("COPY (SELECT 1) TO '%s/embedded.lock' (FORMAT csv)", data), "42501")
	harness.NoError(t, lease.Close())

	settings := s3.Config()
	expectLastLine(t, sqlIn(t, root, data, fmt.Sprintf("COPY (SELECT * FROM read_csv('~/b{/in.csv')) TO 's3://%[1]s/x.csv'; SELECT * FROM read_csv('s3://%[1]s/*.csv')", s3test.Bucket),
		"AWS_ENDPOINT_URL="+settings.Endpoint, "AWS_ACCESS_KEY_ID="+settings.AccessKeyID, "AWS_SECRET_ACCESS_KEY="+settings.SecretAccessKey), "2")
	if out, err := sqlIn(t, dirs[0], data, "SELECT * FROM read_csv('../b{/in.csv')", "SKEIN_FILE_ROOTS=.").CombinedOutput(); !bytes.Contains(out, []byte("42501")) {
		t.Errorf("outside the roots: %s, %v", out, err)
	}
}

func TestEmbeddedLoadBackupAndRestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, args := range [][]string{
		{"load", "-", "--table", "t", "--create", "--data", dir + "/a"},
		{"backup", dir + "/backup", "--data", dir + "/a"},
		{"restore", dir + "/backup", "--data", dir + "/b"},
	} {
		if _, stderr, code := harness.Command(t, "n\n1\n2\n", args...); code != 0 {
			t.Fatal(args, stderr)
		}
	}
	expectLastLine(t, sqlIn(t, dir, "b", "SELECT sum(n) FROM t"), "3")
}

// apparentBytes is the size of a directory's files, with their holes.
func apparentBytes(t *testing.T, dir string) (total int64) {
	t.Helper()
	harness.NoError(t, filepath.Walk(dir, func(_ string, info os.FileInfo, err error) error {
		if err == nil { // Otherwise it was deleted meanwhile.
			total += info.Size()
		}
		return nil
	}))
	return total
}

func TestEmbeddedDirectoryStaysSmall(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	lease, _ := openEmbedded(t, dir)
	if size := apparentBytes(t, dir); size > 8<<20 && runtime.GOOS == "linux" {
		t.Errorf("a new directory has %d bytes", size)
	}
	harness.NoError(t, lease.Close())
	// This server may run out of time at any step of its stop, which is an error. The count checks its write.
	_ = sqlIn(t, dir, dir, "CREATE TABLE t AS SELECT md5(n::text) AS h FROM generate_series(1, 250000) g(n)", "SKEIN_GRACE=200ms").Run()
	harness.Eventually(t, "its process has ended", func(context.Context) error { return sqlIn(t, dir, dir, "SELECT 1").Run() })
	// No server lives until its periodic trimming.
	harness.Eventually(t, "the Raft log is cut", func(context.Context) error {
		expectLastLine(t, sqlIn(t, dir, dir, "SELECT count(h) FROM t"), "250000")
		if size := apparentBytes(t, dir+"/worker/raft"); size > 5<<20 {
			return fmt.Errorf("it has %d bytes", size)
		}
		return nil
	})
}

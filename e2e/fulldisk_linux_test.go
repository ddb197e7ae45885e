package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// ownMounts is set for a test process that has a mount namespace of its own.
const ownMounts = "E2E_OWN_MOUNTS"

// smallDisk is a memory file system that only one test and its servers see.
type smallDisk struct {
	t   *testing.T
	dir string
}

// onSmallDisk runs the calling test again in a process with a private mount namespace. There
// it calls test with a file system of so many MiB.
func onSmallDisk(t *testing.T, mib int, test func(*smallDisk)) {
	if os.Getenv(ownMounts) != "" {
		test(mountSmallDisk(t, mib))
		return
	}
	t.Parallel()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=5m", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), ownMounts+"=1", "E2E_BINARY="+harness.Binary)
	child.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go also makes the mounts private.
	if os.Getuid() != 0 {
		child.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		child.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		child.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	out, err := child.CombinedOutput()
	switch {
	case child.Process == nil:
		testtier.Unsupported(t, "this machine cannot make a mount namespace: %v", err)
	case err != nil:
		t.Fatalf("%v:\n%s", err, out)
	case strings.Contains(string(out), "--- SKIP"):
		t.Skipf("%s", out)
	}
}

// mountSmallDisk gives a test in onSmallDisk a further file system of so many MiB.
func mountSmallDisk(t *testing.T, mib int) *smallDisk {
	d := &smallDisk{t, t.TempDir()}
	if err := unix.Mount("none", d.dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib)); err != nil {
		testtier.Unsupported(t, "this machine cannot mount a small file system: %v", err)
	}
	t.Cleanup(func() { harness.NoError(t, unix.Unmount(d.dir, unix.MNT_DETACH)) })
	return d
}

func (d *smallDisk) free() int64 {
	var st unix.Statfs_t
	if err := unix.Statfs(d.dir, &st); err != nil {
		d.t.Error(err)
	}
	return int64(st.Bavail) * int64(st.Bsize)
}

// fill takes every free byte, as another program would.
func (d *smallDisk) fill() {
	f, err := os.OpenFile(filepath.Join(d.dir, "other"), os.O_WRONLY|os.O_CREATE, 0o600)
	harness.NoError(d.t, err)
	defer func() { harness.NoError(d.t, f.Close()) }()
	for free := d.free(); free > 0; free = d.free() {
		info, err := f.Stat()
		harness.NoError(d.t, err)
		if err := unix.Fallocate(int(f.Fd()), 0, info.Size(), free); !errors.Is(err, unix.ENOSPC) && !errors.Is(err, unix.EINTR) {
			harness.NoError(d.t, err)
		}
	}
}

// clear removes what fill has written.
func (d *smallDisk) clear() { harness.NoError(d.t, os.Remove(filepath.Join(d.dir, "other"))) }

// awaitFile waits until a file's size is as wanted.
func (d *smallDisk) awaitFile(path string, want int64) {
	d.t.Helper()
	harness.Eventually(d.t, "the size of "+path, func(context.Context) error {
		info, err := os.Stat(path)
		if err == nil && info.Size() != want {
			err = fmt.Errorf("it is %d, want %d", info.Size(), want)
		}
		return err
	})
}

// wideRows selects rows that take about 130 bytes when they are compressed.
func wideRows(n int) string {
	const hashes = "md5(g::text) || md5(g || 'a') || md5(g || 'b') || md5(g || 'c')"
	return fmt.Sprintf("SELECT g AS id, %[1]s || reverse(%[1]s) AS s FROM generate_series(1, %d) g", hashes, n)
}

func expectDiskFull(t *testing.T, c *client.Client, statement string, texts ...string) {
	t.Helper()
	_, err := harness.Query(harness.Context(t), c, statement)
	if harness.SQLState(err) != "53100" {
		t.Fatalf("%s: got %v, want error 53100", statement, err)
	}
	harness.NoError(t, harness.ContainsAll(err.Error(), texts...))
}

func TestFullDisk(t *testing.T) {
	onSmallDisk(t, 512, func(d *smallDisk) {
		const reserveBytes = 64 << 20
		data := filepath.Join(d.dir, "data")
		reserve := filepath.Join(data, "worker", "RESERVE")
		start := func() (*harness.DevServer, *client.Client) {
			s := harness.StartDev(t, data, "--disk-reserve", "0", "--history-min-free", "20")
			return s, harness.Dial(t, s.Flight)
		}
		s, c := start()
		d.awaitFile(reserve, reserveBytes)
		harness.MustExec(t, c, "CREATE TABLE kept AS "+wideRows(1000))
		for _, table := range []string{"dropped", "emptied", "thinned"} {
			harness.MustExec(t, c, "CREATE TABLE "+table+" AS "+wideRows(70_000))
		}
		expectReadOnly := func() {
			t.Helper()
			d.fill()
			expectDiskFull(t, c, "INSERT INTO kept VALUES (0, '')", "node 1", data, "MiB are free", "DROP TABLE")
			harness.ExpectRows(t, c, "SELECT count(DISTINCT s) FROM kept", "1000")
			d.fill()
		}
		expectReadOnly()

		s.Kill()
		d.fill()
		s, c = start()
		expectReadOnly()
		values := func() (bytes int64) {
			files, _ := filepath.Glob(filepath.Join(data, "worker", "store", "*.vlog"))
			for _, name := range files {
				var st unix.Stat_t
				if unix.Stat(name, &st) == nil {
					bytes += st.Blocks * 512
				}
			}
			return bytes
		}
		before := values()
		for _, statement := range []string{"TRUNCATE emptied", "DROP TABLE dropped", "DELETE FROM thinned WHERE id > 9", "VACUUM"} {
			harness.MustExec(t, c, statement)
			d.fill()
		}
		harness.Eventually(t, "the space of the removed rows", func(context.Context) error {
			if now := values(); now > before/3 {
				return fmt.Errorf("the value log takes %d bytes, and took %d", now, before)
			}
			return nil
		})
		expectReadOnly()

		d.clear()
		harness.Eventually(t, "a write", func(ctx context.Context) error {
			_, err := harness.Query(ctx, c, "INSERT INTO emptied VALUES (1, '')")
			return err
		})
		d.awaitFile(reserve, reserveBytes)
		d.fill()
		s.Stop()

		// A directory of an earlier release has no reserve. This one has no spare space in its Raft logs either.
		harness.NoError(t, os.Remove(reserve))
		logs, _ := filepath.Glob(filepath.Join(data, "worker", "raft", "*", "*", "logdb-*", "*.log"))
		for _, name := range logs {
			info, err := os.Stat(name)
			harness.NoError(t, err)
			harness.NoError(t, os.Truncate(name, info.Size()))
		}
		d.fill()
		harness.Start(t, "dev", "--data", data, "--flight", "127.0.0.1:0", "--http", "127.0.0.1:0").
			AwaitRefusal("the disk of node 1 is full", data, "Free at least")
		d.clear()
		_, c = start()
		harness.ExpectRows(t, c, "SELECT (SELECT count(*) FROM kept) + (SELECT count(*) FROM emptied) + (SELECT count(*) FROM thinned)", "1010")
	})
}

func TestDiskFillsDuringAnIngest(t *testing.T) {
	onSmallDisk(t, 384, func(d *smallDisk) {
		data := filepath.Join(d.dir, "data")
		s := harness.StartDev(t, data, "--disk-reserve", "0")
		c := harness.Dial(t, s.Flight)
		harness.MustExec(t, c, "CREATE TABLE t AS "+wideRows(1000))
		before, loaded := d.free(), make(chan error, 1)
		go func() {
			_, err := harness.Query(harness.Context(t), c, "INSERT INTO t "+wideRows(10_000_000))
			loaded <- err
		}()
		harness.Eventually(t, "the ingest", func(context.Context) error {
			if d.free() > before-16<<20 {
				return errors.New("it has written little")
			}
			return nil
		})
		for len(loaded) == 0 {
			d.fill()
			harness.ExpectRows(t, c, "SELECT count(*) FROM t", "1000")
		}
		if err := <-loaded; harness.SQLState(err) != "53100" {
			t.Fatalf("the ingest ends with %v, want error 53100", err)
		}
		s.Kill()
		d.fill()
		c = harness.Dial(t, harness.StartDev(t, data, "--disk-reserve", "0").Flight)
		harness.ExpectRows(t, c, "SELECT count(DISTINCT s) FROM t", "1000")
		harness.MustExec(t, c, "DROP TABLE t")
	})
}

package reserve

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/lni/vfs/guarded"

	"skein/sqlstate"
)

const mib = 1 << 20

// fakeVolume holds the real reserve file, and only counts all other bytes.
type fakeVolume struct {
	dir  string
	size int64

	mu   sync.Mutex
	used int64
}

func (v *fakeVolume) reserved() int64 {
	info, err := os.Stat(filepath.Join(v.dir, FileName))
	if err != nil {
		return 0
	}
	return info.Size()
}

func (v *fakeVolume) space(string) (free, size int64, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.size - v.used - v.reserved(), v.size, nil
}

func (v *fakeVolume) extend(f *os.File, from, to int64) error {
	if free, _, _ := v.space(""); free < to-from {
		return syscall.ENOSPC
	}
	return system{}.extend(f, from, to)
}

// take uses up to so many free bytes, or frees some if they are negative.
func (v *fakeVolume) take(bytes int64) int64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	bytes = min(bytes, v.size-v.used-v.reserved())
	v.used += bytes
	return bytes
}

func (v *fakeVolume) fill() { v.take(v.size) }

// write writes all bytes or none.
func (v *fakeVolume) write(p Priority, bytes int64) error {
	return Write(filepath.Join(v.dir, "raft", "log"), p, bytes, func() error {
		if got := v.take(bytes); got < bytes {
			v.take(-got)
			return syscall.ENOSPC
		}
		return nil
	})
}

func (v *fakeVolume) open(t *testing.T, size int64) *Reserve {
	t.Helper()
	r, err := open(v.dir, "node 7", size, slog.New(slog.DiscardHandler), v)
	must(t, err)
	return r
}

// onFullVolume runs a test with a whole reserve of 8 MiB, no free byte, and a simulated clock.
func onFullVolume(t *testing.T, test func(*testing.T, *fakeVolume, *Reserve)) {
	synctest.Test(t, func(t *testing.T) {
		v := &fakeVolume{dir: t.TempDir(), size: 64 * mib}
		r := v.open(t, Auto)
		defer func() { must(t, r.Close()) }()
		if r.Keep(func() {}); v.reserved() != 8*mib {
			t.Fatalf("the reserve has %d bytes, want an eighth of the volume", v.reserved())
		}
		v.fill()
		test(t, v, r)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestWritesDrawLittleAndTheReserveReturns(t *testing.T) {
	onFullVolume(t, func(t *testing.T, v *fakeVolume, _ *Reserve) {
		for range 50 {
			must(t, v.write(Essential, 1000))
			v.fill() // another program takes what is left over
		}
		if left := v.reserved(); left < 7*mib || left == 8*mib {
			t.Errorf("%d bytes of the reserve are left", left)
		}
		v.take(-20 * mib)
		time.Sleep(2 * refillEvery)
		if v.reserved() != 8*mib {
			t.Errorf("the reserve has %d bytes after space has returned", v.reserved())
		}
	})
}

func TestTheSpaceOfADeletedFileGoesToTheReserve(t *testing.T) {
	onFullVolume(t, func(t *testing.T, v *fakeVolume, _ *Reserve) {
		must(t, v.write(Essential, 3*mib))
		v.take(-4 * mib)
		must(t, guarded.Default.RemoveAll(filepath.Join(v.dir, "raft")))
		if v.fill(); v.reserved() != 8*mib {
			t.Errorf("the reserve has %d bytes", v.reserved())
		}
	})
}

func TestPrioritiesLeaveTheirShare(t *testing.T) {
	onFullVolume(t, func(t *testing.T, v *fakeVolume, r *Reserve) {
		done := make(chan error)
		go func() { done <- v.write(Deferrable, 5*mib) }()
		time.Sleep(2 * timeout)
		if v.reserved() != 8*mib || r.Stalled() != nil {
			t.Errorf("a compaction that cannot fit leaves %d bytes, and the state %v", v.reserved(), r.Stalled())
		}
		must(t, v.write(Tables, 5*mib))
		if r.Covers(v.dir, Tables, 2*mib) || !r.Covers(v.dir, Essential, 2*mib) {
			t.Error("the last quarter is not kept for essential writes")
		}
		v.take(-20 * mib)
		must(t, <-done)
	})
}

func TestAnExhaustedReserveStallsUntilSpaceReturns(t *testing.T) {
	onFullVolume(t, func(t *testing.T, v *fakeVolume, r *Reserve) {
		undone := make(chan struct{})
		err := r.UnlessStalled(func() error { return v.write(Essential, 9*mib) }, func() { close(undone) })
		for _, want := range []string{"node 7", v.dir, "0 MiB are free"} {
			if sqlstate.CodeOf(err) != sqlstate.DiskFull || !strings.Contains(err.Error(), want) {
				t.Errorf("the error %v lacks %q", err, want)
			}
		}
		v.take(-20 * mib)
		<-undone
		must(t, r.Stalled())
	})
}

func TestOtherFailuresPassThrough(t *testing.T) {
	onFullVolume(t, func(t *testing.T, v *fakeVolume, _ *Reserve) {
		for path, failure := range map[string]error{v.dir: syscall.EIO, v.dir + "-other": syscall.ENOSPC} {
			if err := Write(path, Essential, 1, func() error { return failure }); !errors.Is(err, failure) || v.reserved() != 8*mib {
				t.Errorf("%s: got %v and a reserve of %d bytes, want %v", path, err, v.reserved(), failure)
			}
		}
	})
}

// tightFS writes as much as its volume takes.
type tightFS struct {
	vfs.FS
	volume *fakeVolume
}

type tightFile struct {
	vfs.File
	volume *fakeVolume
}

func (fs tightFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	return tightFile{f, fs.volume}, err
}

func (f tightFile) Write(data []byte) (int, error) {
	n, err := f.File.Write(data[:f.volume.take(int64(len(data)))])
	if err == nil && n < len(data) {
		err = syscall.ENOSPC
	}
	return n, err
}

func TestAPartialWriteOfTheRaftLogContinues(t *testing.T) {
	onFullVolume(t, func(t *testing.T, v *fakeVolume, _ *Reserve) {
		const text = "written in two parts"
		path := filepath.Join(v.dir, "000001.log")
		f, err := guarded.Wrap(tightFS{vfs.Default, v}).Create(path, vfs.WriteCategoryUnspecified)
		must(t, err)
		v.take(-7)
		n, err := f.Write([]byte(text))
		must(t, errors.Join(err, f.Close()))
		if got, _ := os.ReadFile(path); n != len(text) || string(got) != text {
			t.Errorf("wrote %d bytes, and the file has %q", n, got)
		}
	})
}

func TestTheNextStartAdoptsTheFile(t *testing.T) {
	v := &fakeVolume{dir: t.TempDir(), size: 1 << 40}
	path := filepath.Join(v.dir, FileName)
	r := v.open(t, 2*mib)
	r.Keep(func() {})
	must(t, r.Close())
	info, err := os.Stat(path)
	if must(t, err); info.Mode().Perm() != 0o600 || Allocated(info) < 2*mib {
		t.Errorf("the file has mode %v and takes %d bytes", info.Mode(), Allocated(info))
	}
	expect := func(size, want int64) {
		t.Helper()
		r := v.open(t, size)
		if r.held.Load() != want || v.reserved() != want {
			t.Errorf("with size %d the reserve holds %d bytes in a file of %d, want %d", size, r.held.Load(), v.reserved(), want)
		}
		must(t, r.Close())
	}
	expect(Auto, 2*mib)
	expect(mib, mib)
	must(t, os.Truncate(path, 32*mib)) // holes hold no space
	expect(Auto, 0)
}

// Package reserve keeps a node working on a full disk.
//
// A Reserve is a ballast file in the data directory. A write that finds the disk full takes space from that file and
// retries. If the reserve cannot help, the write waits until there is space. The storage libraries therefore never see
// a failed write.
//
// Space is released only at the moment of a write, and only as much as the write needs, so another program that fills
// the disk gets little of it.
package reserve

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// FileName is the name of the reserve in a data directory.
	FileName = "RESERVE"
	// Auto is the size that stands for an eighth of the volume, and at most DefaultBytes.
	Auto = -1
	// DefaultBytes covers the log entries that are in flight when a disk fills, and a start after that.
	DefaultBytes = 64 << 20

	refillEvery = 250 * time.Millisecond
	// leftFree is what a refill leaves for small writes that do not draw on the reserve.
	leftFree = 256 << 10
	// reclaimStep is the unit in which Reclaim tries to grow the file.
	reclaimStep = 1 << 20
)

// Reserve belongs to one data directory. It is safe for concurrent use.
type Reserve struct {
	dir, owner string
	size       int64
	log        *slog.Logger
	volume     volume

	mu   sync.Mutex // held while the file changes, and until released space is used
	file *os.File   // nil until the first refill
	held atomic.Int64
	// failure is the last error of a refill, which is logged once.
	failure string

	exists  atomic.Bool   // file is open
	stalled atomic.Int64  // essential writes that have waited for long
	drawn   chan struct{} // wakes keep
	closed  chan struct{}
	keeper  sync.WaitGroup
}

// volume is the file system. Tests simulate it.
type volume interface {
	space(dir string) (free, size int64, err error)
	extend(f *os.File, from, to int64) error
}

// reserves maps absolute directories to their *Reserve. The libraries' hooks know only paths.
var reserves sync.Map

// Open makes the writes below dir draw on the reserve that dir has. The caller holds the
// directory's lock. owner names the node in errors. The file is not made before Keep.
func Open(dir, owner string, size int64, log *slog.Logger) (*Reserve, error) {
	return open(dir, owner, size, log, system{})
}

func open(dir, owner string, size int64, log *slog.Logger, v volume) (*Reserve, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if size == Auto {
		_, total, err := v.space(dir)
		if err != nil {
			return nil, fmt.Errorf("looking up the size of the volume of %s: %w", dir, err)
		}
		size = min(DefaultBytes, total/8)
	}
	r := &Reserve{dir: dir, owner: owner, size: size, log: log, volume: v, drawn: make(chan struct{}, 1), closed: make(chan struct{})}
	if err := r.adopt(); err != nil {
		return nil, fmt.Errorf("opening the disk reserve: %w", err)
	}
	reserves.Store(dir, r)
	return r, nil
}

// adopt opens the file of an earlier run, and gives back what exceeds the size.
func (r *Reserve) adopt() error {
	f, err := os.OpenFile(filepath.Join(r.dir, FileName), os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		held := min(info.Size(), r.size)
		if Allocated(info) < info.Size() { // a copy of the directory has holes
			held = 0
		}
		r.held.Store(held)
		err = f.Truncate(held)
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r.file = f
	r.exists.Store(true)
	return nil
}

// For returns the reserve of the data directory that contains path, or nil. Size, Covers,
// Shortage, Stalled and Reclaim accept nil.
func For(path string) (found *Reserve) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil
	}
	reserves.Range(func(dir, r any) bool {
		rest, ok := strings.CutPrefix(path, dir.(string))
		if ok && (rest == "" || os.IsPathSeparator(rest[0])) {
			found = r.(*Reserve)
		}
		return found == nil
	})
	return found
}

// Size is the bytes that the reserve holds when it is whole.
func (r *Reserve) Size() int64 {
	if r == nil {
		return 0
	}
	return r.size
}

// Low reports whether the volume and the reserve together have less than half of the default size.
func (r *Reserve) Low() bool { return !r.Covers(r.dir, Essential, DefaultBytes/2) }

// Keep fills the reserve as far as space allows, and refills it until Close. When a write leaves the reserve low, Keep
// calls relieve, which should delete expendable files.
func (r *Reserve) Keep(relieve func()) {
	whole := r.refill()
	r.keeper.Go(func() {
		ticker := time.NewTicker(refillEvery)
		defer ticker.Stop()
		for relieved := (time.Time{}); ; {
			var again <-chan time.Time
			if !whole {
				again = ticker.C
			}
			select {
			case <-r.closed:
				return
			case <-r.drawn:
				if whole {
					r.log.Warn("the disk is full, writes use the reserve", "directory", r.dir)
				}
				if whole = false; time.Since(relieved) >= refillEvery && r.Low() {
					relieve()
					relieved = time.Now()
				}
			case <-again:
				if whole = r.refill(); whole {
					r.log.Info("the disk reserve is whole", "directory", r.dir)
				}
			}
		}
	})
}

// Reclaim refills the reserve after a file was deleted, before another program takes the space. It tries to allocate
// instead of asking for the free space, which a journaling file system reports only later.
func (r *Reserve) Reclaim() {
	if r == nil || !r.exists.Load() || r.held.Load() >= r.size || r.refill() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// An attempt that fails may still keep the blocks that it has got. The steps then count them.
	if !r.exists.Load() || r.held.Load() >= r.size || r.grow(r.held.Load(), r.size) == nil {
		return
	}
	for held := r.held.Load(); held < r.size; held = r.held.Load() {
		if r.grow(held, min(held+reclaimStep, r.size)) != nil {
			return
		}
	}
}

// refill takes free space into the file, and reports whether the reserve is whole.
func (r *Reserve) refill() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-r.closed:
		return false
	default:
	}
	held := r.held.Load()
	free, _, err := r.volume.space(r.dir)
	if more := min(r.size-held, free-leftFree); err == nil && more > 0 {
		err = r.grow(held, held+more)
	}
	if err != nil && !IsFull(err) && r.failure != err.Error() {
		r.failure = err.Error()
		r.log.Warn("filling the disk reserve failed, will retry", "directory", r.dir, "error", err)
	}
	return r.held.Load() >= r.size
}

func (r *Reserve) grow(from, to int64) (err error) {
	if r.file == nil {
		r.file, err = os.OpenFile(filepath.Join(r.dir, FileName), os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
	}
	if err := r.volume.extend(r.file, from, to); err != nil {
		return err
	}
	r.held.Store(to)
	r.exists.Store(true)
	return nil
}

// release gives bytes of the file back to the volume. The caller holds mu.
func (r *Reserve) release(bytes int64) error {
	held := r.held.Load() - bytes
	if err := r.file.Truncate(held); err != nil {
		return err
	}
	r.held.Store(held)
	select {
	case r.drawn <- struct{}{}:
	default:
	}
	return r.file.Sync() // a journal frees blocks only when it commits
}

// Close leaves the file for the next start. Writes that still wait fail.
func (r *Reserve) Close() error {
	reserves.CompareAndDelete(r.dir, r)
	close(r.closed)
	r.keeper.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held.Store(0)
	r.exists.Store(false)
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}

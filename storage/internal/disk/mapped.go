package disk

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/vfs/hook"

	"skein/internal/base/reserve"
)

// Badger writes through memory maps of sparse files. A store to a page for which the disk has no
// block ends the process with SIGBUS. An Allocator therefore gives every page its block first:
// a table's when Badger creates the file, and a log's before each commit.
const (
	// allocationStep is the largest unit in which the kernel maps a file. A store needs blocks for the whole unit.
	allocationStep = 2 << 20
	// logSlack covers a log's header, the zeros after its last entry, and Badger's reading ahead.
	logSlack = 8 << 10
	// manifestAhead is allocated past the end of the manifest, which a partial record would damage.
	manifestAhead = 64 << 10
	// entryOverhead bounds an entry's header, version and checksum. pointerBytes stand in the
	// memtable's log for a value in the value log, and commitBytes end a transaction there.
	entryOverhead = 24
	pointerBytes  = 12
	commitBytes   = 64
)

// Growth bounds what a transaction appends to Badger's logs.
type Growth struct{ mem, values int64 }

// Allocator allocates the mapped files of one directory. It is safe for concurrent use.
type Allocator struct {
	dir       string
	threshold int
	log       *slog.Logger
	// Urgent is set while startup is blocked on writing Badger's SSTables.
	Urgent   atomic.Bool
	unmarked atomic.Bool // see NeedsMarker

	mu          sync.Mutex
	mem, values activeLog
}

// activeLog is the file that Badger appends to.
type activeLog struct {
	file      *os.File
	size      int64 // with which it was created; Badger starts another file at half of it
	end       int64 // at least the end of the entries, once the pending commits are written
	pending   int64 // bytes of commits in progress, which may also go to the next file
	allocated int64
	short     bool // the file ends at allocationStep, although all of size is mapped
}

// allocators maps directories to their *Allocator.
var allocators sync.Map

var mapPlainly = hook.Map

// hooked is set once Badger has mapped a file through internal/raftdeps/ristretto. A module that imports Skein may lack that.
var hooked atomic.Bool

// MapsStay reports whether a value keeps its address when Badger ends its file. Linux always shrinks a map in place.
func MapsStay() bool { return runtime.GOOS == "linux" || hooked.Load() }

func init() {
	hook.Map = func(path string, flag int, size int64, use func(*os.File) error) error {
		hooked.Store(true)
		a, ok := allocators.Load(filepath.Dir(path))
		if !ok {
			return mapPlainly(path, flag, size, use)
		}
		return a.(*Allocator).mapFile(path, flag, size, use)
	}
}

// NewAllocator takes charge of a locked directory until Close. Values of at least threshold
// bytes go to the value log.
func NewAllocator(dir string, threshold int, log *slog.Logger) *Allocator {
	a := &Allocator{dir: filepath.Clean(dir), threshold: threshold, log: log}
	allocators.Store(a.dir, a)
	return a
}

// Close follows the closing of the database.
func (a *Allocator) Close() error {
	allocators.CompareAndDelete(a.dir, a)
	a.mu.Lock()
	defer a.mu.Unlock()
	return errors.Join(a.mem.close(), a.values.close())
}

// Count adds an entry to a transaction's growth. A nil Allocator has no files.
func (a *Allocator) Count(g *Growth, key, value int) {
	switch {
	case a == nil:
	case value < a.threshold:
		g.mem += int64(entryOverhead + key + value)
	default:
		g.mem += int64(entryOverhead + key + pointerBytes)
		g.values += int64(entryOverhead + key + value)
	}
}

// Commit allocates room in the logs and then calls commit. On a full disk it draws on the
// reserve, or waits. The caller should hold no lock that freeing space needs.
func (a *Allocator) Commit(g Growth, commit func() error) error {
	if a == nil || g.mem == 0 {
		return commit()
	}
	g.mem += commitBytes
	err := reserve.Write(a.dir, reserve.Essential, g.mem+g.values+allocationStep, func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		if err := errors.Join(a.mem.allocate(g.mem), a.values.allocate(g.values)); err != nil {
			return err
		}
		a.mem.begin(g.mem)
		a.values.begin(g.values)
		return nil
	})
	if err != nil {
		return err
	}
	defer func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.mem.pending -= g.mem
		a.values.pending -= g.values
	}()
	return commit()
}

// NeedsMarker reports, once for each new memtable, that the caller must write MarkerKey.
func (a *Allocator) NeedsMarker() bool {
	return a != nil && a.unmarked.Load() && a.unmarked.Swap(false)
}

// ValueLogEnd returns the number of the active value log file, and a bound of its length.
func (a *Allocator) ValueLogEnd() (file uint32, end int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.values.file == nil {
		return 0, 0
	}
	return a.values.number(), a.values.end
}

// number returns the number in the file's name, or 0 if there is no file.
func (l *activeLog) number() uint32 {
	if l.file == nil {
		return 0
	}
	return FileNumber(filepath.Base(l.file.Name()))
}

// endAfter returns the end once more bytes are pending.
func (l *activeLog) endAfter(bytes int64) int64 { return min(l.end, l.size/2+l.pending) + bytes }

func (l *activeLog) begin(bytes int64) { l.end, l.pending = l.endAfter(bytes), l.pending+bytes }

// allocate makes room for more bytes.
func (l *activeLog) allocate(bytes int64) error {
	need := l.endAfter(bytes) + logSlack
	if l.file == nil || need <= l.allocated {
		return nil
	}
	to := min((need+allocationStep-1)/allocationStep*allocationStep, max(need, l.size))
	if l.short {
		if err := l.file.Truncate(l.size); err != nil {
			return err
		}
		l.short = false
	}
	if err := reserve.Allocate(l.file, l.allocated, to-l.allocated); err != nil {
		return err
	}
	l.allocated = to
	return nil
}

// close frees what was allocated after Badger had cut the file to its length.
func (l *activeLog) close() error {
	f := l.file
	l.file = nil
	if f == nil {
		return nil
	}
	info, err := f.Stat()
	if err == nil && info.Size() < l.allocated && filepath.Ext(f.Name()) == valueSuffix {
		err = f.Truncate(info.Size())
	}
	return errors.Join(err, f.Close())
}

// mapFile is hook.Map for the directory.
func (a *Allocator) mapFile(path string, flag int, size int64, use func(*os.File) error) error {
	if info, err := os.Stat(path); flag&os.O_CREATE == 0 || err == nil && info.Size() > 0 {
		return mapPlainly(path, flag, size, func(f *os.File) error {
			if err == nil && info.Size() > 0 && reserve.Allocated(info) == 0 {
				// In a memory file system, even a read of the missing header needs a page.
				if err := reserve.Write(path, reserve.Essential, logSlack, func() error { return reserve.Allocate(f, 0, logHead) }); err != nil {
					return err
				}
			}
			return use(f)
		})
	}
	create := func(p reserve.Priority, bytes int64, allocate func(*os.File) error) error {
		return reserve.Write(path, p, bytes, func() error {
			err := mapPlainly(path, flag, size, func(f *os.File) error {
				if err := errors.Join(a.extendManifest(), allocate(f)); err != nil {
					return err
				}
				return use(f)
			})
			if err != nil {
				_ = os.Remove(path) // it may not exist
			}
			return err
		})
	}
	createLog := func(l *activeLog) error {
		err := create(reserve.Essential, allocationStep, func(*os.File) error { return a.switchLog(l, path, size) })
		if err == nil {
			a.shorten(l)
		}
		return err
	}
	whole := func(f *os.File) error { return reserve.Allocate(f, 0, size) }
	switch filepath.Ext(path) {
	case memSuffix:
		a.unmarked.Store(true)
		return createLog(&a.mem)
	case valueSuffix:
		return createLog(&a.values)
	case tableSuffix:
		priority := reserve.Tables
		if a.Urgent.Load() {
			priority = reserve.Essential
		}
		a.retryCreate(path, func() error { return create(priority, size, whole) })
		return nil
	}
	return create(reserve.Essential, size, whole)
}

// retryCreate retries the creation of an SSTable until it succeeds. Badger's compaction would ignore the error, and
// delete its input although part of its output is missing.
func (a *Allocator) retryCreate(path string, create func() error) {
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 10*time.Second) {
		err := create()
		if err == nil {
			return
		}
		a.log.Error("creating a table of the store failed, will retry", "file", path, "error", err)
		time.Sleep(pause)
	}
}

// switchLog makes a new file the active one, with room for the commits in progress.
func (a *Allocator) switchLog(l *activeLog, path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	next := activeLog{file: f, size: size, end: l.pending, pending: l.pending}
	if err := next.allocate(0); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := l.close(); err != nil {
		a.log.Warn("freeing the end of a log file failed", "error", err)
	}
	*l = next
	return nil
}

// shorten cuts a new, mapped log to its first step, so that a small database also looks small to
// programs that copy holes. allocate restores the size, long before Badger seals the file at half of it.
// Only Linux promises that a map follows its file's growth.
func (a *Allocator) shorten(l *activeLog) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if runtime.GOOS == "linux" && l.allocated == allocationStep && l.size >= 4*allocationStep {
		l.short = l.file.Truncate(allocationStep) == nil // A long file works as well.
	}
}

func (a *Allocator) extendManifest() error {
	f, err := os.OpenFile(filepath.Join(a.dir, manifestName), os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		err = reserve.Allocate(f, info.Size(), manifestAhead)
	}
	return errors.Join(err, f.Close())
}

package storage

import (
	"log/slog"
	"runtime"
	"time"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/base/cpusched"
	"skein/internal/base/memdisk"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
)

// Options configure a Store. The zero value of every field but Dir has a
// sensible meaning.
type Options struct {
	Dir    string       // created if missing; used by one Store at a time
	Logger *slog.Logger // default: discards
	// CacheBytes bounds the memory of decoded chunks, default 256 MiB.
	CacheBytes int64
	// History is how long the commit times of single rows are kept at least,
	// default 15 minutes.
	History time.Duration
	// DeletedHistory is how long deleted rows are kept at least, for running readers,
	// default one minute, at most History.
	DeletedHistory time.Duration
	// HistoryMinFree is the percentage of the volume that must stay free. Below it, history is discarded early: never
	// with 0, and always with 100.
	HistoryMinFree int
	// CompactAfter is how many adjacent small segments are merged, default 8.
	CompactAfter int
	// QuietAfter is how long a tablet must be without writes before it is compacted fully, default 30 seconds.
	QuietAfter time.Duration
	// ReserveBytes of the volume must stay free, default 128 MiB: the database
	// writes through memory maps, which a full volume turns into crashes.
	// Negative turns the check off.
	ReserveBytes int64
	// DefaultOf returns the value of a column in rows written before the column was added, as a constant vector of the
	// physical type, or nil for NULL. Without DefaultOf, compaction does not merge segments with such a column and
	// segments without it.
	DefaultOf func(table *catalog.Table, column int) (*columnar.Vector, error)
	// ComputedKeys returns the keys of a table's partial and expression indexes. Without it they get no pages.
	ComputedKeys func(table *catalog.Table) ([]ComputedKey, error)
	// Scheduler runs compaction and index builds at a lower priority than queries. The default is the process's
	// scheduler.
	Scheduler *cpusched.Scheduler
	// Version returns the version of the store's cluster, which decides the formats that the store writes by itself.
	// The default is the version of this build.
	Version func() compat.Cluster
	// Now is the wall clock, default time.Now. It serves History only.
	Now func() time.Time
	// Boot is ignored. It remains for programs that set it.
	Boot func() string
	// SyncLog must be set if an entry may be applied before it is durable in its Raft log, and must make all applied entries
	// durable. The store calls it before each checkpoint, and rolls back to that checkpoint after any crash. It
	// thus never has the effect of an entry that the log has lost. The log must be synced before Close.
	SyncLog func() error
	// LocalSessions promises that no session outlives the store's process, and that each tablet has one replica. Rows of
	// temporary tables may then stay in memory. See Tablet.ReserveResident.
	LocalSessions bool
	// Bucket has the cold rows, or is nil.
	Bucket Bucket
	// BucketCacheDir and BucketCacheBytes are the place and the size of the disk cache of cold rows. The place lies outside
	// Dir. Without either, there is no such cache.
	BucketCacheDir   string
	BucketCacheBytes int64
	// Fault is called at each fault injection point, for tests.
	Fault func(kv.FaultPoint)
	// Volume replaces the measurement of the volume's free and total bytes, for tests.
	Volume func() (free, total int64)
	// Memory takes the place of Dir in the simulation.
	Memory *memdisk.Disk

	tune func(badger.Options) badger.Options // for tests that need small files
	// compactionCores bounds the goroutines of background compaction. The default is half the cores, and at least 2.
	compactionCores int
	memberRows      int // replaces threshold.SortedMemberRows
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.CacheBytes == 0 {
		o.CacheBytes = 256 << 20
	}
	if o.ReserveBytes == 0 {
		o.ReserveBytes = 128 << 20
	}
	if o.History == 0 {
		o.History = 15 * time.Minute
	}
	if o.DeletedHistory == 0 {
		o.DeletedHistory = time.Minute
	}
	o.DeletedHistory = min(o.DeletedHistory, o.History)
	if o.CompactAfter < 2 {
		o.CompactAfter = 8
	}
	if o.compactionCores == 0 {
		o.compactionCores = max(runtime.GOMAXPROCS(0)/2, 2)
	}
	if o.QuietAfter <= 0 {
		o.QuietAfter = 30 * time.Second
	}
	if o.Version == nil {
		o.Version = func() compat.Cluster { return compat.Cluster{Active: compat.Version, Required: compat.Version} }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	return o
}

// database returns the options that concern the key-value store.
func (o *Options) database() kv.Options {
	return kv.Options{
		Dir: o.Dir, Logger: o.Logger, ReserveBytes: o.ReserveBytes, Fault: o.Fault, Tune: o.tune, Memory: o.Memory,
		Volume: o.Volume, SyncLog: o.SyncLog,
		KeepFilesSmall: func() bool { return encoding.FormatIn(o.Version()) == encoding.Unblocked },
	}
}

// fault calls the fault injection hook, if there is one.
func (o *Options) fault(p kv.FaultPoint) {
	if o.Fault != nil {
		o.Fault(p)
	}
}

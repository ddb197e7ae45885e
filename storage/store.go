package storage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/cpusched"
	"skein/internal/base/memdisk"
	"skein/storage/internal/cache"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/records"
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
	// HistoryMinFree is the percentage of the volume that must be free. Below it the
	// oldest history gives way. With 0 it never does, and with 100 always.
	HistoryMinFree int
	// CompactAfter is how many adjacent small segments are merged, default 8.
	CompactAfter int
	// QuietAfter is how long after the last write a tablet's segments are made as
	// large and as free of deleted rows as they can be, default 30 seconds.
	QuietAfter time.Duration
	// ReserveBytes of the volume must stay free, default 128 MiB: the database
	// writes through memory maps, which a full volume turns into crashes.
	// Negative turns the check off.
	ReserveBytes int64
	// DefaultOf returns, as a constant vector of the physical type, what a
	// column with a default reads as in rows that are older than the column; nil
	// is NULL. Without it compaction leaves segments with and without such a
	// column apart.
	DefaultOf func(table *catalog.Table, column int) (*columnar.Vector, error)
	// ComputedKeys returns the keys of a table's partial and expression indexes. Without it they get no pages.
	ComputedKeys func(table *catalog.Table) ([]ComputedKey, error)
	// Scheduler puts compaction and index builds behind queries; default that of the process.
	Scheduler *cpusched.Scheduler
	// Now is the wall clock, default time.Now. It serves History only.
	Now func() time.Time
	// Boot names the run of the machine, default what its kernel says. What was
	// written in another one, and not synced, is taken for lost.
	Boot func() string
	// Fault is called where a crash would be most inconvenient, for tests.
	Fault func(kv.FaultPoint)
	// Volume replaces the measurement of the volume's free and total bytes, for tests.
	Volume func() (free, total int64)
	// Memory takes the place of Dir in the simulation.
	Memory *memdisk.Disk

	tune func(badger.Options) badger.Options // for tests that need small files
}

// Store is the data of one worker: one Badger database, one cache, and the
// goroutines that compact tablets and reclaim space. It is safe for
// concurrent use.
type Store struct {
	retained  atomic.Uint64 // see RetainHistory
	retention atomic.Pointer[func(*catalog.Table) (Retention, bool)]
	pressure  pressure

	db    *kv.DB
	opts  Options
	log   *slog.Logger
	cache *cache.Cache

	mu      sync.Mutex
	tablets map[catalog.TabletID]*Tablet
	records map[uint64]*Records

	instances atomic.Uint64 // numbers tablet states for cache keys
	work      chan catalog.TabletID
	upkeep    *cpusched.Task // of compaction and index builds
	stop      chan struct{}
	done      sync.WaitGroup
}

// Open opens or creates the store in opts.Dir, after it has verified the files
// that Badger trusts. Commits are not synced: they outlive the process, but
// after a failure of the machine the store is as of the last Sync, and so are
// the applied indexes that it reports. A directory that is damaged is refused
// with error XX001, one that is in use with 55006.
func Open(opts Options) (*Store, error) {
	opts = opts.withDefaults()
	if opts.Dir == "" && opts.Memory == nil {
		return nil, errors.New("opening the store: no directory given")
	}
	db, err := kv.Open(opts.database(), opts.Boot())
	if err != nil {
		return nil, disk.WrapError(err, "opening the store in %s", opts.Dir)
	}
	s := &Store{
		db: db, opts: opts, log: opts.Logger,
		cache:   cache.New(opts.CacheBytes),
		tablets: make(map[catalog.TabletID]*Tablet),
		records: make(map[uint64]*Records),
		work:    make(chan catalog.TabletID, 256),
		upkeep:  opts.Scheduler.NewTask(cpusched.Priority{Background: true}),
		stop:    make(chan struct{}),
	}
	s.done.Go(s.maintain)
	s.done.Go(db.NewCollector(s.stop).Run)
	return s, nil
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
	if o.QuietAfter <= 0 {
		o.QuietAfter = 30 * time.Second
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Boot == nil {
		o.Boot = disk.BootID
	}
	return o
}

// database returns the options that concern the key-value store.
func (o *Options) database() kv.Options {
	return kv.Options{Dir: o.Dir, Logger: o.Logger, ReserveBytes: o.ReserveBytes, Fault: o.Fault, Tune: o.tune, Memory: o.Memory, Volume: o.Volume}
}

// fault tells a test that a place is reached.
func (o *Options) fault(p kv.FaultPoint) {
	if o.Fault != nil {
		o.Fault(p)
	}
}

// CheckSpace returns error 53100 when less than the reserve is free on the
// store's volume. Ask before accepting rows: Apply asks, too, but its error
// stops the replica.
func (s *Store) CheckSpace() error { return s.CheckSpaceFor(0) }

// CheckSpaceFor is CheckSpace for bytes more than the reserve.
func (s *Store) CheckSpaceFor(bytes int64) error {
	return s.db.CheckSpace(bytes)
}

// Sync makes everything applied so far durable. Once it has failed it always
// fails: the operating system may have dropped what it could not write.
func (s *Store) Sync() error { return s.db.Sync() }

// Close stops the background work, waits for it and closes the database.
// Snapshots must have been released; tablets and records are unusable after.
func (s *Store) Close() error {
	s.mu.Lock()
	if !s.db.BeginClose() {
		s.mu.Unlock()
		return nil
	}
	tablets := make([]*Tablet, 0, len(s.tablets))
	for _, t := range s.tablets {
		tablets = append(tablets, t)
	}
	s.mu.Unlock()
	close(s.stop)
	s.done.Wait()
	for _, t := range tablets {
		t.close()
	}
	return disk.WrapError(s.db.Close(), "closing the store in %s", s.opts.Dir)
}

// OpenTablet opens or creates this worker's replica of a tablet. Opening an
// open tablet returns it again, with the description given now.
func (s *Store) OpenTablet(table *catalog.Table, id catalog.TabletID) (*Tablet, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db.Closed() {
		return nil, kv.ErrClosed
	}
	if t := s.tablets[id]; t != nil && t.failure() == nil {
		return t, t.SetTable(table)
	}
	t, err := newTablet(s, table, id)
	if err != nil {
		return nil, fmt.Errorf("opening tablet %d of %s: %w", id, table.QualifiedName(), err)
	}
	s.tablets[id] = t
	s.kick(id)
	return t, nil
}

// DropTablet deletes a tablet's data. Snapshots still open fail from then on.
// Dropping a tablet that does not exist is fine.
func (s *Store) DropTablet(ctx context.Context, id catalog.TabletID) error {
	s.mu.Lock()
	if s.db.Closed() {
		s.mu.Unlock()
		return kv.ErrClosed
	}
	t := s.tablets[id]
	delete(s.tablets, id)
	s.mu.Unlock()
	if t != nil {
		t.close()
	}
	return s.db.DropSpace(ctx, kv.TabletSpace, uint64(id))
}

// Records returns the group with the given id, empty if it never existed. If it
// cannot be opened every method but Applied returns the reason.
func (s *Store) Records(id uint64) *Records {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.records[id]; r != nil && !s.db.Closed() {
		return r
	}
	r, ok := records.Open(s.db, id)
	if ok {
		s.records[id] = r
	}
	return r
}

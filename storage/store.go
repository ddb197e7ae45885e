package storage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/internal/base/cpusched"
	"skein/storage/internal/bucket"
	"skein/storage/internal/cache"
	"skein/storage/internal/compaction"
	"skein/storage/internal/disk"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/records"
	"skein/storage/internal/resident"
)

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

	resident *resident.Set

	bucket       *bucket.Client
	scarce       atomic.Bool // see scarcity
	spansChanged chan struct{}

	mu      sync.Mutex
	tablets map[catalog.TabletID]*Tablet
	records map[uint64]*Records

	number     uint64        // tells the stores of a process apart
	instances  atomic.Uint64 // numbers tablet states for cache keys
	turns      *compaction.Queue
	limits     *compaction.Limits
	admission  *compaction.Admission
	unwritten  atomic.Int64   // bytes of the merges that are encoded and not yet stored
	background *cpusched.Task // of compaction and index builds
	indexers   indexerQueue
	runIDs     runIDs
	stop       chan struct{}
	done       sync.WaitGroup
}

// Open verifies the files in opts.Dir, and opens or creates the store. Commits are not synced. A crash rolls the
// store and its applied indexes back to the last Sync, which the store also calls every few seconds. Open fails with XX001
// for a corrupt directory, which it leaves unchanged, and with 55006 for one that is in use.
func Open(opts Options) (*Store, error) {
	opts = opts.withDefaults()
	if opts.Dir == "" && opts.Memory == nil {
		return nil, errors.New("opening the store: no directory given")
	}
	db, err := kv.Open(opts.database())
	if err != nil {
		return nil, disk.WrapError(err, "opening the store in %s", opts.Dir)
	}
	s := &Store{
		db: db, opts: opts, log: opts.Logger, number: openedStores.Add(1),
		cache:      cache.New(opts.CacheBytes),
		tablets:    make(map[catalog.TabletID]*Tablet),
		records:    make(map[uint64]*Records),
		turns:      compaction.NewQueue(),
		limits:     compaction.NewLimits(opts.compactionCores, opts.compactionBytes()),
		background: opts.Scheduler.NewTask(cpusched.Priority{Background: true}),
		stop:       make(chan struct{}),
	}
	s.resident = resident.NewSet(s.cache, opts.residentBytes())
	s.bucket, s.spansChanged = s.newBucketClient(), make(chan struct{}, 1)
	s.admission = compaction.NewAdmission(opts.compactionCores, s.turns)
	s.startIndexers()
	s.done.Go(s.maintain)
	for range opts.compactionCores {
		s.done.Go(s.takeTurns)
	}
	s.done.Go(func() { db.RunCheckpoints(s.stop) })
	s.done.Go(db.NewCollector(s.stop).Run)
	return s, nil
}

// format returns the format of the segments that the store encodes. They reach other workers in Raft snapshots.
func (s *Store) format() encoding.Format { return encoding.FormatIn(s.opts.Version()) }

// sortedFormat is format for the members of sorted runs. A run proves that the cluster reads blocks, even if it came in a
// Raft snapshot before this worker has learned that.
func (s *Store) sortedFormat() encoding.Format { return s.format().WithBlocks() }

// Sync makes everything applied so far durable. After one failure it always fails, because the operating system may
// have dropped the unwritten pages.
func (s *Store) Sync() error { return s.db.Sync() }

// CollectGarbage frees the value log's unused space now. It waits for that, unless ctx ends.
func (s *Store) CollectGarbage(ctx context.Context) { s.db.Collect(ctx, s.stop) }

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
	s.bucket.Close()
	s.done.Wait()
	for _, t := range tablets {
		t.close()
	}
	return disk.WrapError(s.db.Close(), "closing the store in %s", s.opts.Dir)
}

// OpenTablet opens or creates this worker's replica of a tablet. If the replica is already open, OpenTablet calls
// SetTable and returns it.
func (s *Store) OpenTablet(table *catalog.Table, id catalog.TabletID) (*Tablet, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db.Closed() {
		return nil, kv.ErrClosed
	}
	if t := s.tablets[id]; t != nil && t.Err() == nil {
		return t, t.SetTable(table)
	}
	t, err := newTablet(s, table, id)
	if err != nil {
		return nil, fmt.Errorf("opening tablet %d of %s: %w", id, table.QualifiedName(), err)
	}
	s.tablets[id] = t
	s.scheduleCompaction(id)
	t.indexer.wake()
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
		s.bucket.Evict(t.Objects().Held)
	}
	s.resident.DropTablet(id)
	return s.db.DropSpace(ctx, kv.TabletSpace, uint64(id))
}

// Records returns the record group with an id, which is empty if it is new. If the group cannot be opened, every method
// but Applied returns that error.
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

// tablet returns an open tablet, or nil.
func (s *Store) tablet(id catalog.TabletID) *Tablet {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tablets[id]
}

// openTablets returns the open tablets, in any order.
func (s *Store) openTablets() []*Tablet {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.tablets))
}

// openedStores counts the stores that this process has opened.
var openedStores atomic.Uint64

package storage

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/internal/base/hll"
	"skein/storage/internal/cache"
	"skein/storage/internal/chunks"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/records"
	"skein/storage/internal/segment"
)

// CheckReport is what Check found in a store.
type CheckReport struct {
	Tablets  int    // with any data
	Groups   int    // record groups
	Segments int    // committed
	Rows     uint64 // committed and not deleted
	Bytes    uint64 // of committed segments
	Records  int    // keys that were read, segment parts included
	// Orphans are keys that nothing refers to: what was being written or
	// deleted when the node stopped. The next start removes them.
	Orphans int
	// Interrupted and GoesBack are both set if the store was not closed, so that its next start rolls back to the
	// checkpoint. The report describes the state after that.
	Interrupted, GoesBack bool
	// TabletApplied and GroupApplied are the applied indexes of the tablets and record groups at the next start. They are
	// nil if the store does not open.
	TabletApplied map[catalog.TabletID]uint64
	GroupApplied  map[uint64]uint64
	Unreadable    []catalog.TabletID // tablets without a readable applied index
	// Problems describes each corruption and where it was found.
	Problems []string
}

// Check verifies the store of a stopped or crashed node, without changing it. It checks Badger's files, every record,
// the order and completeness of the manifests, and the checksum of every chunk. Corruption is listed in the report. An
// error means that the store could not be read at all, and has code 55006 if a node is using it.
func Check(dir string) (*CheckReport, error) {
	report, err := inspect(dir, (*checker).verify)
	if err != nil {
		return nil, disk.WrapError(err, "checking the store in %s", dir)
	}
	return report, nil
}

// inspect opens a stopped node's store read-only, as its next start will find it, and calls
// run. It does not call run if the files are damaged, which the report then says.
func inspect(dir string, run func(*checker, []*kv.Space) error) (report *CheckReport, err error) {
	files, err := disk.List(dir)
	if err != nil {
		return nil, err
	}
	if files.Empty() {
		return nil, errors.New("there is none")
	}
	lock, err := disk.LockShared(dir)
	if err != nil {
		return nil, err
	}
	if lock != nil {
		defer func() { err = errors.Join(err, lock.Unlock()) }()
	}
	found, err := disk.Inspect(dir)
	if err != nil {
		return nil, err
	}
	c := &checker{report: &CheckReport{Interrupted: found.Interrupted(), GoesBack: found.Interrupted()}}
	for _, damage := range found.Damage {
		c.problem("%v", damage)
	}
	if len(c.report.Problems) > 0 {
		return c.report, nil // Badger cannot read it
	}
	twin, err := os.MkdirTemp("", "skein-check-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(twin)) }()
	if err := found.Mirror(twin); err != nil {
		return nil, err
	}
	if err := c.open(twin); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	return c.report, run(c, c.begin(found.Version()))
}

type checker struct {
	store  *Store
	txn    *badger.Txn
	report *CheckReport

	skipIndexes bool   // index pages count as orphans, because the tablet can build them again
	lastCommit  uint64 // of the tablets so far
}

// open opens a view of a store read-only.
func (c *checker) open(view string) error {
	opts := Options{Dir: view}.withDefaults()
	db, err := kv.OpenReadOnly(opts.database())
	if err == nil {
		c.store = &Store{db: db, opts: opts, log: opts.Logger, cache: cache.New(opts.CacheBytes)}
	}
	return err
}

// begin chooses the version to read, and returns its spaces.
func (c *checker) begin(version uint64) (spaces []*kv.Space) {
	c.txn = c.store.db.Badger().NewTransactionAt(version, false)
	c.report.TabletApplied, c.report.GroupApplied = map[catalog.TabletID]uint64{}, map[uint64]uint64{}
	spaces, c.report.Records, c.report.Orphans = c.store.db.ListSpaces(c.txn, c.problem)
	return spaces
}

func (c *checker) close() error {
	if c.txn != nil {
		c.txn.Discard()
	}
	return c.store.db.Close()
}

func (c *checker) problem(format string, args ...any) {
	c.report.Problems = append(c.report.Problems, fmt.Sprintf(format, args...))
}

// verify checks what the spaces hold.
func (c *checker) verify(spaces []*kv.Space) error {
	for _, sp := range spaces {
		c.space(sp)
	}
	return nil
}

// space checks a space. If it finds no problem, it returns a test for the keys that are not orphans.
func (c *checker) space(sp *kv.Space) (live func(key []byte) bool) {
	if sp.Kind() == kv.RecordSpace {
		c.report.Groups++
		if err := c.records(sp); err != nil {
			c.problem("record group %d: %v", sp.ID(), err)
		}
		return func([]byte) bool { return true }
	}
	c.report.Tablets++
	if !noteApplied(c.txn, sp, c.report.TabletApplied) {
		c.report.Unreadable = append(c.report.Unreadable, catalog.TabletID(sp.ID()))
	}
	st, err := readState(c.txn, sp)
	if err == nil {
		err = c.tablet(st)
	}
	if err == nil {
		// This pass also covers index pages and the parts of incomplete segments, and names the file of a damaged chunk.
		inUse := st.liveKeys()
		live = func(key []byte) bool {
			skipped := c.skipIndexes && rebuildable(key)
			return !skipped && (!slices.Contains(segmentKeys, key[0]) || inUse(key))
		}
		_ = st.local.loadRuns(c.txn) // The tablet builds damaged runs again, and a salvage copies none.
		err = sp.ScanWhere(c.txn, func(key []byte) bool {
			if live(key) {
				return true
			}
			if !st.local.holdsRun(key) {
				c.report.Orphans++
			}
			return false
		}, func(_, _ []byte) error { return nil })
	}
	if err != nil {
		c.problem("tablet %d: %v", sp.ID(), err)
	}
	return live
}

// read is the checker's ReadFunc.
func (c *checker) read(key []byte, read func([]byte) error) error {
	return kv.Read(c.txn, key, read)
}

func (c *checker) records(sp *kv.Space) error {
	applied, err := records.Inspect(c.txn, sp, func(key, _ []byte, err error) error {
		if err != nil {
			c.problem("record group %d, key %x: %v", sp.ID(), key, err)
		}
		return nil
	})
	c.report.GroupApplied[sp.ID()] = applied
	return err
}

func (c *checker) tablet(st *tabletState) error {
	id := catalog.TabletID(st.local.space.ID())
	if err := st.loadSegments(c.txn, id, nil, func(*segment.Meta) error { return nil }); err != nil {
		return err
	}
	c.lastCommit = max(c.lastCommit, st.replicated.counters.lastTS)
	if err := st.checkParts(c.txn, id); err != nil {
		return err
	}
	c.report.Rows += st.replicated.rows
	next := uint64(0)
	for i, seg := range st.local.manifest {
		c.report.Segments++
		c.report.Bytes += uint64(seg.Meta.LocalBytes())
		if err := seg.Validate(next, st.replicated.counters.nextRow); err != nil {
			c.problem("tablet %d, segment %d: %v", id, seg.ID, err)
		}
		if _, end := manifest.Group(st.local.manifest, i); i+1 == end {
			next = seg.LastRow() + 1
		}
		c.chunks(st, id, seg.ID, seg.Meta)
	}
	r := chunks.NewReader(chunkStore{c.store}, &catalog.Table{}, st.local.space, 0, c.read)
	for _, run := range manifest.Runs(st.local.manifest) {
		c.report.Bytes += uint64(run.MapBytes)
		quiet := chunks.NewReader(verifyingStore{chunkStore{c.store}}, &catalog.Table{}, st.local.space, 0, c.read)
		if err := quiet.VerifyIDMap(run.ID, run.MapParts()); err != nil {
			c.problem("tablet %d, sorted run %d: %v", id, run.ID, err)
		}
	}
	for _, h := range st.local.history.segments {
		c.report.Segments++
		c.report.Bytes += h.Bytes()
		err := r.Value(historyRowsKey(h.ID), func(value []byte) error {
			entry, err := manifest.DecodeWhole(h.Meta, value)
			if err != nil {
				return err
			}
			return entry.Validate(0, st.replicated.counters.nextRow)
		})
		if err != nil {
			c.problem("tablet %d, segment %d, the row history: %v", id, h.ID, err)
		}
		c.chunks(st, id, h.ID, h.Meta)
	}
	for _, tx := range st.replicated.txns {
		for _, s := range tx.segments {
			if s.complete() {
				c.chunks(st, id, s.id, s.meta)
			}
		}
	}
	return nil
}

// chunks verifies the checksum of each chunk of a segment, and decodes those that need no column types.
func (c *checker) chunks(st *tabletState, id catalog.TabletID, segmentID uint64, m *segment.Meta) {
	r := chunks.NewReader(chunkStore{c.store}, &catalog.Table{}, st.local.space, 0, c.read)
	check := func(ref segment.ChunkRef, what string, use func([]byte) error) {
		if err := r.WithChunk(segmentID, m, ref, use); err != nil {
			c.problem("tablet %d, segment %d, %s: %v", id, segmentID, what, err)
		}
	}
	for i := range m.Columns {
		if !m.Columns[i].Chunk.IsCold() {
			check(m.Columns[i].Chunk, fmt.Sprintf("column with id %d", m.Columns[i].ID), func([]byte) error { return nil })
		}
	}
	if m.Key != nil {
		check(m.Key.Chunk, "the key index", func(src []byte) error {
			_, err := segment.DecodeKeyIndex(m, src)
			return err
		})
	}
	for kind, ref := range m.SectionChunks {
		check(ref, fmt.Sprintf("a section of kind %d", kind), func([]byte) error { return nil })
	}
	if m.Sketches.Size > 0 {
		check(m.Sketches, "the sketches", func(src []byte) error {
			return segment.ReadSketches(src, m, func(int, *hll.Sketch, []segment.FrequentValue) {})
		})
	}
}

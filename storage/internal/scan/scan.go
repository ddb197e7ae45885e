package scan

import (
	"context"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/keyrange"
	"skein/internal/base/ngram"
	"skein/internal/base/usage"
	"skein/internal/types/docpath"
	"skein/storage/internal/cache"
	"skein/storage/internal/chunks"
	"skein/storage/internal/encoding"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// ScanOptions say what to read of a snapshot.
type ScanOptions struct {
	// Table is the version of the table that ordinals refer to, nil for the
	// tablet's current one.
	Table *catalog.Table
	// Columns are ordinals in the table, in the order of the batches' columns.
	// None is fine: batches then only have a length.
	Columns []int
	// Paths are further columns. Path i has the ordinal len(Table.Columns)+i in Columns and in Predicates.
	Paths []docpath.Path
	// Predicates are joined by AND and used to skip rows only.
	Predicates []segment.Predicate
	// Computed are used to skip rows too.
	Computed []hashindex.ComputedLookup
	// Texts, if not nil, is used to skip blocks. Its filters are the ids of computed keys with Ngrams.
	Texts *ngram.Query
	// Sought, if not nil, is used to skip rows too.
	Sought *hashindex.SoughtValues
	// Keys, if not nil, leaves out exactly the rows that it does not select. A scan of changes ignores it.
	Keys *keyrange.Filter
	// Parallelism is how many scanners to return at most; at least one is.
	Parallelism int
	// Once says that the rows are unlikely to be read again soon. A large scan then adds no column to the cache.
	Once bool
	// RowIDs appends a BIGINT column with the rows' ids. They do not ascend within a sorted run.
	RowIDs bool
	// Rows, if not nil, has the ascending ids of the wanted rows. Like Predicates, it serves only to skip others.
	Rows []uint64
	// FirstRow leaves out the rows with smaller ids.
	FirstRow uint64
	// EndRow, unless it is 0, leaves out the rows with this or a greater id.
	EndRow uint64
	// DefaultOf returns, as a constant vector of the physical type, the value
	// of a column (its ordinal in the table) in rows that were written before
	// the column was added. Nil, or a nil answer, is NULL.
	DefaultOf func(column int) *columnar.Vector
	// Meter, if not nil, counts the bytes that are scanned, and those that are fetched from the bucket.
	Meter *usage.Meter
}

// scan is the planned rows of one snapshot.
type scan struct {
	reader   *chunks.Reader // see count
	counting chunks.Reader
	tally    chunks.Tally
	ts       uint64
	after    uint64 // if not 0, the scan returns the changes after this timestamp
	columns  []int
	filters  []segment.Filter
	rowIDs   bool
	once     bool // see ScanOptions.Once
	snap     Snapshot
	db       *kv.DB
	units    []*scanUnit
	cache    *cache.Cache
	ids      idRange // see ScanOptions.FirstRow and EndRow
	keys     *keyrange.Filter
	searches sync.Map // see keyHint.resolve
}

// count gives the scan a copy of a reader that counts in its tally.
func (s *scan) count(r *chunks.Reader, meter *usage.Meter) {
	s.tally.Bucket.Meter = meter
	s.counting = r.Counting(&s.tally)
	s.reader = &s.counting
}

func (u *scanUnit) skips(block int) bool { return u.skip != nil && u.skip[block] }

// blocks is how many blocks of the unit are read.
func (u *scanUnit) blocks() int {
	n := 0
	for b := u.from / segment.BlockRows; b < int(u.end); b++ {
		if !u.skips(b) {
			n++
		}
	}
	return n
}

// scanUnit is the rows to read from one segment. Scanners claim one block at a time, so an idle scanner can steal
// blocks from a unit that another has started.
type scanUnit struct {
	scan     *scan
	segment  *manifest.Entry
	run      *runUnits // nil unless the segment is a member
	from, to int       // rows
	skip     []bool
	found    []int              // if not nil, an index has ruled out all other rows
	next     atomic.Int64       // first unclaimed block
	end      int64              // block after the last
	row      []*columnar.Vector // the columns of the only row, if it was read already
	standIn  *columnar.Vector   // a constant that replaces the only column; see OnlyTests
	inserted idRange            // bounds the inserts that a scan of changes wants of a member
	deletes  bool               // a scan of changes wants its deletes, and not its inserts
	whole    bool               // it has all rows of the segment that may satisfy the filters
	counted  bool               // Take has counted its rows as scanned
	// sparse units never load whole columns.
	sparse   bool
	given    atomic.Bool  // to another replica
	skipped  atomic.Int64 // blocks that were left out after planning
	order    []int32      // the blocks in reading order, if the scan has one
	users    int          // scanners that keep the order and are at the unit
	ordering sync.Once
	sources  atomic.Pointer[[]chunks.Source] // by column; set by the first scanner that reads the unit

	// These belong to the queue's readAhead, whose mutex guards the last two.
	entered, neededAll atomic.Bool
	position           int // in reading order
	fetched            uint8
}

// A unit that needs fewer than 1/sparseShare of its segment's rows is sparse.
const sparseShare = 4

func newScanUnit(seg *manifest.Entry, from, to int, skip []bool) *scanUnit {
	u := &scanUnit{segment: seg, from: from, to: to, skip: skip, end: int64((to + segment.BlockRows - 1) / segment.BlockRows)}
	u.next.Store(int64(from / segment.BlockRows))
	u.sparse = u.wanted()*sparseShare < seg.Meta.Rows
	return u
}

// wanted returns the number of rows in the unit.
func (u *scanUnit) wanted() int {
	n := u.to - u.from
	for b, skip := range u.skip {
		if skip {
			n -= max(0, min(u.to, (b+1)*segment.BlockRows)-max(u.from, b*segment.BlockRows))
		}
	}
	return n
}

// Snapshot is the pinned rows that a scan reads.
type Snapshot interface {
	// Tablet is the tablet that has the rows.
	Tablet() catalog.TabletID
	// Instance numbers the store within the process, and the tablet's state within the store. No two segments have the
	// same id in one instance.
	Instance() (store, instance uint64)
	// Timestamp is the time at which rows must be visible.
	Timestamp() uint64
	// Segments lists the segments with a visible row.
	Segments() []*manifest.Entry
	// Manifest returns all segments, the tree of their key ranges, and their number of rows.
	Manifest() ([]*manifest.Entry, *manifest.KeyTree, uint64)
	// Runs returns the runs of the keys of those segments.
	Runs() hashrun.Directory
	// Past lists the history segments that may have a visible row. Manifest lacks them.
	Past() []*manifest.Entry
	// Hold counts decoded bytes that the cache does not keep. A negative number releases them.
	Hold(bytes int64)
}

// Open plans a scan and returns its scanners. The caller has checked the columns, and has
// given the reader the table and the defaults of opts.
func Open(s Snapshot, r *chunks.Reader, db *kv.DB, decoded *cache.Cache, opts ScanOptions) ([]*Scanner, error) {
	filters, err := segment.CompilePredicates(r.Table(), opts.Predicates)
	if err != nil {
		return nil, err
	}
	sc := &scan{
		db: db, ts: s.Timestamp(), columns: opts.Columns, rowIDs: opts.RowIDs, once: opts.Once,
		filters: filters, snap: s, cache: decoded, ids: opts.idRange(), keys: opts.Keys,
	}
	sc.count(r, opts.Meter)
	database := db.NewReader()
	defer database.Close()
	planning := sc.reader.Through(database.Read)
	sc.units, err = plan(s, planning, filters, &opts)
	if err != nil {
		return nil, err
	}
	if err := sc.trim(planning); err != nil {
		return nil, err
	}
	if err := sc.skipOtherKeys(); err != nil {
		return nil, err
	}
	sc.groupRuns()
	if len(sc.units) == 1 && sc.units[0].to-sc.units[0].from == 1 && sc.units[0].sparse {
		// The lookup has already fetched most of the data that this row needs.
		u := sc.units[0]
		planning.PrefetchRows(u.segment.ID, u.segment.Meta, sc.columns, chunks.Rows{From: u.from, To: u.to})
		u.row, err = sc.rowsOf(planning, u, u.from, u.to)
		if err != nil {
			return nil, err
		}
	}
	return newScanners([]*scan{sc}, opts.Parallelism), nil
}

// Scanner returns part of a scan's rows.
type Scanner struct {
	queue  *queue
	scan   *scan // of the last unit, or else the first scan
	unit   *scanUnit
	meta   unitMeta
	rows   manifest.Selector
	tests  []blockTest
	tested []int // the ordinals of their columns

	keyHints []keyHint

	inOrder *orderedReader // set by KeepOrder

	reuse, late bool            // see ReuseMemory and ReadLate
	cursors     []chunks.Cursor // by column
	unfilled    bool            // the current batch has the vectors of the cursors
	vectors     []*columnar.Vector
	failed      error // of a Read

	visible  encoding.Subset // of the current block
	ids      idColumn
	matches  []int32 // see matchKeys
	compared []int64 // the ids of a block; see visibleInRange and eachChange
	inRange  []uint64
}

// Next returns the next batch of at most columnar.BatchRows rows, nil at the
// end. The vectors are immutable and the batch may be kept, unless ReuseMemory was
// called. Sel is set only where some rows are too new or deleted.
func (s *Scanner) Next(ctx context.Context) (*columnar.Batch, error) {
	if s.failed != nil {
		return nil, s.failed
	}
	if s.inOrder != nil {
		return s.inOrder.next(ctx)
	}
	for {
		from, to, err := s.nextBlock(ctx)
		if err != nil || s.unit == nil {
			return nil, err
		}
		if batch, err := s.batch(s.unit, from, to); batch != nil || err != nil {
			return batch, err
		}
	}
}

// nextBlock claims a block and returns its rows in s.unit, which is nil at the end.
func (s *Scanner) nextBlock(ctx context.Context) (from, to int, _ error) {
	for {
		if err := ctx.Err(); err != nil {
			return 0, 0, context.Cause(ctx)
		}
		if s.unit == nil {
			s.unit = s.queue.take()
			if s.unit == nil {
				s.dropBuffers()
				return 0, 0, nil
			}
			s.scan = s.unit.scan
		}
		position := s.unit.next.Add(1) - 1
		if position >= s.unit.end {
			s.unit.release() // a scan holds no more than it is reading
			s.unit = nil
			continue
		}
		if err := s.loadMeta(); err != nil {
			return 0, 0, err
		}
		block := s.queue.blockAt(s.meta, int(position))
		if s.unit.skips(block) {
			continue
		}
		if s.unwanted(block) {
			s.unit.skipped.Add(1)
			continue
		}
		return max(block*segment.BlockRows, s.unit.from), min((block+1)*segment.BlockRows, s.unit.to), nil
	}
}

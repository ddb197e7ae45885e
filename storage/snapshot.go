package storage

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/storage/internal/cache"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/scan"
)

// Snapshot is the rows of a tablet that were committed at or before one
// timestamp. It pins their data until it is released. Safe for concurrent use.
type Snapshot struct {
	tablet  *Tablet
	ts      uint64
	view    *view
	past    []*manifest.Entry // the history segments that it needs
	list    sync.Once
	listed  []*manifest.Entry // see segments
	release sync.Once
	held    atomic.Int64 // bytes of decoded chunks that scans hold and the cache does not keep
}

// Snapshot pins the state at a timestamp. It returns an *InDoubtError when
// prepared transactions could yet commit at or below it, a *SealedError when
// other tablets hold what may have been committed by then, and error 40001, which
// wraps a *TooOldError, when the history of that time is gone.
func (t *Tablet) Snapshot(ts uint64) (*Snapshot, error) {
	if err := t.failure(); err != nil {
		return nil, err
	}
	v := t.pinView()
	s := &Snapshot{tablet: t, ts: ts, view: v}
	err := v.readable(t.id, ts)
	if err == nil {
		err = s.loadPast(ts)
	}
	if err != nil {
		s.Release()
		return nil, err
	}
	return s, nil
}

// segments lists those with at least one visible row. It is made
// when it is first needed: a look-up by key does without.
func (s *Snapshot) segments() []*manifest.Entry {
	s.list.Do(func() {
		for _, list := range [...][]*manifest.Entry{s.past, s.view.manifest} {
			for _, seg := range list {
				if seg.MinTS <= s.ts && !seg.AllDeleted(s.ts) {
					s.listed = append(s.listed, seg)
				}
			}
		}
	})
	return s.listed
}

func (v *view) readable(id catalog.TabletID, ts uint64) error {
	var doubt []InDoubt
	for _, p := range v.prepared {
		if ts > p.Floor {
			doubt = append(doubt, p)
		}
	}
	if len(doubt) > 0 {
		return &InDoubtError{Tablet: id, Txns: doubt}
	}
	if v.seal.sealed != 0 && ts > v.seal.sealed {
		return &SealedError{Tablet: id, Sealed: v.seal.sealed}
	}
	if ts < v.horizon {
		return tooOld(id, ts, v.horizon)
	}
	return nil
}

// Release lets go of the data; scanners of the snapshot must be done. Repeating
// it is fine.
func (s *Snapshot) Release() {
	s.release.Do(func() {
		t := s.tablet
		s.hold(-s.held.Load()) // of scans that were not read to their end
		t.unpin(s.view)
	})
}

// hold counts what scans hold against the cache's budget.
func (s *Snapshot) hold(n int64) {
	if n != 0 {
		s.held.Add(n)
		s.tablet.store.cache.Charge(n)
	}
}

// Timestamp is what the snapshot was taken at.
func (s *Snapshot) Timestamp() uint64 { return s.ts }

// LastCommit is the greatest timestamp of a commit that the tablet had applied.
func (s *Snapshot) LastCommit() uint64 { return s.view.lastTS }

// Err says why the tablet has stopped and the snapshot's data may be gone, nil
// while it has not.
func (s *Snapshot) Err() error { return s.tablet.failure() }

// Applied is the log index that the snapshot reflects.
func (s *Snapshot) Applied() uint64 { return s.view.applied }

// Rows is how many rows the snapshot holds.
func (s *Snapshot) Rows() uint64 {
	var n uint64
	for _, seg := range s.segments() {
		n += uint64(seg.VisibleRows(s.ts))
	}
	return n
}

// Scan opens scanners that together return every row of the snapshot that the
// predicates may be true of, each row once, in no particular order. The
// scanners may be used by one goroutine each, need no closing, and must not be
// used after the snapshot is released.
func (s *Snapshot) Scan(opts ScanOptions) ([]*Scanner, error) {
	r, err := s.readerFor(&opts)
	if err != nil {
		return nil, err
	}
	return scan.Open(scanSource{s}, r, s.tablet.store.db, s.tablet.store.cache, opts)
}

// JoinScans returns scanners that share the rows of several scans. See [scan.Join].
func JoinScans(scanners []*Scanner, parallelism int) []*Scanner {
	return scan.Join(scanners, parallelism)
}

// JoinChangeScans is JoinScans for scans of changes.
func JoinChangeScans(scanners []ChangeScanner, parallelism int) []ChangeScanner {
	return scan.JoinChanges(scanners, parallelism)
}

// ChangeScanner returns part of the rows of ScanChanges.
type ChangeScanner = scan.ChangeScanner

// ScanChanges is Scan for the rows that were inserted or deleted after a timestamp, up to the
// snapshot's. Both timestamps must end a microsecond. Only the Table, Columns, Predicates,
// Parallelism and DefaultOf of opts count. The error wraps a *TooOldError if that history is gone.
func (s *Snapshot) ScanChanges(after uint64, opts ScanOptions) ([]ChangeScanner, error) {
	if after < s.view.horizon {
		return nil, tooOld(s.tablet.id, after, s.view.horizon)
	}
	r, err := s.readerFor(&opts)
	if err != nil {
		return nil, err
	}
	past, err := s.readPast(after, s.ts)
	if err != nil {
		return nil, err
	}
	return scan.OpenChanges(changeSource{scanSource{s}, slices.Concat(past, s.view.manifest)}, after, r, s.tablet.store.db, s.tablet.store.cache, opts)
}

// changeSource also lists the segments that have no visible row any more.
type changeSource struct {
	scanSource
	all []*manifest.Entry
}

func (s changeSource) Segments() []*manifest.Entry { return s.all }

// readerFor checks the columns of a scan, and returns their reader.
func (s *Snapshot) readerFor(opts *ScanOptions) (*chunks.Reader, error) {
	table := opts.Table
	if table == nil {
		table = s.tablet.Table()
	}
	for _, c := range opts.Columns {
		if c < 0 || c >= len(table.Columns) {
			return nil, fmt.Errorf("scanning tablet %d: column %d of %d", s.tablet.id, c, len(table.Columns))
		}
	}
	return s.tablet.store.reader(table, s.view).WithDefaults(opts.DefaultOf), nil
}

// scanSource is a Snapshot as package scan sees it.
type scanSource struct{ *Snapshot }

func (s scanSource) Segments() []*manifest.Entry { return s.segments() }
func (s scanSource) Tablet() catalog.TabletID    { return s.tablet.id }
func (s scanSource) Past() []*manifest.Entry     { return s.past }
func (s scanSource) Hold(bytes int64)            { s.hold(bytes) }

func (s scanSource) Manifest() ([]*manifest.Entry, *manifest.KeyTree, uint64) {
	return s.view.manifest, s.view.keys, s.view.rows
}

// reader returns a reader of a view's segments. Column ordinals refer to table.
func (s *Store) reader(table *catalog.Table, v *view) *chunks.Reader {
	return chunks.NewReader(chunkStore{s}, table, v.space, v.instance, s.db.Read)
}

// chunkStore is a Store as package chunks sees it.
type chunkStore struct{ *Store }

func (s chunkStore) Cache() *cache.Cache                { return s.cache }
func (s chunkStore) HasTablet(id catalog.TabletID) bool { return s.tablet(id) != nil }

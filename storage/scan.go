package storage

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/storage/internal/cache"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/manifest"
	"skein/storage/internal/scan"
)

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

// WholeSegment is a segment that can be taken out of a scan. See [scan.WholeSegment].
type WholeSegment = scan.WholeSegment

// OrderKey is a key of Scanner.ReadBestFirst.
type OrderKey = scan.OrderKey

// The columns of an OrderKey that are not stored.
const (
	ByTablet = scan.ByTablet
	ByRowID  = scan.ByRowID
)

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
	past, err := s.readHistory(after, s.ts)
	if err != nil {
		return nil, err
	}
	return scan.OpenChanges(changeSource{scanSource{s}, slices.Concat(past, s.view.manifest, s.assumed)}, after, r, s.tablet.store.db, s.tablet.store.cache, opts)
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
	r, err := s.tablet.store.reader(table, s.view).WithDefaults(opts.DefaultOf).WithPaths(opts.Paths)
	if err != nil {
		return nil, err
	}
	table = r.Table()
	for _, c := range opts.Columns {
		if c < 0 || c >= len(table.Columns) {
			return nil, fmt.Errorf("scanning tablet %d: column %d of %d", s.tablet.id, c, len(table.Columns))
		}
	}
	return r, nil
}

// scanSource is a Snapshot as package scan sees it.
type scanSource struct{ *Snapshot }

func (s scanSource) Segments() []*manifest.Entry { return s.segments() }

func (s scanSource) Tablet() catalog.TabletID { return s.tablet.id }

func (s scanSource) Instance() (store, instance uint64) {
	return s.tablet.store.number, s.view.instance
}

func (s scanSource) Past() []*manifest.Entry { return s.history }

func (s scanSource) Runs() hashrun.Directory { return s.view.runs }

func (s scanSource) Hold(bytes int64) { s.hold(bytes) }

func (s scanSource) Manifest() ([]*manifest.Entry, *manifest.KeyTree, uint64) {
	return s.view.manifest, s.view.keys, s.view.rows
}

// reader returns a reader of a view's segments. Column ordinals refer to table.
func (s *Store) reader(table *catalog.Table, v *view) *chunks.Reader {
	return chunks.NewReader(chunkStore{s}, table, v.space, v.instance, s.db.Read).WithBucket(s.bucket)
}

// chunkStore is a Store as package chunks sees it.
type chunkStore struct{ *Store }

func (s chunkStore) Cache() *cache.Cache { return s.cache }

func (s chunkStore) HasTablet(id catalog.TabletID) bool { return s.tablet(id) != nil }

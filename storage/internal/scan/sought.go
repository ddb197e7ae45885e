package scan

import (
	"slices"
	"sort"
	"sync"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/keyrange"
	"skein/internal/base/threshold"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// This file lets a scan find many values of a unique key in its runs.

// maxListedKeys bounds the combinations of a filter's values that are looked up in runs.
const maxListedKeys = 1 << 16

// worthSearching reports whether so many keys are found faster in runs than by a scan of a snapshot.
func worthSearching(s Snapshot, keys int) bool {
	_, _, rows := s.Manifest()
	return uint64(keys*threshold.RowsPerRunProbe.Int()) < rows
}

// keysWithRuns returns the keys of plain columns that have runs.
func keysWithRuns(s Snapshot, r *chunks.Reader) []hashindex.Key {
	if len(s.Runs()) == 0 {
		return nil
	}
	return slices.DeleteFunc(hashindex.UniqueKeys(r.Table(), nil), func(k hashindex.Key) bool { return s.Runs()[k.ID] == nil })
}

// chooseIndex returns the values that a scan looks up in an index.
func chooseIndex(s Snapshot, r *chunks.Reader, filters []segment.Filter, opts *ScanOptions) (hashindex.Lookup, error) {
	if v := opts.Sought; v != nil && worthSearching(s, len(v.Hashes)) {
		return v.Lookup(r.Table()), nil
	}
	for _, key := range keysWithRuns(s, r) {
		if probes := segment.ProbesUpTo(maxListedKeys, key.Columns, filters); probes != nil && worthSearching(s, len(probes)) {
			return hashindex.ByProbes(key, probes), nil
		}
	}
	return hashindex.Choose(r.Table(), filters, opts.Computed)
}

// SkipUnlessKeyAmong lets the scanner skip a row unless some of its columns equal those of a row that keys returns.
// The batches have the types of those columns. They are nil while any row is wanted, and do not change afterwards.
// keys is called only if the columns include a key that has runs.
func (s *Scanner) SkipUnlessKeyAmong(columns []int, keys func() []*columnar.Batch) {
	hint := keyHint{keys: keys}
	for _, c := range columns {
		hint.ordinals = append(hint.ordinals, s.scan.columns[c])
	}
	s.keyHints = append(s.keyHints, hint)
}

// keyHint is one call of SkipUnlessKeyAmong, as it applies to the scan that its scanner is reading.
type keyHint struct {
	ordinals []int
	keys     func() []*columnar.Batch

	scan   *scan
	usable []hashindex.Key
	lookup *hashindex.Lookup // nil until the keys are known
}

// resolve sets h.lookup for a scan, if it can. The scanners of a scan share one search.
func (h *keyHint) resolve(sc *scan) (err error) {
	if h.scan != sc {
		h.scan, h.lookup = sc, nil
		h.usable = slices.DeleteFunc(keysWithRuns(sc.snap, sc.reader), func(k hashindex.Key) bool {
			return slices.ContainsFunc(k.Columns, func(c int) bool { return !slices.Contains(h.ordinals, c) })
		})
	}
	if h.lookup != nil || len(h.usable) == 0 {
		return nil
	}
	batches, key := h.keys(), h.usable[0]
	if len(batches) == 0 {
		return nil
	}
	search, _ := sc.searches.LoadOrStore(batches[0], sync.OnceValues(func() (*hashindex.Lookup, error) {
		return sc.search(key, h.ordinals, batches)
	}))
	h.lookup, err = search.(func() (*hashindex.Lookup, error))()
	return err
}

// search looks up the keys in batches, whose columns are those with certain ordinals.
func (s *scan) search(key hashindex.Key, ordinals []int, batches []*columnar.Batch) (*hashindex.Lookup, error) {
	n := 0
	for _, b := range batches {
		n += b.Len
	}
	// Most keys of a join exist, and a hit costs more than a miss. The join's own filter is fastest on an integer.
	weight := 4
	if len(key.Columns) == 1 && keyrange.Supports(s.reader.Table().Columns[key.Columns[0]].Type) {
		weight = 64
	}
	if !worthSearching(s.snap, weight*n) {
		return &hashindex.Lookup{}, nil
	}
	hashes, columns := make([]uint64, 0, n), make([]*columnar.Vector, len(key.Columns))
	for _, b := range batches {
		for i, c := range key.Columns {
			columns[i] = b.Cols[slices.Index(ordinals, c)]
		}
		hashOf := hashindex.HashColumns(columns, b.Len)
		for row := range b.Len {
			if hash, ok := hashOf(row); ok {
				hashes = append(hashes, hash)
			}
		}
	}
	lookup := hashindex.ByHashes(key, hashes)
	segments, _, _ := s.snap.Manifest()
	return &lookup, lookup.Search(s.reader, s.snap.Runs(), segments)
}

// soughtRows returns the rows of a unit's segment that an index has found, ascending.
func (s *Scanner) soughtRows(u *scanUnit) (rows []int, known bool, _ error) {
	for i := range s.keyHints {
		if err := s.keyHints[i].resolve(u.scan); err != nil {
			return nil, false, err
		}
		if rows, known := s.keyHints[i].lookup.Hits(u.segment); known {
			return rows, true, nil
		}
	}
	return u.found, u.found != nil, nil
}

// matchSought is matchKeys for the rows that an index has found.
func (s *Scanner) matchSought(u *scanUnit, from, to int) (matches []int32, all bool, _ error) {
	rows, known, err := s.soughtRows(u)
	if !known {
		return nil, true, err
	}
	s.matches = s.matches[:0]
	for _, row := range rows[sort.SearchInts(rows, from):sort.SearchInts(rows, to)] {
		s.matches = append(s.matches, int32(row-from))
	}
	if len(s.matches) == 0 {
		u.skipped.Add(1)
	}
	return s.matches, false, nil
}

// pickedRows is how many scattered rows are read one by one in the time of their block.
const pickedRows = 8

// pick returns a dense batch of a few rows of a block, which it reads in place.
func (s *Scanner) pick(u *scanUnit, w blockRows) (*columnar.Batch, error) {
	rows := make([]int, 0, w.n)
	for _, match := range s.matches {
		if at := int(match - s.matches[0]); w.bitmap == nil || manifest.Rows(w.bitmap).Has(at) {
			rows = append(rows, w.from+at)
		}
	}
	database := u.scan.db.NewReader()
	defer database.Close()
	r, b := u.scan.reader.Through(database.Read), &columnar.Batch{Len: len(rows)}
	for _, c := range u.scan.columns {
		v, err := pickValues(r, u.segment, c, rows)
		if err != nil {
			return nil, err
		}
		b.Cols = append(b.Cols, v)
	}
	s.unfilled = false
	if u.scan.rowIDs {
		ids, err := u.segment.ReadIDsAt(r, rows)
		if err != nil {
			return nil, err
		}
		b.Cols = append(b.Cols, &columnar.Vector{Type: catalog.BigInt, Len: b.Len, Data: columnar.Bytes(ids)})
	}
	return b, nil
}

func pickValues(r *chunks.Reader, seg *manifest.Entry, column int, rows []int) (*columnar.Vector, error) {
	if len(rows) == 1 {
		return r.ColumnRange(seg.ID, seg.Meta, column, rows[0], rows[0]+1)
	}
	values, err := columnar.NewBuilder(catalog.PhysicalType(r.Table().Columns[column].Type))
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		v, err := r.ColumnRange(seg.ID, seg.Meta, column, row, row+1)
		if err == nil {
			err = values.AppendRange(v, 0, 1)
		}
		if err != nil {
			return nil, err
		}
	}
	return values.Finish(), nil
}

package chunks

import (
	"bytes"
	"slices"
	"sort"

	"skein/columnar"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
)

// KeyMatch is the rows of a segment that have the key of a probe, ascending.
type KeyMatch struct {
	Probe int
	Rows  []int
}

const (
	// probesPerRow is from how many probes per row it is faster to search the probes for the rows.
	probesPerRow = 16
	// rowsPerComparison is how many keys are decoded in the time in which one is read in place.
	rowsPerComparison = 4
)

// RowsOfKeys looks distinct, ascending primary keys up in a segment's own index. The keys that pass its Bloom filter decide
// whether the segment's keys are decoded, so a few false positives are searched in place.
func (r *Reader) RowsOfKeys(id uint64, meta *segment.Meta, probes []segment.KeyProbe) (matches []KeyMatch, _ error) {
	if len(probes) == 1 {
		rows, err := r.KeyRows(id, meta, &probes[0])
		if len(rows) == 0 {
			return nil, err
		}
		return []KeyMatch{{Rows: rows}}, err
	}
	if meta.Rows*probesPerRow < len(probes) || meta.Rows == 1 {
		return r.probesOfRows(id, meta, probes)
	}
	passed, err := r.passing(id, meta, probes)
	if len(passed) == 0 || err != nil {
		return nil, err
	}
	if _, cached := r.store.Cache().Peek(r.cacheKey(id, cache.SortedKeys)); cached || len(passed)*r.rowsPerSearch(meta) > meta.Rows {
		return r.rowsOfSortedKeys(id, meta, probes, passed)
	}
	k, l := meta.Key, r.newKeyLookup(id, meta)
	err = r.withBytes(id, meta, k.Chunk, &k.Verified, func(index *encoding.Buffer) error {
		_, at, err := segment.BloomMayContain(index, 0)
		l.index = index
		if err == nil && !k.Sorted {
			err = l.perm.Reset(index, at, meta.Rows)
		}
		if err != nil {
			return err
		}
		return l.open(0, func() error {
			for _, i := range passed {
				if rows, err := l.find(probes[i].Key); err != nil {
					return err
				} else if len(rows) > 0 {
					matches = append(matches, KeyMatch{i, rows})
				}
			}
			return nil
		})
	})
	return matches, r.named(id, "the key index", err)
}

// rowsPerSearch returns how many keys of a segment are decoded in the time of one search in place. Unless the rows are
// in key order, each step of that search reads another block. It may have to decompress a block of text.
func (r *Reader) rowsPerSearch(meta *segment.Meta) int {
	switch {
	case meta.Key.Sorted:
		return 64
	case slices.ContainsFunc(r.table.PrimaryKey, func(c int) bool { return columnar.Width(r.table.Columns[c].Type) == 0 }):
		return 2048
	}
	return 256
}

func (r *Reader) newKeyLookup(id uint64, meta *segment.Meta) *keyLookup {
	return &keyLookup{r: r, seg: id, meta: meta, columns: make([]keyColumn, len(r.table.PrimaryKey))}
}

// passing lists the probes that pass a segment's Bloom filter.
func (r *Reader) passing(id uint64, meta *segment.Meta, probes []segment.KeyProbe) (passed []int, _ error) {
	k := meta.Key
	if !slices.ContainsFunc(probes, func(p segment.KeyProbe) bool { return !k.Lacks(p.Hash) }) {
		return nil, nil
	}
	err := r.withBytes(id, meta, k.Chunk, &k.Verified, func(index *encoding.Buffer) (err error) {
		passed, err = k.Passing(index, probes)
		return err
	})
	return passed, r.named(id, "the key index", err)
}

// rowsOfSortedKeys searches the decoded keys for some of the probes.
func (r *Reader) rowsOfSortedKeys(id uint64, meta *segment.Meta, probes []segment.KeyProbe, passed []int) ([]KeyMatch, error) {
	sorted, err := r.SortedKeys(id, meta)
	if err != nil {
		return nil, err
	}
	matches, rows, at := make([]KeyMatch, 0, len(passed)), make([]int, 0, len(passed)), 0
	for _, i := range passed {
		start := len(rows)
		if rows, at = sorted.AppendRows(rows, sorted.SearchFrom(at, probes[i].Key), probes[i].Key); len(rows) > start {
			matches = append(matches, KeyMatch{i, rows[start:]})
		}
	}
	return matches, nil
}

// probesOfRows searches many probes for the keys of a small segment.
func (r *Reader) probesOfRows(id uint64, meta *segment.Meta, probes []segment.KeyProbe) (matches []KeyMatch, _ error) {
	sorted, err := r.SortedKeys(id, meta)
	if err != nil {
		return nil, err
	}
	rows := make([]int, 0, meta.Rows)
	for at := 0; at < meta.Rows; {
		key, _ := sorted.At(at)
		start := at
		rows, at = sorted.AppendRows(rows, at, key)
		i := sort.Search(len(probes), func(i int) bool { return bytes.Compare(probes[i].Key, key) >= 0 })
		if i < len(probes) && bytes.Equal(probes[i].Key, key) {
			matches = append(matches, KeyMatch{i, rows[start:]})
		}
	}
	return matches, nil
}

// CompareKeys lists each i for which rows[i] has the primary key keys[i]. The rows ascend. It reads only their values,
// unless they are many.
func (r *Reader) CompareKeys(id uint64, meta *segment.Meta, rows []int, keys [][]byte) (equal []int, _ error) {
	equal = make([]int, 0, len(rows))
	if _, cached := r.store.Cache().Peek(r.cacheKey(id, cache.SortedKeys)); cached || len(rows)*rowsPerComparison > meta.Rows {
		sorted, err := r.SortedKeys(id, meta)
		for i := 0; err == nil && i < len(rows); i++ {
			if bytes.Equal(sorted.OfRow(rows[i]), keys[i]) {
				equal = append(equal, i)
			}
		}
		return equal, err
	}
	l := r.newKeyLookup(id, meta)
	err := l.open(0, func() error {
		for i, row := range rows {
			if order, err := l.compare(row, keys[i]); err != nil {
				return err
			} else if order == 0 {
				equal = append(equal, i)
			}
		}
		return nil
	})
	return equal, r.named(id, "the primary key", err)
}

package hashindex

import (
	"errors"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Lookup is the keys that a scan's filters allow in one index. The zero value has none.
type Lookup struct {
	key    hashKey
	probes []segment.KeyProbe
}

// Choose prefers the index with the most columns, then the one with the fewest probes, and then a computed one.
func Choose(table *catalog.Table, filters []segment.Filter, computed []ComputedLookup) (best Lookup, err error) {
	width := 0
	consider := func(key hashKey, columns []int, filters []segment.Filter) {
		probes, more := segment.Probes(columns, filters), len(columns)-width
		if probes != nil && (more > 0 || more == 0 && len(probes) < len(best.probes)) {
			best, width = Lookup{key, probes}, len(columns)
		}
	}
	for _, l := range computed {
		filters, err := segment.CompilePredicates(&catalog.Table{Columns: l.Parts}, l.Predicates)
		if err != nil {
			return best, err
		}
		parts := make([]int, len(l.Parts))
		for i := range parts {
			parts[i] = i
		}
		consider(hashKey{id: l.ID}, parts, filters)
	}
	for _, key := range hashKeys(table) {
		consider(key, key.ordinals, filters)
	}
	return best, nil
}

// Rows lists the rows of a segment that may have one of the keys, in any order and possibly
// repeated. It returns false if the segment must be scanned instead: it has no index, a
// scan is cheaper, or there are more than limit rows.
func (l Lookup) Rows(r *chunks.Reader, seg *manifest.Entry, limit int) (rows []int, ok bool, err error) {
	count := seg.Meta.Rows
	if l.probes == nil || len(l.probes)*rowsPerIndexProbe > count || !l.key.covers(r.Table(), seg.Meta) {
		return nil, false, nil
	}
	for _, probe := range l.probes {
		key := segmentIndex{seg.ID, l.key.id}.pageKey(segment.HashPageOf(probe.Hash, count))
		err := r.Value(key, func(page []byte) (err error) {
			rows, err = segment.AppendHashMatches(rows, page, probe.Hash, count)
			return err
		})
		if errors.Is(err, badger.ErrKeyNotFound) || len(rows) > limit {
			return nil, false, nil
		}
		if err != nil {
			return nil, false, r.Failed(seg.ID, "a hash index", err)
		}
	}
	return rows, true, nil
}

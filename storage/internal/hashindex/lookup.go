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

// Choose prefers the index with the most columns, and then the one with the fewest probes.
func Choose(table *catalog.Table, filters []segment.Filter) (best Lookup) {
	for _, key := range hashKeys(table) {
		probes, more := segment.Probes(key.ordinals, filters), len(key.ordinals)-len(best.key.ordinals)
		if probes != nil && (more > 0 || more == 0 && len(probes) < len(best.probes)) {
			best = Lookup{key, probes}
		}
	}
	return best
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

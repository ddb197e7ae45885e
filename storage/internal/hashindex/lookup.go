package hashindex

import (
	"errors"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Lookup is the keys that a scan's filters allow in one index. The zero value has none.
type Lookup struct {
	key    Key
	hashes []uint64
	// runs, if not nil, have been searched, and hits has their rows by segment.
	runs     *hashrun.Set
	hits     map[*manifest.Entry][]int
	manifest []*manifest.Entry
}

// ByHashes returns the lookup of the values of a key that have certain xxHash64 hashes.
func ByHashes(key Key, hashes []uint64) Lookup { return Lookup{key: key, hashes: hashes} }

// ByProbes is ByHashes for encoded keys.
func ByProbes(key Key, probes []segment.KeyProbe) Lookup {
	hashes := make([]uint64, len(probes))
	for i := range probes {
		hashes[i] = probes[i].Hash
	}
	return ByHashes(key, hashes)
}

// SoughtValues says that a scan wants only rows that have certain values in a unique index.
type SoughtValues struct {
	Columns  []int    // the column ids of a plain index
	Computed uint64   // or else the ComputedKey.ID
	Hashes   []uint64 // the xxHash64 of each encoded value
}

// Lookup returns the lookup in a version of the table.
func (v *SoughtValues) Lookup(table *catalog.Table) Lookup {
	if v.Columns == nil {
		return ByHashes(Key{ID: v.Computed}, v.Hashes)
	}
	return ByHashes(plainKey(table, v.Columns), v.Hashes)
}

// Search finds the rows in the segments that runs cover. segments is a manifest. Without a Search, or if a run is
// damaged, those segments are scanned.
func (l *Lookup) Search(r *chunks.Reader, directory hashrun.Directory, segments []*manifest.Entry) error {
	runs := directory[l.key.ID]
	if runs == nil || len(l.hashes) == 0 || len(l.hashes) > hashrun.MaxProbes {
		return nil
	}
	probes := make([]hashrun.Probe, len(l.hashes))
	for i, hash := range l.hashes {
		probes[i] = hashrun.NewProbe(hash, 0)
	}
	probes = slices.Compact(hashrun.Sort(probes))
	hits, err := findHits(r, runs, probes, segments)
	if errors.Is(err, hashrun.ErrDamaged) {
		return nil
	} else if err != nil {
		return err
	}
	for seg, rows := range hits {
		if len(rows) <= mostRows(seg) {
			slices.Sort(rows)
		}
	}
	l.runs, l.hits, l.manifest = runs, hits, segments
	return nil
}

// findHits lists the rows of each segment that have the hash of a probe, up to one more than mostRows.
func findHits(r *chunks.Reader, runs *hashrun.Set, probes []hashrun.Probe,
	segments []*manifest.Entry) (map[*manifest.Entry][]int, error) {
	rows := map[*manifest.Entry][]int{}
	var hits []hashrun.Hit
	for _, run := range runs.Runs() {
		for probes := range slices.Chunk(probes, segment.MaxRows) {
			hits = hits[:0]
			err := run.Find(r, probes, func(_ int, id uint64) { hits = append(hits, hashrun.Hit{ID: id}) })
			if err == nil {
				hits, err = runs.Locate(r, segments, hits)
			}
			if err != nil {
				return nil, err
			}
			for _, hit := range hits {
				if seg := segments[hit.Segment]; len(rows[seg]) <= mostRows(seg) {
					rows[seg] = append(rows[seg], int(hit.Row))
				}
			}
		}
	}
	return rows, nil
}

// mostRows is how many rows of a segment are worth listing.
func mostRows(seg *manifest.Entry) int { return seg.Meta.Rows/4 + 1 }

// Hits returns the rows that Search has found in a segment, ascending. They are unknown if l is nil, if no runs cover the
// segment, or if they are too many.
func (l *Lookup) Hits(seg *manifest.Entry) (rows []int, known bool) {
	if l == nil || !l.runs.Covers(seg) || manifest.Find(l.manifest, seg.Key()) != seg { // The last is a history segment.
		return nil, false
	}
	return l.hits[seg], len(l.hits[seg]) <= mostRows(seg)
}

// Excludes reports whether Search has shown that a segment has none of the keys.
func (l *Lookup) Excludes(seg *manifest.Entry) bool {
	rows, known := l.Hits(seg)
	return known && len(rows) == 0
}

// Choose prefers the index with the most columns, then the one with the fewest probes, and then a computed one.
func Choose(table *catalog.Table, filters []segment.Filter, computed []ComputedLookup) (best Lookup, err error) {
	width := 0
	consider := func(key Key, columns []int, filters []segment.Filter) {
		probes, more := segment.Probes(columns, filters), len(columns)-width
		if probes != nil && (more > 0 || more == 0 && len(probes) < len(best.hashes)) {
			best, width = ByProbes(key, probes), len(columns)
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
		consider(Key{ID: l.ID}, parts, filters)
	}
	for _, key := range hashKeys(table) {
		consider(key, key.Columns, filters)
	}
	return best, nil
}

// Rows lists the rows of a segment that may have one of the keys, in any order and possibly
// repeated. It returns false if the segment must be scanned instead: it has no index, a
// scan is cheaper, or there are too many rows. The caller may reorder the list.
func (l *Lookup) Rows(r *chunks.Reader, seg *manifest.Entry) (rows []int, ok bool, err error) {
	count, limit := seg.Meta.Rows, mostRows(seg)
	if rows, known := l.Hits(seg); known {
		return rows, true, nil
	}
	if l.hashes == nil || len(l.hashes)*rowsPerIndexProbe > count || !l.key.hasPages(r.Table(), seg.Meta) {
		return nil, false, nil
	}
	for _, hash := range l.hashes {
		key := segmentIndex{seg.ID, l.key.ID}.pageKey(segment.HashPageOf(hash, count))
		err := r.Value(key, func(page []byte) (err error) {
			rows, err = segment.AppendHashMatches(rows, page, hash, count)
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

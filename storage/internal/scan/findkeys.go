package scan

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/storage/internal/chunks"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/keysearch"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// place is a row of a segment. The segment is nil if there is no row.
type place struct {
	segment *manifest.Entry
	row     int
	id      uint64
}

// FindKey returns the segment, the position and the id of the row that has a primary key. The segment is nil if there is none.
func FindKey(s Snapshot, r *chunks.Reader, key []byte) (*manifest.Entry, int, uint64, error) {
	places, err := locate(s, r, nil, []segment.KeyProbe{{Key: key, Hash: xxhash.Sum64(key)}})
	if err != nil {
		return nil, 0, 0, err
	}
	return places[0].segment, places[0].row, places[0].id, nil
}

// FindKeys passes each primary key that a row of a snapshot has to found, with the id of that row.
// It keeps the order of the keys, and stops when found returns false.
func FindKeys(s Snapshot, r *chunks.Reader, keys [][]byte, found func(key []byte, row uint64) bool) error {
	for keys := range slices.Chunk(keys, hashrun.MaxProbes) {
		probes := make([]segment.KeyProbe, len(keys))
		for i, key := range keys {
			probes[i] = segment.KeyProbe{Key: key, Hash: xxhash.Sum64(key)}
		}
		places, err := locate(s, r, nil, probes)
		if err != nil {
			return err
		}
		for i, p := range places {
			if p.segment != nil && !found(keys[i], p.id) {
				return nil
			}
		}
	}
	return nil
}

// locate returns the row of each primary key, unless the filters rule out its segment. No two rows of a snapshot have
// the same key.
func locate(s Snapshot, r *chunks.Reader, filters []segment.Filter, probes []segment.KeyProbe) ([]place, error) {
	places := make([]place, len(probes))
	if len(r.Table().PrimaryKey) == 0 { // The locked values of unique indexes come as keys too.
		return places, nil
	}
	scope := keysearch.Scope{Reader: r, Runs: s.Runs()[hashrun.PrimaryKey], Past: s.Past(), At: s.Timestamp(), Unique: true}
	scope.Segments, scope.Tree, _ = s.Manifest()
	if len(filters) > 0 {
		scope.Skips = func(seg *manifest.Entry) bool { return segment.Prune(r.Table(), seg.Meta, filters) }
	}
	sorted, origins := sortProbes(probes)
	return places, scope.Find(sorted, func(i int, seg *manifest.Entry, row int, id uint64) bool {
		if origins != nil {
			i = origins[i]
		}
		places[i] = place{seg, row, id}
		return true
	})
}

// sortProbes returns the probes by key, and where each was before. origins is nil if they were in order.
func sortProbes(probes []segment.KeyProbe) (sorted []segment.KeyProbe, origins []int) {
	if slices.IsSortedFunc(probes, func(a, b segment.KeyProbe) int { return bytes.Compare(a.Key, b.Key) }) {
		return probes, nil
	}
	sorted, origins = make([]segment.KeyProbe, len(probes)), make([]int, len(probes))
	for i := range origins {
		origins[i] = i
	}
	slices.SortFunc(origins, func(a, b int) int { return bytes.Compare(probes[a].Key, probes[b].Key) })
	for i, origin := range origins {
		sorted[i] = probes[origin]
	}
	return sorted, origins
}

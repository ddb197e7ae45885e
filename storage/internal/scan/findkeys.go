package scan

import (
	"bytes"
	"slices"
	"sort"

	"github.com/cespare/xxhash/v2"

	"skein/internal/base/threshold"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// FindKey returns the segment and the position of the row that has a primary key. The segment is nil if there is none.
func FindKey(s Snapshot, r *chunks.Reader, key []byte) (*manifest.Entry, int, error) {
	units, err := lookUp(s, r, nil, []segment.KeyProbe{{Key: key, Hash: xxhash.Sum64(key)}})
	if len(units) == 0 {
		return nil, 0, err
	}
	return units[0].segment, units[0].from, nil
}

// FindKeys passes each primary key that a row of a snapshot has to found, with the id of that row.
// It keeps the order of the keys, and stops when found returns false.
func FindKeys(s Snapshot, r *chunks.Reader, keys [][]byte, found func(key []byte, row uint64) bool) error {
	probes := make([]segment.KeyProbe, len(keys))
	for i, key := range keys {
		probes[i] = segment.KeyProbe{Key: key, Hash: xxhash.Sum64(key)}
	}
	if len(keys) < threshold.KeysBySegment.Int() {
		for i, key := range keys {
			units, err := lookUp(s, r, nil, probes[i:i+1])
			if err != nil || len(units) > 0 && !found(key, units[0].segment.RowID(units[0].from)) {
				return err
			}
		}
		return nil
	}
	rows, err := findBySegment(s, r, probes)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if row, ok := rows[string(key)]; ok && !found(key, row) {
			break
		}
	}
	return nil
}

// findBySegment returns the row ids by key. It sorts the probes, and opens each segment once for those in its range.
func findBySegment(s Snapshot, r *chunks.Reader, probes []segment.KeyProbe) (rows map[string]uint64, err error) {
	slices.SortFunc(probes, func(a, b segment.KeyProbe) int { return bytes.Compare(a.Key, b.Key) })
	rows = map[string]uint64{}
	ts := s.Timestamp()
	search := func(seg *manifest.Entry) bool {
		from := sort.Search(len(probes), func(i int) bool { return bytes.Compare(probes[i].Key, seg.Meta.Key.Min) >= 0 })
		to := sort.Search(len(probes), func(i int) bool { return bytes.Compare(probes[i].Key, seg.Meta.Key.Max) > 0 })
		if seg.MinTS > ts || seg.AllDeleted(ts) {
			return true
		}
		err = r.RowsOfKeys(seg.ID, seg.Meta, probes[from:to], func(i, row int) bool {
			if seg.Visible(row, ts) {
				rows[string(probes[from+i].Key)] = seg.RowID(row)
			}
			return true
		})
		return err == nil
	}
	for _, seg := range s.Past() {
		if !search(seg) {
			return nil, err
		}
	}
	segments, tree, _ := s.Manifest()
	tree.Overlapping(probes[0].Key, probes[len(probes)-1].Key, func(first uint64) bool { return search(manifest.Find(segments, first)) })
	return rows, err
}

package storage

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/keysearch"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// keySet is the primary keys of one segment, read when they are needed.
type keySet struct {
	reader *chunks.Reader
	id     uint64
	meta   *segment.Meta
	dead   manifest.Rows // rows whose keys do not count

	sorted *segment.SortedKeys
	hashes []uint64           // by row
	probes []segment.KeyProbe // ascending, without the rows that were dead at the first search
	rows   []int32            // of the probes
}

func (s *keySet) load() (err error) {
	if s.sorted == nil {
		s.sorted, err = s.reader.SortedKeys(s.id, s.meta)
	}
	return err
}

// unload frees the keys of a large segment. A transaction may have more keys than fit in memory.
func (s *keySet) unload() {
	if s.meta.Rows > segment.BlockRows {
		s.sorted, s.hashes, s.probes, s.rows = nil, nil, nil, nil
	}
}

// find visits the rows of a scope that have the key of a row of the set, until visit returns false.
func (s *keySet) find(scope *keysearch.Scope, visit func(row int, seg *manifest.Entry, other int, id uint64) bool) error {
	if !scope.Overlaps(s.meta.Key) {
		return nil
	}
	if err := s.load(); err != nil {
		return err
	}
	if s.probes == nil {
		s.hashes = make([]uint64, s.meta.Rows)
		for row := range s.hashes { // In the order of the keys, each would miss the processor's cache.
			s.hashes[row] = xxhash.Sum64(s.sorted.OfRow(row))
		}
		n := s.meta.Rows - s.dead.Count()
		s.probes, s.rows = make([]segment.KeyProbe, 0, n), make([]int32, 0, n)
		for i := range s.meta.Rows {
			if key, row := s.sorted.At(i); !s.dead.Has(row) {
				s.probes, s.rows = append(s.probes, segment.KeyProbe{Key: key, Hash: s.hashes[row]}), append(s.rows, int32(row))
			}
		}
	}
	return scope.Find(s.probes, func(probe int, seg *manifest.Entry, other int, id uint64) bool {
		return visit(int(s.rows[probe]), seg, other, id)
	})
}

// superseded returns the rows that lose to another row of the set with their key. The last row of a key replaces the
// others, or the first has them ignored.
func (s *keySet) superseded(mode command.ConflictMode) (rows manifest.Rows, _ error) {
	if len(s.meta.Key.Duplicate) == 0 {
		return nil, nil
	}
	if err := s.load(); err != nil {
		return nil, err
	}
	for i := 1; i < s.meta.Rows; i++ {
		before, earlier := s.sorted.At(i - 1)
		switch key, later := s.sorted.At(i); {
		case !bytes.Equal(before, key):
		case mode == command.OnConflictReplace:
			rows.Add(earlier)
		default:
			rows.Add(later)
		}
	}
	return rows, nil
}

// smallest returns the smallest key of some rows, or below if that is smaller. An empty key counts as the greatest.
func (s *keySet) smallest(rows manifest.Rows, below []byte) ([]byte, error) {
	if len(rows) == 0 {
		return below, nil
	}
	if err := s.load(); err != nil {
		return nil, err
	}
	defer s.unload()
	for i := range s.meta.Rows {
		key, row := s.sorted.At(i)
		if len(below) > 0 && bytes.Compare(key, below) >= 0 {
			break
		}
		if rows.Has(row) {
			return bytes.Clone(key), nil
		}
	}
	return below, nil
}

package storage

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// keySet is the primary keys of one segment, read when they are needed.
type keySet struct {
	a      *applier
	id     uint64
	meta   *segment.Meta
	index  *segment.KeyIndex
	sorted *segment.SortedKeys
	hashes []uint64 // by sorted position, 0 when not computed yet

	patched bool          // a new segment that has come as a patch
	seq     uint32        // of a new segment
	dead    manifest.Rows // of a new segment: rows that never become visible
}

// repeated lists the rows of keys that occur more than once in the set, each
// with the first and the last row of its key.
func (s *keySet) repeated(visit func(first, last, row int)) {
	n := s.meta.Rows
	for i := 0; i < n; {
		key, first := s.sorted.At(i)
		end, last := i+1, first
		for end < n {
			next, row := s.sorted.At(end)
			if !bytes.Equal(key, next) {
				break
			}
			end, last = end+1, row
		}
		for j := i; end > i+1 && j < end; j++ {
			_, row := s.sorted.At(j)
			visit(first, last, row)
		}
		i = end
	}
}

// each passes every pair of rows, of s and of o, that have equal keys to visit,
// in key order, until that returns false. The key is valid during the call.
// Sets whose ranges do not overlap cost two comparisons.
func (s *keySet) each(o *keySet, visit func(key []byte, row, other int) bool) error {
	lo, hi := s.meta.Key, o.meta.Key
	if !lo.Overlaps(hi) {
		return nil
	}
	if err := s.load(); err != nil {
		return err
	}
	first, last := s.sorted.Span(hi.Min, hi.Max)
	if first >= last {
		return nil
	}
	if o.meta.Rows >= last-first && (last-first <= fewKeys || !chunks.WorthDecoding(o.meta, last-first)) {
		return s.probe(o, first, last, visit)
	}
	if err := o.load(); err != nil {
		return err
	}
	from, to := o.sorted.Span(lo.Min, lo.Max)
	if 2*(to-from) > last-first { // s caches its hashes, so probing from s is cheaper if the sizes are similar.
		return s.probe(o, first, last, visit)
	}
	return o.probe(s, from, to, func(key []byte, row, other int) bool { return visit(key, other, row) })
}

// probe looks the keys at sorted positions [first, last) of s up in o.
func (s *keySet) probe(o *keySet, first, last int, visit func(key []byte, row, other int) bool) error {
	if !chunks.WorthDecoding(o.meta, last-first) {
		probes := make([]segment.KeyProbe, last-first)
		for i := range probes {
			key, _ := s.sorted.At(first + i)
			probes[i] = segment.KeyProbe{Key: key, Hash: s.hash(first + i)}
		}
		return o.a.chunks().RowsOfKeys(o.id, o.meta, probes, func(i, other int) bool {
			key, row := s.sorted.At(first + i)
			return visit(key, row, other)
		})
	}
	if err := o.loadIndex(); err != nil {
		return err
	}
	for i, at := first, 0; i < last; i++ {
		if !o.index.MayContain(s.hash(i)) {
			continue
		}
		if err := o.load(); err != nil {
			return err
		}
		key, row := s.sorted.At(i)
		at = o.sorted.SearchFrom(at, key)
		for j := at; j < o.meta.Rows; j++ {
			k, other := o.sorted.At(j)
			if !bytes.Equal(k, key) {
				break
			}
			if !visit(key, row, other) {
				return nil
			}
		}
	}
	return nil
}

// hash returns the Bloom hash of the key at a sorted position, computed once
// however many segments it is looked up in.
func (s *keySet) hash(i int) uint64 {
	if s.hashes == nil {
		s.hashes = make([]uint64, s.meta.Rows)
	}
	if s.hashes[i] == 0 {
		key, _ := s.sorted.At(i)
		s.hashes[i] = xxhash.Sum64(key)
	}
	return s.hashes[i]
}

func (s *keySet) loadIndex() (err error) {
	if s.index == nil {
		s.index, err = s.a.chunks().KeyIndex(s.id, s.meta)
	}
	return err
}

func (s *keySet) load() (err error) {
	switch {
	case s.sorted != nil:
	case s.meta.Rows == 1:
		s.sorted = segment.SingleKey(s.meta.Key.Min)
	default:
		s.sorted, err = s.a.chunks().SortedKeys(s.id, s.meta)
	}
	return err
}

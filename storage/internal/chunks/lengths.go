package chunks

import (
	"skein/internal/base/threshold"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
)

// This file serves the scans that need only the lengths of strings. Those are a column of their own in the cache, of about
// a byte for each row. A scan that needs few blocks of a chunk decodes their text instead.

// measuredRowBytes is the least decoded size of a row for that. The codes of a small dictionary are as cheap as lengths.
const measuredRowBytes = 8

// measures reports whether lengths may take the place of the chunk's strings, and are worth it.
func (s *Source) measures() bool {
	if !s.scan.LengthsOnly || s.path != nil || !s.hasDirectory() {
		return false
	}
	return s.stored().ExpandedBytes() >= measuredRowBytes*s.rows() || threshold.Shrunk()
}

// findLengths is findInCache for a source that measures.
func (s *Source) findLengths() {
	s.measured, s.length = true, s.rows()
	if v := s.ifCached(s.key(cache.Lengths)); v != nil {
		s.lengths.Store(v.(*encoding.Column))
		return
	}
	if v := s.ifCached(s.valuesKey()); v != nil {
		s.column.Store(v.(*encoding.Column))
	}
}

// lengthsIfDense returns the lengths of all rows, or nil if the caller is to read the strings.
func (s *Source) lengthsIfDense() (*encoding.Column, error) {
	if c := s.lengths.Load(); c != nil || !s.dense() {
		return c, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.lengths.Load(); c != nil {
		return c, nil
	}
	load := func() (any, int64, error) { return sized(s.loadLengths()) }
	v, unkept, err := s.scan.offer(cache.Candidate{Key: s.key(cache.Lengths), Size: entryBytes + int64(s.length)}, load)
	if v == nil && err == nil {
		v, unkept, err = load()
	}
	if err != nil {
		return nil, err
	}
	s.hold(unkept)
	s.lengths.Store(v.(*encoding.Column))
	return v.(*encoding.Column), nil
}

func (s *Source) loadLengths() (lengths *encoding.Column, err error) {
	if strings := s.column.Load(); strings != nil {
		return encoding.LengthsOf(strings.Values())
	}
	m := s.stored()
	err = s.fetch(0, int(m.Chunk.Size), func(chunk *encoding.Buffer) (err error) {
		lengths, err = encoding.ReadLengths(s.storedType(), s.length, m.Directory, chunk)
		return err
	})
	return lengths, err
}

// showLengths points the window at blank strings, if the source has its lengths. It reports whether it has.
func (c *Cursor) showLengths() (bool, error) {
	s, m := c.source, c.miss
	lengths, err := s.lengthsIfDense()
	if err != nil {
		return false, err
	}
	if lengths == nil {
		return c.showCachedStrings(), nil
	}
	v, err := m.blanks.Range(s.storedType(), lengths, m.from, m.to)
	if err != nil {
		return false, err
	}
	s.needed.Add(int64(m.to - m.from - m.counted))
	s.holdBuffer(int64(len(v.Data)))
	c.window.Show(&v, 0, v.Len)
	c.source = nil
	return true, nil
}

// showCachedStrings is showLengths until the scan turns out to need most rows of a chunk whose strings are in the cache.
func (c *Cursor) showCachedStrings() bool {
	s, m := c.source, c.miss
	strings := s.column.Load()
	if strings == nil {
		return false
	}
	s.needed.Add(int64(m.to - m.from))
	c.window.Move(strings, m.from, m.to)
	c.source = nil
	return true
}

package chunks

import (
	"skein/internal/base/alloc"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
)

// This file keeps whole chunks in the cache as they are stored.
//
// Decoding a chunk into new memory costs several times its read, and takes several times the room. That repays only if
// later scans come back for it. The first scan therefore only copies and verifies the bytes, and decodes one block at a
// time into memory that stays in the processor's cache. A scan that finds those bytes offers the cache the decoded column.

// keptChunk is the verified blocks of a chunk.
type keptChunk struct {
	layout *layout
	blocks []byte // from the first block on
}

func (k *keptChunk) block(block int) []byte {
	l := k.layout
	from, to := l.Start(block)-l.Start(0), l.Start(block+1)-l.Start(0)
	return k.blocks[from:to:to]
}

func keptSize(l *layout) int64 { return l.size() + int64(l.Start(l.Blocks())-l.Start(0)) }

// expands reports whether the decoded column is much larger than the stored blocks. Bit-packed values are not.
func (s *Source) expands() bool {
	return s.layout.Directory != nil && s.cachedSize()/4*3 > keptSize(s.layout)
}

// findKept returns the layout of the chunk if the cache has its blocks, and otherwise nil.
func (s *Source) findKept() *layout {
	k, _ := s.ifCached(s.key(cache.Stored)).(*keptChunk)
	if k == nil {
		return nil
	}
	s.kept.Store(k)
	s.readAgain = true
	return k.layout
}

// keep offers the cache the stored blocks of the locked source.
func (s *Source) keep() error {
	if s.kept.Load() != nil {
		return nil
	}
	candidate := cache.Candidate{Key: s.key(cache.Stored), Size: keptSize(s.layout)}
	v, unkept, err := s.scan.offer(candidate, func() (any, int64, error) {
		k, err := s.readBlocks(s.layout)
		return k, candidate.Size, err
	})
	switch {
	case err != nil:
		return err
	case v == nil:
		s.offerLayout(s.layout)
		return nil
	}
	s.r.store.Cache().DropBlocks(s.key(0))
	s.kept.Store(v.(*keptChunk))
	s.hold(unkept)
	return nil
}

// readBlocks copies and verifies all blocks of a chunk.
func (c storedChunk) readBlocks(l *layout) (*keptChunk, error) {
	from, to := l.Start(0), l.Start(l.Blocks())
	k := &keptChunk{l, alloc.Uncleared[byte](to - from)[:0]}
	err := c.fetch(from, to, func(src *encoding.Buffer) error {
		src.EachPiece(func(piece []byte) { k.blocks = append(k.blocks, piece...) })
		return nil
	})
	for block := 0; block < l.Blocks() && err == nil; block++ {
		err = l.Verify(block, k.block(block))
	}
	return k, err
}

// decodeKept is storedChunk.load without a read.
func (c storedChunk) decodeKept(k *keptChunk) (*encoding.Column, error) {
	column, err := k.layout.LoadVerified(k.block)
	if err != nil {
		return nil, err
	}
	return c.convertColumn(column)
}

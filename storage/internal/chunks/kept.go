package chunks

import (
	"skein/internal/base/alloc"
	"skein/internal/base/wire"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
)

// This file keeps whole chunks in the cache as they are stored.
//
// Decoding a chunk into new memory costs several times its read, and takes several times the room. That repays only if
// later scans come back for it. The first scan therefore only copies and verifies the bytes, and decodes one block at a
// time into memory that stays in the processor's cache. A scan that finds those bytes offers the cache the decoded column.

// keptChunk is the bytes of a chunk with a directory. Its blocks are verified, and each parse verifies the rest.
type keptChunk struct{ bytes []byte }

func (k *keptChunk) block(l *layout, block int) []byte {
	return k.bytes[l.Start(block):l.Start(block+1):l.Start(block+1)]
}

// readRange is an encoding.RangeFunc.
func (k *keptChunk) readRange(from, to int, use func([]byte) error) error {
	if to > len(k.bytes) {
		return wire.ErrShort
	}
	return use(k.bytes[from:to:to])
}

// expands reports whether the decoded column is much larger than its chunk. Bit-packed values are not.
func (s *Source) expands() bool {
	return s.hasDirectory() && s.cachedSize()/4*3 > int64(s.stored().Chunk.Size)
}

// findKept looks for the bytes of the locked source in the cache.
func (s *Source) findKept() {
	if k, found := s.ifCached(s.key(cache.Stored)).(*keptChunk); found {
		s.kept.Store(k)
		s.readAgain = true
	}
}

// keep offers the cache the bytes of the locked source.
func (s *Source) keep() error {
	candidate := cache.Candidate{Key: s.key(cache.Stored), Size: entryBytes + int64(s.stored().Chunk.Size)}
	v, unkept, err := s.scan.offer(candidate, func() (any, int64, error) {
		k, err := s.copyChunk(s.layout)
		return k, candidate.Size, err
	})
	if err != nil {
		return err
	}
	if v != nil {
		s.r.store.Cache().DropBlocks(s.key(0))
		s.kept.Store(v.(*keptChunk))
	}
	s.hold(unkept + s.layout.size())
	return nil
}

func (c storedChunk) copyChunk(l *layout) (*keptChunk, error) {
	size := l.Start(l.Blocks())
	k := &keptChunk{alloc.Uncleared[byte](size)[:0]}
	err := c.fetch(0, size, func(src *encoding.Buffer) error {
		src.EachPiece(func(piece []byte) { k.bytes = append(k.bytes, piece...) })
		return nil
	})
	for block := 0; block < l.Blocks() && err == nil; block++ {
		err = l.Verify(block, k.block(l, block))
	}
	return k, err
}

// decodeKept is storedChunk.load without a read.
func (s *Source) decodeKept(k *keptChunk) (*encoding.Column, error) {
	column, err := s.layout.LoadVerified(func(block int) []byte { return k.block(s.layout, block) })
	if err != nil {
		return nil, err
	}
	return s.convertColumn(column)
}

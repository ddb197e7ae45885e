package chunks

import (
	"bytes"
	"fmt"

	"skein/internal/base/wire"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
)

// maxReadAhead bounds one fetch of consecutive blocks. They should still be in the processor's cache when they are decoded.
const maxReadAhead = 256 << 10

// blockReader gets single blocks from the cache or the store, for one Cursor.
type blockReader struct {
	source     *Source // of the fetched blocks
	first, end int
	fetched    []byte
	pages      *pageReader // nil until a column is computed
}

// block returns either the decoded values of a block in its stored type, or else its verified bytes. The bytes are valid
// until the next call. The caller needs the following blocks too, up to end.
func (r *blockReader) block(s *Source, block, end int) (_ *encoding.Column, src []byte, err error) {
	l, k, kept := s.layout, s.key(0), s.kept.Load()
	if kept != nil && s.dense() {
		return nil, kept.block(l, block), nil
	}
	if v := s.ifCached(k.DecodedBlock(block)); v != nil {
		return v.(*encoding.Column), nil, nil
	}
	if s.inputs != nil {
		c, err := r.pages.page(s, block, k.DecodedBlock(block))
		return c, nil, err
	}
	size := entryBytes + s.cachedSize()*int64(min(l.blockRows, s.length))/int64(s.length)
	decoded := cache.Candidate{Key: k.DecodedBlock(block), Size: size, Decompressed: s.compressed()}
	if l.Directory == nil {
		c, err := s.oldBlock(decoded, block)
		return c, nil, err
	}
	if kept != nil {
		src = kept.block(l, block)
	} else if decoded.Decompressed {
		src, _ = s.ifCached(k.StoredBlock(block)).([]byte)
	}
	missed := src == nil
	if missed {
		if src, err = r.read(s, block, end); err != nil {
			return nil, nil, err
		}
	}
	if !s.streams() {
		v, _, err := s.scan.offer(decoded, func() (any, int64, error) { return sized(l.LoadBlock(block, src)) })
		if c, ok := v.(*encoding.Column); ok || err != nil {
			return c, nil, err
		}
	}
	if missed && decoded.Decompressed {
		stored := cache.Candidate{Key: k.StoredBlock(block), Size: entryBytes + int64(len(src))}
		_, _, err = s.scan.offer(stored, func() (any, int64, error) { return bytes.Clone(src), stored.Size, nil })
	}
	return nil, src, err
}

// oldBlock decodes a block of a chunk without a directory.
func (s *Source) oldBlock(v cache.Candidate, block int) (*encoding.Column, error) {
	from := block * s.layout.blockRows
	values, err := s.rangeOfWhole(from, min(from+s.layout.blockRows, s.length), s.verifiedFlag())
	if err != nil {
		return nil, err
	}
	if values == nil {
		return nil, fmt.Errorf("the encoding has changed since it was verified: %w", wire.ErrChecksum)
	}
	c := encoding.Decoded(values)
	if values.Dict == nil { // Each block would count the whole dictionary.
		_, v.Size, _ = sized(c, nil)
		_, _, err = s.scan.offer(v, func() (any, int64, error) { return c, v.Size, nil })
	}
	return c, err
}

// announce lets the disk read the blocks from one on in the background, if the scan will probably need most of them. It
// reports whether that has happened.
func (s *Source) announce(block int) bool {
	if s.dense() && !s.isCold() && !s.announced.Swap(true) {
		l := s.layout
		_ = s.fetch(l.Start(block), l.Start(l.Blocks()), func(*encoding.Buffer) error { return nil }) // A read gets any error again.
	}
	return s.announced.Load()
}

// read returns the verified bytes of a block from the store.
func (r *blockReader) read(s *Source, block, end int) ([]byte, error) {
	l := s.layout
	if r.source != s || block < r.first || block >= r.end {
		if sequential := r.source == s && block == r.end; sequential && s.dense() {
			end = min(max(end, block+4*(r.end-r.first)), l.Blocks())
		}
		last := block
		for last+1 < end && l.Start(last+2)-l.Start(block) <= maxReadAhead {
			last++
		}
		r.source, r.first, r.end, r.fetched = nil, block, last+1, r.fetched[:0]
		fetch := s.fetch
		if s.announce(block) {
			fetch = s.inPlace
		}
		err := fetch(l.Start(r.first), l.Start(r.end), func(src *encoding.Buffer) error {
			src.EachPiece(func(piece []byte) { r.fetched = append(r.fetched, piece...) })
			return nil
		})
		if err != nil {
			return nil, err
		}
		r.source = s
	}
	from, to := l.Start(block)-l.Start(r.first), l.Start(block+1)-l.Start(r.first)
	return r.fetched[from:to:to], l.Verify(block, r.fetched[from:to])
}

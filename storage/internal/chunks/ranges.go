package chunks

import (
	"sync/atomic"

	"skein/columnar"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/segment"
)

// This file serves point reads. They decode a few rows from the store's memory, without copying their block.

// ColumnRange returns the rows [from, to) of a column. It decodes no more than it must, and adds values to the cache only if
// they cannot be decoded in part.
func (r *Reader) ColumnRange(id uint64, meta *segment.Meta, col, from, to int) (v *columnar.Vector, err error) {
	c := r.chunk(id, meta, col)
	if c.at < 0 {
		return r.missing(col, to-from)
	}
	v, err = c.valuesIn(from, to)
	return v, c.failed(err)
}

func (c storedChunk) valuesIn(from, to int) (v *columnar.Vector, err error) {
	if whole, ok := c.r.ifCached(c.valuesKey()); ok {
		return whole.(*encoding.Column).Range(from, to), nil
	}
	if c.computed() {
		return c.computedRange(from, to)
	}
	if c.hasDirectory() {
		v, err = c.rangeOfBlocks(from, to)
	} else {
		v, err = c.rangeOfWhole(from, to, &c.stored().Verified)
	}
	switch {
	case err != nil:
		return nil, err
	case v != nil:
		return c.convert(v)
	}
	whole, err := c.whole()
	if err != nil {
		return nil, err
	}
	return whole.Range(from, to), nil
}

// rangeOfWhole decodes rows of a chunk without a directory. It returns nil if the chunk decodes only as a whole.
func (c storedChunk) rangeOfWhole(from, to int, verified *atomic.Bool) (v *columnar.Vector, err error) {
	dt := c.storedType()
	err = c.r.withBytes(c.id, c.meta, c.ref(), verified, func(chunk *encoding.Buffer) (err error) {
		v, err = encoding.DecodeRange(dt, c.rows(), chunk, from, to, func(at, entries int) (*columnar.Vector, error) {
			return c.r.dictionary(c.key(0), dt, chunk, at, entries)
		})
		return err
	})
	return v, err
}

func (c storedChunk) rangeOfBlocks(from, to int) (*columnar.Vector, error) {
	l, err := c.directory()
	if err != nil {
		return nil, err
	}
	pieces := make([]*columnar.Vector, 0, 1)
	for from < to {
		block, first := from/l.blockRows, from%l.blockRows
		n := min(to-from, l.blockRows-first)
		v, err := c.rangeOfStoredBlock(l, block, first, first+n)
		pieces = append(pieces, v)
		if from += n; err != nil {
			return nil, err
		}
	}
	if len(pieces) == 1 {
		return pieces[0], nil
	}
	return columnar.Concat(c.storedType(), pieces)
}

// rangeOfStoredBlock is rangeOfBlock for a block that is still to be fetched.
func (c storedChunk) rangeOfStoredBlock(l *layout, block, from, to int) (*columnar.Vector, error) {
	if c.pinned != nil {
		return c.rangeInBuffer(l, block, c.pinned, int(c.piece.Offset)+l.Start(block), from, to)
	}
	var v *columnar.Vector
	err := c.inPlace(l.Start(block), l.Start(block+1), func(stored *encoding.Buffer) (err error) {
		v, err = c.rangeInBuffer(l, block, stored, 0, from, to)
		return err
	})
	return v, err
}

// verifiedOnce returns the bytes of a block, which start at an offset of stored.
func (l *layout) verifiedOnce(block int, stored *encoding.Buffer, at int) ([]byte, error) {
	src, err := stored.Slice(at, at+l.Start(block+1)-l.Start(block))
	if err == nil && !l.verified[block].Load() {
		kv.WillRead(src)
		err = l.Verify(block, src)
		l.verified[block].Store(err == nil)
	}
	return src, err
}

// rangeInBuffer is rangeOfBlock for a block that starts at an offset of stored.
func (c storedChunk) rangeInBuffer(l *layout, block int, stored *encoding.Buffer, at, from, to int) (*columnar.Vector, error) {
	src, err := l.verifiedOnce(block, stored, at)
	if err != nil {
		return nil, err
	}
	return c.rangeOfBlock(l, block, src, from, to)
}

// rangeOfBlock decodes the rows [from, to) of a verified block, counted from its first.
func (c storedChunk) rangeOfBlock(l *layout, block int, src []byte, from, to int) (*columnar.Vector, error) {
	if v, err := l.DecodeRange(block, src, from, to); v != nil || err != nil {
		return v, err
	}
	column, err := c.decodedBlock(l, block, src)
	if err != nil {
		return nil, err
	}
	return column.Range(from, to), nil
}

// decodedBlock decodes a verified block through the cache.
func (c storedChunk) decodedBlock(l *layout, block int, src []byte) (*encoding.Column, error) {
	v, err := c.r.cached(c.key(0).DecodedBlock(block), func() (any, int64, error) { return sized(l.LoadBlock(block, src)) })
	if err != nil {
		return nil, err
	}
	return l.completed(v.(*encoding.Column)), nil
}

// completed returns a cached block with the chunk's dictionary.
func (l *layout) completed(block *encoding.Column) *encoding.Column {
	if l.Directory == nil {
		return block
	}
	return l.Complete(block)
}

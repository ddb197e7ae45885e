package storage

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/segment"
)

// chunkReader reads decoded chunks of one tablet state through the cache.
type chunkReader struct {
	store    *Store
	table    *catalog.Table // whose column ordinals are asked for
	tablet   catalog.TabletID
	space    *kv.Space
	instance uint64
	read     kv.ReadFunc
	// defaultOf is ScanOptions.DefaultOf.
	defaultOf func(column int) *columnar.Vector
}

func (r *chunkReader) cacheKey(id uint64, column int32) cache.Key {
	return cache.Key{Instance: r.instance, Segment: id, Column: column}
}

// column returns a whole column of a segment; it is immutable.
func (r *chunkReader) column(id uint64, meta *segment.Meta, col int) (*columnar.Vector, error) {
	v, _, err := r.columnFor(id, meta, col, false)
	return v, err
}

// columnFor is column for a scan, which may be larger than half the cache. It
// returns the column's size unless the cache keeps it.
func (r *chunkReader) columnFor(id uint64, meta *segment.Meta, col int, large bool) (*columnar.Vector, int64, error) {
	at := meta.ColumnIndex(r.table.ColumnID(col))
	if at < 0 {
		v, err := r.missing(col, meta.Rows)
		return v, 0, err
	}
	v, unkept, err := r.store.cache.GetForScan(r.cacheKey(id, int32(at)), large, func() (any, int64, error) {
		v, err := r.decodeColumn(id, meta, col)
		if err != nil {
			return nil, 0, err
		}
		return v, cache.VectorSize(v), nil
	})
	if err != nil {
		return nil, 0, err
	}
	return v.(*columnar.Vector), unkept, nil
}

// decodeColumn is column without the cache.
func (r *chunkReader) decodeColumn(id uint64, meta *segment.Meta, col int) (v *columnar.Vector, err error) {
	c := &r.table.Columns[col]
	at := meta.ColumnIndex(r.table.ColumnID(col))
	if at < 0 {
		return r.missing(col, meta.Rows)
	}
	err = r.withChunk(id, meta, meta.Columns[at].Chunk, func(src []byte) error {
		v, err = encoding.Decode(catalog.PhysicalType(c.Type), meta.Rows, src)
		return err
	})
	if err != nil {
		return nil, r.failed(id, fmt.Sprintf("column %q", c.Name), err)
	}
	return v, nil
}

// decodeColumns is decodeColumn for several. A small segment is looked up once
// for all of them.
func (r *chunkReader) decodeColumns(id uint64, meta *segment.Meta, ordinals []int) ([]*columnar.Vector, error) {
	cols := make([]*columnar.Vector, len(ordinals))
	if meta.Parts > 1 {
		for i, col := range ordinals {
			var err error
			if cols[i], err = r.decodeColumn(id, meta, col); err != nil {
				return nil, err
			}
		}
		return cols, nil
	}
	var failed error
	err := r.read(r.space.Key(partKey(id, 0)), func(part []byte) error {
		once := *r
		once.read = func(_ []byte, read func([]byte) error) error { return read(part) }
		for i, col := range ordinals {
			if cols[i], failed = once.decodeColumn(id, meta, col); failed != nil {
				break
			}
		}
		return nil
	})
	if err != nil {
		return nil, r.failed(id, "its only part", err)
	}
	return cols, failed
}

// columnRange returns the rows [from, to) of a column. Unless the column is in
// the cache it decodes no more than it must, and keeps nothing.
func (r *chunkReader) columnRange(id uint64, meta *segment.Meta, col, from, to int) (*columnar.Vector, error) {
	at := meta.ColumnIndex(r.table.ColumnID(col))
	if at < 0 {
		return r.missing(col, to-from)
	}
	if v, ok := r.store.cache.Peek(r.cacheKey(id, int32(at))); ok {
		return v.(*columnar.Vector).Slice(from, to), nil
	}
	c := &r.table.Columns[col]
	m := &meta.Columns[at]
	dt := catalog.PhysicalType(c.Type)
	var v *columnar.Vector
	err := r.withBytes(id, meta, m.Chunk, &m.Verified, func(chunk *encoding.Buffer) (err error) {
		v, err = encoding.DecodeRange(dt, meta.Rows, chunk, from, to, func(at2, entries int) (*columnar.Vector, error) {
			return r.dictionary(r.cacheKey(id, int32(at)|cache.Dictionary), dt, chunk, at2, entries)
		})
		return err
	})
	if err != nil {
		return nil, r.failed(id, fmt.Sprintf("column %q", c.Name), err)
	}
	if v != nil {
		return v, nil
	}
	if v, err = r.column(id, meta, col); err != nil {
		return nil, err
	}
	return v.Slice(from, to), nil
}

// dictionary returns the decoded dictionary of a chunk, which starts at a
// position in it.
func (r *chunkReader) dictionary(k cache.Key, dt arrow.DataType, chunk *encoding.Buffer, at, entries int) (*columnar.Vector, error) {
	v, err := r.store.cache.Get(k, func() (any, int64, error) {
		v, err := encoding.DecodeDictionary(dt, chunk, at, entries)
		if err != nil {
			return nil, 0, err
		}
		return v, cache.VectorSize(v), nil
	})
	if err != nil {
		return nil, err
	}
	return v.(*columnar.Vector), nil
}

// missing is a column of a segment that is older than the column.
func (r *chunkReader) missing(col, rows int) (*columnar.Vector, error) {
	c := &r.table.Columns[col]
	dt := catalog.PhysicalType(c.Type)
	var v *columnar.Vector
	if r.defaultOf != nil {
		v = r.defaultOf(col)
	}
	if v == nil {
		return columnar.NewNull(dt, rows), nil
	}
	if !v.Const || !arrow.TypeEqual(v.Type, dt) {
		return nil, fmt.Errorf("the default of column %q is not a constant of type %s", c.Name, dt)
	}
	out := *v
	out.Len = rows
	return &out, nil
}

// KeyIndex returns the decoded key index of a segment.
func (r *chunkReader) keyIndex(id uint64, meta *segment.Meta) (*segment.KeyIndex, error) {
	x, err := r.store.cache.Get(r.cacheKey(id, cache.KeyIndex), func() (any, int64, error) {
		var x *segment.KeyIndex
		err := r.withChunk(id, meta, meta.Key.Chunk, func(src []byte) (err error) {
			x, err = segment.DecodeKeyIndex(meta, src)
			return err
		})
		if err != nil {
			return nil, 0, r.failed(id, "the key index", err)
		}
		return x, int64(x.Size()), nil
	})
	if err != nil {
		return nil, err
	}
	return x.(*segment.KeyIndex), nil
}

// SortedKeys returns the keys of a segment in order.
func (r *chunkReader) sortedKeys(id uint64, meta *segment.Meta) (*segment.SortedKeys, error) {
	k, err := r.store.cache.Get(r.cacheKey(id, cache.SortedKeys), func() (any, int64, error) {
		index, err := r.keyIndex(id, meta)
		if err != nil {
			return nil, 0, err
		}
		cols := make([]*columnar.Vector, len(r.table.PrimaryKey))
		for i, c := range r.table.PrimaryKey {
			if cols[i], err = r.column(id, meta, c); err != nil {
				return nil, 0, err
			}
		}
		keys := index.Sort(catalog.EncodeKeys(cols, meta.Rows))
		return keys, int64(keys.Size()), nil
	})
	if err != nil {
		return nil, err
	}
	return k.(*segment.SortedKeys), nil
}

// failed classifies what went wrong while reading part of a segment.
func (r *chunkReader) failed(id uint64, what string, err error) error {
	dropped := errors.Is(err, badger.ErrKeyNotFound) && r.store.tablet(r.tablet) == nil
	if dropped || errors.Is(err, badger.ErrDBClosed) || errors.Is(err, kv.ErrClosed) {
		return kv.ErrClosed
	}
	return corrupted(r.tablet, id, what, err)
}

// withBytes passes the bytes of a chunk as the database holds them to use. They
// are checked the first time, which verified remembers.
func (r *chunkReader) withBytes(id uint64, meta *segment.Meta, c segment.ChunkRef, verified *atomic.Bool, use func(*encoding.Buffer) error) error {
	return r.pieces(id, meta, c, int(c.Part), &encoding.Buffer{}, func(chunk *encoding.Buffer) error {
		if !verified.Load() {
			if chunk.Checksum() != c.Checksum {
				return wire.ErrChecksum
			}
			verified.Store(true)
		}
		return use(chunk)
	})
}

// pieces collects a chunk's pieces from a part on. Calls nest, so that all of
// them stay valid.
func (r *chunkReader) pieces(id uint64, meta *segment.Meta, c segment.ChunkRef, part int, chunk *encoding.Buffer, use func(*encoding.Buffer) error) error {
	if part >= meta.Parts {
		return wire.ErrShort
	}
	return r.read(r.space.Key(partKey(id, part)), func(value []byte) error {
		if part == int(c.Part) {
			offset := uint64(c.Offset)
			if part == 0 {
				offset += uint64(meta.HeaderBytes)
			}
			if offset > uint64(len(value)) {
				return wire.ErrShort
			}
			value = value[offset:]
		}
		chunk.Add(value[:min(len(value), int(c.Size)-chunk.Len())])
		if chunk.Len() == int(c.Size) {
			return use(chunk)
		}
		return r.pieces(id, meta, c, part+1, chunk, use)
	})
}

// withChunk passes the bytes of a chunk, checked, to use, which must not keep
// them: they lie in the database's memory unless the chunk spans parts.
func (r *chunkReader) withChunk(id uint64, meta *segment.Meta, c segment.ChunkRef, use func([]byte) error) error {
	return r.pieces(id, meta, c, int(c.Part), &encoding.Buffer{}, func(chunk *encoding.Buffer) error {
		if chunk.Checksum() != c.Checksum {
			return wire.ErrChecksum
		}
		whole, err := chunk.Slice(0, chunk.Len())
		if err != nil {
			return err
		}
		return use(whole)
	})
}

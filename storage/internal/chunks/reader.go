package chunks

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/internal/types/fixednumeric"
	"skein/internal/types/widening"
	"skein/storage/internal/bucket"
	"skein/storage/internal/cache"
	"skein/storage/internal/disk"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/segment"
	"skein/storage/internal/shred"
)

// PartKey is the key of a segment's part, within the space of its tablet.
func PartKey(segment uint64, part int) []byte {
	return binary.BigEndian.AppendUint16(append([]byte{kv.PartTag}, wire.BigEndian64(segment)...), uint16(part))
}

// Store is the owner of the tablets, as far as a Reader needs it.
type Store interface {
	// Cache returns the cache of decoded chunks.
	Cache() *cache.Cache
	// HasTablet reports whether a tablet is still open. The parts of a dropped one may be gone.
	HasTablet(catalog.TabletID) bool
	// ReadFailed reports that a segment may be corrupt.
	ReadFailed(tablet catalog.TabletID, segment uint64)
}

// Reader reads the chunks of one tablet state. It is immutable.
type Reader struct {
	store     Store
	table     *catalog.Table // whose column ordinals are asked for
	space     *kv.Space
	instance  uint64
	read      kv.ReadFunc
	defaultOf func(column int) *columnar.Vector
	paths     []pathColumn   // the last columns of table
	tally     *Tally         // may be nil
	bucket    *bucket.Client // nil for a reader that must not wait for it
	once      bool           // see Once
}

// NewReader returns a Reader of the segments in a space. instance is the cache.Key.Instance of the tablet's state.
func NewReader(store Store, table *catalog.Table, space *kv.Space, instance uint64, read kv.ReadFunc) *Reader {
	return &Reader{store: store, table: table, space: space, instance: instance, read: read}
}

// Through returns a copy that reads the database with another function.
func (r *Reader) Through(read kv.ReadFunc) *Reader {
	out := *r
	out.read = read
	return &out
}

// WithDefaults returns a copy that asks defaultOf for the constant value of a column in the
// segments that are older than the column. A nil function or answer stands for NULL.
func (r *Reader) WithDefaults(defaultOf func(column int) *columnar.Vector) *Reader {
	out := *r
	out.defaultOf = defaultOf
	return &out
}

// Table returns the version of the table that column ordinals refer to.
func (r *Reader) Table() *catalog.Table { return r.table }

// Value passes the value of a key in the tablet's space to use, which must not keep it.
func (r *Reader) Value(key []byte, use func([]byte) error) error {
	r.countRead()
	return r.read(r.space.Key(key), use)
}

func (r *Reader) cacheKey(id uint64, column int32) cache.Key {
	return cache.Key{Instance: r.instance, Segment: id, Column: column}
}

// ColumnKey returns the cache key of a segment's column. Segments that share a chunk get the same key.
func ColumnKey(instance, id uint64, meta *segment.Meta, at int) cache.Key {
	c := &meta.Columns[at]
	owner, _ := meta.Locate(id, int(c.Chunk.Part))
	return cache.Key{Instance: instance, Segment: owner, Column: int32(c.ID)}
}

// WholeColumn returns a whole column of a segment through the cache.
func (r *Reader) WholeColumn(id uint64, meta *segment.Meta, col int) (*columnar.Vector, error) {
	c := r.chunk(id, meta, col)
	if c.at < 0 {
		return r.missing(col, meta.Rows)
	}
	whole, err := c.whole()
	if err != nil {
		return nil, c.failed(err)
	}
	return whole.Range(0, meta.Rows), nil
}

// DecodeColumn returns a whole stored column of a segment, without using the cache.
func (r *Reader) DecodeColumn(id uint64, meta *segment.Meta, col int) (v *columnar.Vector, err error) {
	c := &r.table.Columns[col]
	at := meta.ColumnIndex(r.table.ColumnID(col))
	if at < 0 {
		return r.missing(col, meta.Rows)
	}
	err = r.WithChunk(id, meta, meta.Columns[at].Chunk, func(src []byte) error {
		if meta.Columns[at].Shredded {
			v, err = shred.Decode(meta.Rows, src)
		} else {
			v, err = encoding.Decode(meta.Columns[at].StoredType(c.Type), meta.Rows, src)
		}
		return err
	})
	if err != nil {
		return nil, r.Failed(id, fmt.Sprintf("column %q", c.Name), err)
	}
	return r.chunk(id, meta, col).convert(v)
}

// DecodeColumns is DecodeColumn for several columns. It fetches a small segment only once.
func (r *Reader) DecodeColumns(id uint64, meta *segment.Meta, ordinals []int) ([]*columnar.Vector, error) {
	cols := make([]*columnar.Vector, len(ordinals))
	if meta.Cold != nil {
		r.PrefetchChunks(meta, ordinals...)
	}
	if meta.Parts > 1 {
		for i, col := range ordinals {
			var err error
			cols[i], err = r.DecodeColumn(id, meta, col)
			if err != nil {
				return nil, err
			}
		}
		return cols, nil
	}
	var failed error
	err := r.readPart(id, meta, 0, func(part []byte) error {
		once := r.Counting(nil)
		once.read = func(_ []byte, read func([]byte) error) error { return read(part) }
		for i, col := range ordinals {
			cols[i], failed = once.DecodeColumn(id, meta, col)
			if failed != nil {
				break
			}
		}
		return nil
	})
	if err != nil {
		return nil, r.Failed(id, "its only part", err)
	}
	return cols, failed
}

// dictionary returns the decoded dictionary of a chunk, which starts at a
// position in it. k is the chunk's key.
func (r *Reader) dictionary(k cache.Key, dt arrow.DataType, chunk *encoding.Buffer, at, entries int) (*columnar.Vector, error) {
	k.Column |= cache.Dictionary
	v, err := r.cached(k, func() (any, int64, error) {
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

// missing returns the values of a column in a segment that was written before the column was added.
func (r *Reader) missing(col, rows int) (*columnar.Vector, error) {
	if p := r.path(col); p != nil {
		documents, err := r.missing(p.Column, rows)
		if err != nil {
			return nil, err
		}
		return shred.Extract(p.Path, documents)
	}
	c := &r.table.Columns[col]
	dt := catalog.PhysicalType(c.Type)
	var v *columnar.Vector
	if r.defaultOf != nil {
		v = r.defaultOf(col)
	}
	if v == nil {
		return columnar.NewNull(dt, rows), nil
	}
	if fixednumeric.Replaces(dt, v.Type) { // The default belongs to the table before For.
		v = fixednumeric.ToNumerics(v, dt)
	} else if widening.Widens(dt, v.Type) {
		v, _ = widening.Resize(v, dt)
	}
	if !v.Const || !arrow.TypeEqual(v.Type, dt) {
		return nil, fmt.Errorf("the default of column %q is not a constant of type %s", c.Name, dt)
	}
	out := *v
	out.Len = rows
	return &out, nil
}

// KeyIndex returns the decoded key index of a segment.
func (r *Reader) KeyIndex(id uint64, meta *segment.Meta) (*segment.KeyIndex, error) {
	x, err := r.cached(r.cacheKey(id, cache.KeyIndex), func() (any, int64, error) {
		var x *segment.KeyIndex
		err := r.WithChunk(id, meta, meta.Key.Chunk, func(src []byte) (err error) {
			x, err = segment.DecodeKeyIndex(meta, src)
			return err
		})
		if err != nil {
			return nil, 0, r.Failed(id, "the key index", err)
		}
		return x, int64(x.Size()), nil
	})
	if err != nil {
		return nil, err
	}
	return x.(*segment.KeyIndex), nil
}

// SortedKeys returns the keys of a segment in order.
func (r *Reader) SortedKeys(id uint64, meta *segment.Meta) (*segment.SortedKeys, error) {
	if meta.Rows == 1 {
		return segment.SingleKey(meta.Key.Min), nil
	}
	k, err := r.cached(r.cacheKey(id, cache.SortedKeys), func() (any, int64, error) {
		index, err := r.KeyIndex(id, meta)
		if err != nil {
			return nil, 0, err
		}
		cols := make([]*columnar.Vector, len(r.table.PrimaryKey))
		for i, c := range r.table.PrimaryKey {
			cols[i], err = r.For(meta).WholeColumn(id, meta, c)
			if err != nil {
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

// Failed classifies what went wrong while reading part of a segment.
func (r *Reader) Failed(id uint64, what string, err error) error {
	if bucket.IsError(err) {
		return err
	}
	tablet := catalog.TabletID(r.space.ID())
	dropped := errors.Is(err, badger.ErrKeyNotFound) && !r.store.HasTablet(tablet)
	if dropped || errors.Is(err, badger.ErrDBClosed) || errors.Is(err, kv.ErrClosed) {
		return kv.ErrClosed
	}
	r.store.ReadFailed(tablet, id)
	return disk.Corrupted(tablet, id, what, err)
}

// withBytes calls use with a chunk's stored bytes. It verifies their checksum unless verified is set, and then sets it.
func (r *Reader) withBytes(id uint64, meta *segment.Meta, c segment.ChunkRef, verified *atomic.Bool, use func(*encoding.Buffer) error) error {
	return r.pieces(id, meta, c, int(c.Part), &encoding.Buffer{}, func(chunk *encoding.Buffer) error {
		if !verified.Load() {
			if !isIntact(meta, c, chunk) {
				return wire.ErrChecksum
			}
			verified.Store(true)
		}
		return use(chunk)
	})
}

// isIntact verifies the checksum of a chunk, unless that stays in memory and has none.
func isIntact(meta *segment.Meta, c segment.ChunkRef, chunk *encoding.Buffer) bool {
	if meta.Memory != nil && c.Checksum == 0 {
		return true
	}
	if !c.IsCold() {
		chunk.EachPiece(kv.WillRead)
	}
	return chunk.Checksum() == c.Checksum
}

func (r *Reader) readPart(id uint64, meta *segment.Meta, part int, use func([]byte) error) error {
	if meta.Memory != nil {
		return use(meta.Memory[part])
	}
	r.countRead()
	return r.read(r.space.Key(PartKey(meta.Locate(id, part))), use)
}

// pieces collects a chunk's pieces from a part on. Calls nest, so that all of
// them stay valid.
func (r *Reader) pieces(id uint64, meta *segment.Meta, c segment.ChunkRef, part int, chunk *encoding.Buffer, use func(*encoding.Buffer) error) error {
	if c.IsCold() {
		return r.coldPiece(meta, c, chunk, use)
	}
	if part >= meta.Parts {
		return wire.ErrShort
	}
	return r.readPart(id, meta, part, func(value []byte) error {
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

// WithChunk calls use with a chunk's verified bytes. use must not retain them, because they may point into Badger's
// memory.
func (r *Reader) WithChunk(id uint64, meta *segment.Meta, c segment.ChunkRef, use func([]byte) error) error {
	return r.pieces(id, meta, c, int(c.Part), &encoding.Buffer{}, func(chunk *encoding.Buffer) error {
		if !isIntact(meta, c, chunk) {
			return wire.ErrChecksum
		}
		return chunk.Whole(use)
	})
}

package chunks

import (
	"fmt"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/sqlstate"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/segment"
)

// storedChunk is the chunk of one column of one segment. The errors of its methods still have to pass through failed.
type storedChunk struct {
	r       *Reader
	id      uint64
	meta    *segment.Meta
	col, at int              // the ordinal in the table, and the index in the segment or -1
	path    *pathColumn      // not nil if the column is a path of the chunk
	piece   *piece           // not nil if the values are those of a piece of the chunk
	pinned  *encoding.Buffer // all bytes of that chunk, if the caller has them at hand
}

func (r *Reader) chunk(id uint64, meta *segment.Meta, col int) storedChunk {
	c := storedChunk{r: r, id: id, meta: meta, col: col, path: r.path(col)}
	if c.path != nil {
		col = c.path.Column
	}
	c.at = meta.ColumnIndex(r.table.ColumnID(col))
	return c
}

func (c storedChunk) stored() *segment.ColumnMeta {
	if c.piece != nil {
		return &c.piece.meta
	}
	return &c.meta.Columns[c.at]
}

func (c storedChunk) ref() segment.ChunkRef {
	ref := c.meta.Columns[c.at].Chunk
	if p := c.piece; p != nil {
		ref = c.meta.Within(ref, int(p.Offset), int(p.Offset+p.Size))
		ref.Checksum = p.Checksum
	}
	return ref
}

func (c storedChunk) rows() int {
	if c.piece != nil {
		return c.piece.Rows
	}
	return c.meta.Rows
}

func (c storedChunk) storedType() arrow.DataType {
	switch {
	case c.piece != nil:
		return c.piece.Type
	case c.path != nil:
		return c.path.Type()
	}
	return c.stored().StoredType(c.r.table.Columns[c.col].Type)
}

func (c storedChunk) hasDirectory() bool { return c.stored().Directory.Size > 0 && !c.computed() }

// key returns a cache key of the chunk, with a flag for its Column.
func (c storedChunk) key(flag int32) cache.Key {
	k := ColumnKey(c.r.instance, c.id, c.meta, c.at)
	switch k.Column |= flag; {
	case c.piece != nil:
		k.Part[0] = uint64(c.piece.index) + 1
	case c.path != nil:
		k.Part = c.path.part
	default:
		k.Part = typePart(c.r.table.Columns[c.col].Type)
	}
	return k
}

// failed names the chunk in an error that says that it is corrupt.
func (c storedChunk) failed(err error) error {
	if err == nil || sqlstate.CodeOf(err) == sqlstate.SerializationFailure { // see convert
		return err
	}
	return c.r.named(c.id, fmt.Sprintf("column %q", c.r.table.Columns[c.col].Name), err)
}

// inPlace calls use with the bytes [from, to) of the chunk, which are not verified.
func (c storedChunk) inPlace(from, to int, use func(*encoding.Buffer) error) error {
	ref := c.meta.Within(c.ref(), from, to)
	if c.inLocalDirectory(to) {
		ref = c.meta.LocalDirectory(c.at, from, to)
	}
	return c.r.pieces(c.id, c.meta, ref, int(ref.Part), &encoding.Buffer{}, use)
}

// fetch is inPlace for a caller that reads all those bytes.
func (c storedChunk) fetch(from, to int, use func(*encoding.Buffer) error) error {
	if c.isCold() {
		return c.inPlace(from, to, use)
	}
	return c.inPlace(from, to, func(src *encoding.Buffer) error {
		src.EachPiece(kv.WillRead)
		return use(src)
	})
}

// layout is how a chunk divides into blocks. For a chunk of an old format, those are the ranges that decode separately.
type layout struct {
	*encoding.Directory     // nil for an old format and for a computed column
	blockRows           int // 0 if the chunk decodes only as a whole
	// verified marks the blocks that a point read has verified. Scans verify all that they fetch.
	verified []atomic.Bool
}

func (l *layout) size() int64 {
	if l.Directory == nil {
		return entryBytes
	}
	return int64(entryBytes + l.Size() + 4*len(l.verified))
}

// entryBytes is about what the cache's own records of a value take.
const entryBytes = 256

// readRange is an encoding.RangeFunc.
func (c storedChunk) readRange(from, to int, use func([]byte) error) error {
	return c.fetch(from, to, func(src *encoding.Buffer) error { return src.Whole(use) })
}

func newLayout(d *encoding.Directory) *layout {
	return &layout{d, d.BlockRows(), make([]atomic.Bool, d.Blocks())}
}

func (c storedChunk) readDirectory() (*layout, error) { return c.parseDirectory(c.readRange) }

func (c storedChunk) parseDirectory(read encoding.RangeFunc) (*layout, error) {
	m := c.stored()
	d, err := encoding.ReadDirectory(c.storedType(), c.rows(), int(m.Chunk.Size), m.Directory, read)
	if err != nil {
		return nil, err
	}
	return newLayout(d), nil
}

// directory is readDirectory through the cache.
func (c storedChunk) directory() (*layout, error) {
	v, err := c.r.cached(c.key(cache.Directory), func() (any, int64, error) {
		l, err := c.readDirectory()
		if err != nil {
			return nil, 0, err
		}
		return l, l.size(), nil
	})
	l, _ := v.(*layout)
	return l, err
}

// load returns the whole column in the cache's form. l is nil unless the caller has the layout already.
func (c storedChunk) load(l *layout) (column *encoding.Column, err error) {
	if c.computed() {
		d, err := c.documents()
		if err != nil {
			return nil, err
		}
		return d.computeWhole(d)
	}
	if c.hasDirectory() && l == nil {
		l, err = c.readDirectory()
	}
	switch {
	case err != nil:
	case c.hasDirectory():
		err = c.fetch(l.Start(0), l.Start(l.Blocks()), func(src *encoding.Buffer) (err error) {
			column, err = l.Load(src)
			return err
		})
	default:
		err = c.r.WithChunk(c.id, c.meta, c.ref(), func(src []byte) (err error) {
			column, err = encoding.Load(c.storedType(), c.rows(), src)
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	return c.convertColumn(column)
}

// whole is load through the cache.
func (c storedChunk) whole() (*encoding.Column, error) {
	v, err := c.r.cached(c.valuesKey(), func() (any, int64, error) { return sized(c.load(nil)) })
	column, _ := v.(*encoding.Column)
	return column, err
}

// sized returns a column as the cache wants it from a load.
func sized(c *encoding.Column, err error) (any, int64, error) {
	if err != nil {
		return nil, 0, err
	}
	decoded, packed := c.Memory()
	return c, entryBytes + cache.VectorSize(decoded) + int64(packed), nil
}

// cachedSize estimates the size of the whole column in the cache.
func (c storedChunk) cachedSize() int64 {
	if c.path != nil && c.piece == nil {
		const usualBytes = 2 // Only the chunk's header would tell.
		return usualBytes * int64(c.rows())
	}
	m, dt := c.stored(), c.storedType()
	width := columnar.Width(dt)
	if columnar.Packable(dt) || dt.ID() == arrow.FLOAT64 {
		width = 0 // about as large as it is stored
	}
	return max(int64(m.Chunk.Size), int64(m.Directory.Expanded), int64(width*c.rows()))
}

// CachedSize estimates the size of a whole column of a segment in the cache.
func (r *Reader) CachedSize(meta *segment.Meta, col int) int64 {
	if c := r.chunk(0, meta, col); c.at >= 0 {
		return c.cachedSize()
	}
	return 0
}

package chunks

import (
	"bytes"
	"fmt"
	"sync"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/base/wire"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/segment"
	"skein/storage/internal/shred"
)

// A column is computed if it is a path, or if its documents are shredded. This file serves the point reads of such columns.

func (c storedChunk) computed() bool { return c.piece == nil && (c.path != nil || c.stored().Shredded) }

// piece is a chunk within a shredded chunk.
type piece struct {
	*shred.Piece
	index int
	meta  segment.ColumnMeta // without a location, which differs among the segments that share the chunk
}

// bytesIn returns the piece's part of its chunk, which it verifies once.
func (p *piece) bytesIn(chunk *encoding.Buffer) ([]byte, error) {
	src, err := chunk.Slice(int(p.Offset), int(p.Offset+p.Size))
	if err == nil && !p.meta.Verified.Load() {
		if kv.WillRead(src); uint32(xxhash.Sum64(src)) != p.Checksum {
			return nil, wire.ErrChecksum
		}
		p.meta.Verified.Store(true)
	}
	return src, err
}

// shreddedChunk is what the cache holds as the directory of such a chunk.
type shreddedChunk struct {
	header *shred.Header
	pieces []piece
}

func (c storedChunk) readHeader() (_ any, size int64, err error) {
	m, s := c.stored(), new(shreddedChunk)
	err = c.fetch(0, int(m.Directory.Size), func(src *encoding.Buffer) error {
		if src.Checksum() != m.Directory.Checksum {
			return fmt.Errorf("the list of paths: %w", wire.ErrChecksum)
		}
		return src.Whole(func(src []byte) (err error) {
			s.header, err = shred.ReadHeader(c.meta.Rows, int(m.Chunk.Size), src)
			return err
		})
	})
	if err != nil {
		return nil, 0, err
	}
	s.pieces = make([]piece, len(s.header.Pieces))
	for i := range s.pieces {
		p := &s.pieces[i]
		p.Piece, p.index = &s.header.Pieces[i], i
		p.meta.Chunk.Size, p.meta.Directory = p.Size, p.Directory
	}
	return s, int64(entryBytes + s.header.Size() + len(s.pieces)*int(unsafe.Sizeof(piece{}))), nil
}

// documents is the chunk that a column is computed from. It is the shred.Store of point reads.
type documents struct {
	chunk  storedChunk // of the jsonb column
	pieces []piece     // nil if that is text
	plan   *shred.Plan
}

func (c storedChunk) documents() (*documents, error) {
	d := &documents{chunk: c}
	if c.path != nil {
		d.chunk.col, d.chunk.path = c.path.Column, nil
	}
	if m := c.stored(); !m.Shredded {
		d.plan = shred.TextHeader(c.meta.Rows, m.ExpandedBytes()).Plan(c.path.Path)
		return d, nil
	}
	v, err := c.r.cached(d.chunk.key(cache.Directory), d.chunk.readHeader)
	if err != nil {
		return nil, err
	}
	s := v.(*shreddedChunk)
	d.pieces, d.plan = s.pieces, s.header.Documents()
	if c.path != nil {
		d.plan = s.header.Plan(c.path.Path)
	}
	return d, nil
}

func (d *documents) piece(index int) storedChunk {
	c := d.chunk
	if d.pieces != nil {
		c.piece = &d.pieces[index]
	}
	return c
}

// fewDistinct reports whether the documents are text of which a path is cheap to find in all rows.
func (d *documents) fewDistinct() (bool, error) {
	m := d.chunk.stored()
	if m.Shredded || !d.chunk.hasDirectory() {
		return !m.Shredded && (m.Format.HasBlocks() || m.Chunk.Size <= smallChunk), nil
	}
	l, err := d.chunk.directory()
	return err == nil && l.Coded(), err
}

// Bytes implements shred.Store.
func (d *documents) Bytes(piece int) ([]byte, error) {
	c := d.piece(piece)
	if c.pinned != nil {
		return c.piece.bytesIn(c.pinned)
	}
	v, err := c.r.cached(c.key(cache.Converted), func() (v any, size int64, err error) {
		err = c.r.WithChunk(c.id, c.meta, c.ref(), func(src []byte) error {
			v, size = bytes.Clone(src), entryBytes+int64(len(src))
			return nil
		})
		return v, size, err
	})
	src, _ := v.([]byte)
	return src, err
}

// Values implements shred.Store. It stops at the end of a block, because joining blocks would drop their dictionary.
func (d *documents) Values(piece, from, to int) (*columnar.Vector, error) {
	c := d.piece(piece)
	if !c.hasDirectory() {
		return c.valuesIn(from, to)
	}
	if whole, ok := c.r.ifCached(c.valuesKey()); ok {
		return whole.(*encoding.Column).Range(from, to), nil
	}
	if c.pinned != nil && c.piece.Size >= largePiece {
		if v, err := c.withOwnEntries(from, to); v != nil || err != nil {
			return v, err
		}
	}
	l, err := c.directory()
	if err != nil {
		return nil, err
	}
	first := from % l.blockRows
	return c.rangeOfStoredBlock(l, from/l.blockRows, first, min(first+to-from, l.blockRows))
}

// largePiece is the size from which a piece's dictionary may take longer to decode than all else in a point read.
const largePiece = 32 << 10

// withOwnEntries is Values for a pinned piece, without decoding its whole dictionary. It returns nil if that gains nothing.
func (c storedChunk) withOwnEntries(from, to int) (*columnar.Vector, error) {
	if _, decoded := c.r.store.Cache().Peek(c.key(cache.Directory)); decoded {
		return nil, nil
	}
	p := c.piece
	found, err := c.r.cached(c.key(cache.Dictionary), func() (any, int64, error) {
		d, err := encoding.ReadCodeDirectory(p.Type, p.Rows, int(p.Size), p.Directory, c.readRange)
		if d == nil {
			return nil, entryBytes, err
		}
		l := newLayout(d)
		return l, l.size(), nil
	})
	l, ok := found.(*layout)
	if !ok {
		return nil, err
	}
	block, first := from/l.blockRows, from%l.blockRows
	src, err := l.verifiedOnce(block, c.pinned, int(p.Offset)+l.Start(block))
	if err != nil {
		return nil, err
	}
	v, err := l.DecodeRange(block, src, first, min(first+to-from, l.blockRows))
	if err != nil {
		return nil, err
	}
	if ok, err := l.SetEntries(v, c.pinned, int(p.Offset)); !ok {
		return nil, err
	}
	return v, nil
}

var pathReaders = sync.Pool{New: func() any { return new(shred.Reader) }}

// compute returns the rows [from, to) of the column as an immutable vector.
func (d *documents) compute(store shred.Store, from, to int) (*columnar.Vector, error) {
	r := pathReaders.Get().(*shred.Reader)
	r.Open(d.plan, store)
	v, err := r.Read(from, to)
	r.Detach()
	r.Close()
	pathReaders.Put(r)
	return v, err
}

// maxPinnedBytes is the size up to which all parts of a chunk are fetched once, and not for each of its pieces.
const maxPinnedBytes = 4 * segment.MaxPartBytes

// computeFew is compute for a point read.
func (d *documents) computeFew(from, to int) (v *columnar.Vector, err error) {
	size := int(d.chunk.stored().Chunk.Size)
	if size > maxPinnedBytes || !d.plan.Assembles() || d.chunk.isCold() {
		return d.compute(d, from, to)
	}
	err = d.chunk.inPlace(0, size, func(chunk *encoding.Buffer) (err error) {
		pinned := *d
		pinned.chunk.pinned = chunk
		v, err = pinned.compute(&pinned, from, to)
		return err
	})
	return v, err
}

// wholeReaders keep the codes of a whole segment, which a point read must not take along into its result.
var wholeReaders = sync.Pool{New: func() any { return new(shred.Reader) }}

// computeWhole returns the whole column in the cache's form.
func (d *documents) computeWhole(store shred.Store) (*encoding.Column, error) {
	if piece, ok := d.plan.Piece(); ok {
		return d.piece(piece).load(nil)
	}
	r := wholeReaders.Get().(*shred.Reader)
	defer wholeReaders.Put(r)
	r.Open(d.plan, store)
	defer r.Close()
	defer r.DetachAllButCodes()
	v, err := r.Read(0, d.chunk.meta.Rows)
	if err != nil {
		return nil, err
	}
	return encoding.Pack(v)
}

// computedRange returns the rows [from, to) of a computed column. An object reads many pieces, so it is computed and
// cached with the others of its page.
func (c storedChunk) computedRange(from, to int) (*columnar.Vector, error) {
	d, err := c.documents()
	if err != nil {
		return nil, err
	}
	if piece, ok := d.plan.Piece(); ok {
		return d.piece(piece).valuesIn(from, to)
	}
	per := d.plan.PageRows()
	key := c.key(0).DecodedBlock(from / per)
	if d.plan.Sparse() {
		per, key = 1, key.DecodedBlock(c.meta.Rows+from) // No page has this number.
	}
	first := from / per * per
	if !d.plan.Assembles() || to > first+per {
		return d.computeFew(from, to)
	}
	page, err := c.r.cached(key, func() (any, int64, error) {
		v, err := d.computeFew(first, min(first+per, c.meta.Rows))
		if err != nil {
			return nil, 0, err
		}
		return sized(encoding.Decoded(encoding.Trimmed(v)), nil)
	})
	if err != nil {
		return nil, err
	}
	return page.(*encoding.Column).Range(from-first, to-first), nil
}

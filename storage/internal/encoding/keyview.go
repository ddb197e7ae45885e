package encoding

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
)

// KeyView gives random access to the values of a primary key column's chunk.
type KeyView struct {
	encoding encoding
	packed   PackedView
	block    Buffer // see ResetBlock
	plain    *Buffer
	rows     int // of an encNumerics chunk
	dict     *columnar.Vector
	first    int64 // of a cascade, which must be a sequence
	step     int64
	word     [2]uint64 // the value
	one      columnar.Vector
	cols     [1]*columnar.Vector
}

// Reset points the view at a chunk. It returns false if the encoding has no random
// access. The dict callback is that of DecodeRange.
func (c *KeyView) Reset(dt arrow.DataType, rows int, chunk *Buffer, dict func(at, entries int) (*columnar.Vector, error)) (ok bool, err error) {
	head, err := chunk.Slice(0, 2)
	if err != nil {
		return false, err
	}
	c.encoding = encoding(head[0])
	c.one = columnar.Vector{Type: dt, Len: 1}
	c.cols[0] = &c.one
	w := columnar.Width(dt)
	switch {
	case head[1]&flagHasNulls != 0:
		return false, fmt.Errorf("a key column with nulls")
	case c.encoding == encPacked && coltype.IsNumeric(dt):
		c.one.Data = columnar.Bytes(c.word[:1])
		setWordOffsets(&c.one)
		return true, c.packed.Reset(chunk, 2, rows)
	case c.encoding == encNumerics:
		c.plain, c.rows = chunk, rows
		return true, nil
	case c.encoding == encPacked && w <= 8:
		c.one.Data = columnar.Bytes(c.word[:])[:w]
		return true, c.packed.Reset(chunk, 2, rows)
	case c.encoding == encPlain && head[1]&flagCompressed == 0 && w > 0 && w <= 16:
		if chunk.size != 2+rows*w {
			return false, fmt.Errorf("%d values of %d bytes in %d bytes", rows, w, chunk.size-2)
		}
		c.plain, c.one.Data = chunk, columnar.Bytes(c.word[:])[:w]
		return true, nil
	case c.encoding == encDict && w == 0:
		return true, c.resetDict(dt, rows, chunk, dict)
	case c.encoding == encConst:
		body, err := chunk.Slice(2, chunk.size)
		if err != nil {
			return false, err
		}
		v, err := decodeConst(dt, 1, body)
		if err == nil {
			c.one = *v
		}
		return true, err
	}
	return false, nil
}

// ResetBlock is Reset for a verified block of a chunk. Rows then count from the block's first.
func (c *KeyView) ResetBlock(d *Directory, block int, src []byte) (ok bool, err error) {
	c.block = Buffer{piece: src, size: len(src)}
	ok, err = c.Reset(d.dt, d.rowsIn(block), &c.block, func(at, entries int) (*columnar.Vector, error) {
		return DecodeDictionary(d.dt, &c.block, at, entries)
	})
	if err == nil && c.encoding == encCascade {
		return c.resetSequence(src)
	}
	if err != nil || c.encoding != encCodes || !d.Coded() {
		return ok, err
	}
	c.dict = d.dict
	return true, c.packed.Reset(&c.block, 2, d.rowsIn(block))
}

// resetSequence reports whether a block of encCascade without NULLs is a sequence, as that of a serial key is.
func (c *KeyView) resetSequence(src []byte) (ok bool, err error) {
	width := columnar.Width(c.one.Type)
	fitsWord, isSequence := 0 < width && width <= 8, len(src) > 2 && src[1] == 0 && method(src[2]) == bySequence
	if !fitsWord || !isSequence {
		return false, nil
	}
	r := blockReader{src: src[3:]}
	c.first, c.step, c.one.Data = r.varint(), r.varint(), columnar.Bytes(c.word[:])[:width]
	return true, r.err
}

func (c *KeyView) resetDict(dt arrow.DataType, rows int, chunk *Buffer, dict func(at, entries int) (*columnar.Vector, error)) error {
	n, err := chunk.Uint32(2)
	if err != nil {
		return err
	}
	if n == 0 || n > maxDictionary {
		return fmt.Errorf("dictionary of %d entries of type %s", n, dt)
	}
	if err := c.packed.Reset(chunk, 6, rows); err != nil {
		return err
	}
	c.dict, err = dict(c.packed.end(), int(n))
	return err
}

// AppendKey appends the key encoding of a row's value.
func (c *KeyView) AppendKey(dst []byte, row int) ([]byte, error) {
	switch c.encoding {
	case encPlain:
		w := len(c.one.Data)
		b, err := c.plain.Slice(2+row*w, 2+row*w+w)
		if err != nil {
			return nil, err
		}
		copy(c.one.Data, b)
	case encNumerics:
		if err := numericsRange(&c.one, c.rows, c.plain, 2, row, row+1); err != nil {
			return nil, err
		}
	case encPacked:
		x, err := c.packed.At(row)
		if err != nil {
			return nil, err
		}
		c.word[0] = uint64(x) // little endian: the low bytes are the value
	case encCascade:
		c.word[0] = uint64(c.first + int64(row)*c.step)
	case encDict, encCodes:
		x, err := c.packed.At(row)
		if err != nil {
			return nil, err
		}
		if x < 0 || int(x) >= c.dict.Len {
			return nil, fmt.Errorf("code %d of a dictionary of %d", x, c.dict.Len)
		}
		c.cols[0] = c.dict
		return catalog.AppendKey(dst, c.cols[:], int(x)), nil
	}
	return catalog.AppendKey(dst, c.cols[:], 0), nil
}

package encoding

import (
	"encoding/binary"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// This file joins all blocks of a chunk into one vector or Column.

// blockFunc returns the verified bytes of a block. They stay valid while the blocks are joined.
type blockFunc func(block int) ([]byte, error)

// decodeBlocks is Decode for a chunk with a directory.
func decodeBlocks(dt arrow.DataType, rows int, src []byte) (*columnar.Vector, error) {
	d, blocks, err := openWhole(dt, rows, src)
	if err != nil {
		return nil, err
	}
	return d.decode(blocks)
}

// Load verifies all blocks and returns their Column. src has the chunk's bytes from Start(0) on.
func (d *Directory) Load(src *Buffer) (*Column, error) {
	return d.load(func(b int) ([]byte, error) {
		block, err := src.Slice(d.Start(b)-d.Start(0), d.Start(b+1)-d.Start(0))
		if err != nil {
			return nil, err
		}
		return block, d.Verify(b, block)
	})
}

// LoadVerified is Load for blocks that the caller has verified.
func (d *Directory) LoadVerified(blocks func(block int) []byte) (*Column, error) {
	return d.load(func(b int) ([]byte, error) { return blocks(b), nil })
}

func (d *Directory) storedBytes() int { return d.Start(d.Blocks()) - d.Start(0) }

func (d *Directory) load(blocks blockFunc) (*Column, error) {
	if d.worthPacking() {
		if c, err := d.joinPacked(blocks); c != nil || err != nil {
			return c, err
		}
	}
	v, err := d.decode(blocks)
	if err != nil {
		return nil, err
	}
	if coltype.LayoutOf(d.dt) == coltype.Float64 && d.worthPacking() { // Another encoding may hide short decimals.
		chunk, _, err := (&Encoder{Format: Unblocked}).Encode(nil, v)
		if err != nil {
			return nil, err
		}
		return Load(d.dt, d.rows, chunk)
	}
	return Decoded(v), nil
}

func (d *Directory) worthPacking() bool {
	switch layout := packedLayout(d.dt); {
	case d.BlockRows()%FrameRows != 0:
		return false
	case d.Coded() || coltype.IsNumeric(d.dt):
		return true
	default:
		number := layout == coltype.Int32 || layout == coltype.Int64 || layout == coltype.Float64
		return number && packingPays(d.dt, d.rows, d.storedBytes())
	}
}

// joinMemory is what joinPacked reuses. The size of the frames is known only at the end, and new memory costs far more than
// a second copy. MaxRows bounds it.
type joinMemory struct {
	scratch        Scratch
	repacked, bits []byte
}

var joinMemories = sync.Pool{New: func() any { return new(joinMemory) }}

// joinPacked returns nil if a block cannot be packed like the others.
func (d *Directory) joinPacked(blocks blockFunc) (*Column, error) {
	c := &Column{vector: &columnar.Vector{Type: d.dt, Len: d.rows, Dict: d.dict}, width: 8, words: coltype.IsNumeric(d.dt)}
	if d.Coded() || columnar.Width(d.dt) == 4 {
		c.width, c.words = 4, false
	}
	c.frames = make([]packedFrame, 0, (d.rows+FrameRows-1)/FrameRows)
	m := joinMemories.Get().(*joinMemory)
	defer func() {
		m.scratch = Scratch{values: m.scratch.values} // The rest may refer to the store's memory.
		joinMemories.Put(m)
	}()
	c.bits = m.bits[:0]
	for b := range d.Blocks() {
		src, err := blocks(b)
		if err != nil {
			return nil, err
		}
		block, err := d.View(&m.scratch, b, src)
		if err != nil {
			return nil, err
		}
		if block.frames == nil {
			m.repacked, err = block.pack(m.repacked[:0], c)
			if m.repacked == nil {
				return nil, err
			}
		} else if block.vector.Dict != d.dict || !c.appendDecimals(block.scaled, b<<d.shift) {
			return nil, nil
		}
		c.appendFrames(block)
		setValid(c.vector, b<<d.shift, block.vector.Valid, block.vector.Len)
	}
	m.bits, c.bits = c.bits, cloneBytes(c.bits[:len(c.bits)+packSlack])
	return c, nil
}

// pack gives a decoded block frames like those of the column that it is to join. It returns their memory, which it appends
// to dst, or nil if the values are no integers.
func (c *Column) pack(dst []byte, like *Column) (_ []byte, err error) {
	v := c.vector
	if v.Const {
		if v, err = v.Flatten(); err != nil {
			return nil, err
		}
		c.words = like.words && numericvec.Words(v, v.Len) != nil
	}
	switch {
	case v.Dict != like.vector.Dict:
		return nil, nil
	case v.Dict != nil:
		dst = AppendPacked(dst, v.Codes[:v.Len])
	case v.NullCount() == v.Len:
		dst = AppendPacked(dst, make([]uint8, v.Len))
	case c.words != like.words || coltype.LayoutOf(v.Type) == coltype.Float64:
		return nil, nil
	case like.width == 4:
		dst = AppendPacked(dst, columnar.Values[int32](v)[:v.Len])
	default:
		dst = AppendPacked(dst, columnar.Values[int64](v)[:v.Len])
	}
	c.vector = v
	if _, err = c.viewFrames(dst); err != nil {
		return nil, err
	}
	return dst, nil
}

// appendFrames copies the frames of a block, and leaves room for packSlack.
func (c *Column) appendFrames(block *Column) {
	for _, f := range block.frames {
		f.at += uint32(len(c.bits))
		c.frames = append(c.frames, f)
	}
	c.bits = append(withRoom(c.bits, len(block.bits)), block.bits[:len(block.bits)-packSlack]...)
}

// appendDecimals adds the exceptions of a block, if it has doubles. It returns false if their scale is not the column's.
func (c *Column) appendDecimals(block *decimals, firstRow int) bool {
	if block == nil {
		return true
	}
	if c.scaled == nil {
		c.scaled = &decimals{scale: block.scale}
	}
	for i := range block.count() {
		c.scaled.rows = binary.LittleEndian.AppendUint32(c.scaled.rows, uint32(firstRow+block.row(i)))
	}
	c.scaled.exceptions = append(c.scaled.exceptions, block.exceptions...)
	return c.scaled.scale == block.scale
}

// setValid sets the validity of n rows of v. A nil bitmap says that they are not NULL.
func setValid(v *columnar.Vector, at int, valid []byte, n int) {
	if valid == nil {
		return
	}
	if v.Valid == nil {
		v.Valid = columnar.NewBitmap(v.Len)
	}
	columnar.CopyBits(v.Valid, at, valid, 0, n)
}

func cloneBytes(b []byte) []byte { return append(alloc.Uncleared[byte](len(b))[:0], b...) }

func (d *Directory) decode(blocks blockFunc) (*columnar.Vector, error) {
	if d.Coded() || columnar.Width(d.dt) > 0 {
		return d.decodeFixed(blocks)
	}
	// A decoder may write a little past its strings. The ratio bounds what a malformed directory can allocate.
	const overhang, maxRatio = 4 << 10, 1024
	var a Assembly
	a.Reset(d.dt, d.rows)
	if coltype.IsNumeric(d.dt) {
		a.vector.Data = alloc.Uncleared[byte](numeric.WordBytes * d.rows)[:0]
	} else if size := min(d.expanded-4*d.rows, d.storedBytes()*maxRatio); size > 0 && isText(d.dt) {
		a.vector.Data = alloc.Uncleared[byte](size + overhang)[:0]
	}
	for b := range d.Blocks() {
		src, err := blocks(b)
		if err == nil {
			err = a.AppendBlock(d, b, src, nil)
		}
		if err != nil {
			return nil, err
		}
	}
	v := *a.Vector()
	if cap(v.Data) > len(v.Data)+len(v.Data)/4+overhang { // The cache counts only the length.
		v.Data = cloneBytes(v.Data)
	}
	v.Data = slices.Clip(v.Data)
	return &v, nil
}

// decodeFixed decodes codes, or values of a fixed width.
func (d *Directory) decodeFixed(blocks blockFunc) (*columnar.Vector, error) {
	width := columnar.Width(d.dt)
	if d.Coded() {
		width = 4
	}
	out := &columnar.Vector{Type: d.dt, Len: d.rows, Data: alloc.Uncleared[byte](d.rows * width)}
	for b := range d.Blocks() {
		v := &columnar.Vector{Type: d.dt, Len: d.rowsIn(b)}
		place := out.Data[b<<d.shift*width:][:v.Len*width]
		src, err := blocks(b)
		if err == nil {
			err = d.decodeInto(v, place, src)
		}
		if err == nil && v.Const {
			v, err = v.Flatten()
		}
		if err != nil {
			return nil, err
		}
		if d.Coded() {
			v.Data = columnar.Bytes(v.Codes)
		}
		copy(place, v.Data) // free if the decoder has used the place
		setValid(out, b<<d.shift, v.Valid, v.Len)
	}
	if d.Coded() {
		out.Codes, out.Dict, out.Data = columnar.Values[int32](out), d.dict, nil
	}
	return out, nil
}

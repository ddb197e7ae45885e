package columnar

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/bitmap"
	"skein/internal/types/coltype"
)

// NewConst returns a constant vector of n rows. data is the one value's bytes:
// its text for utf8 and binary, else its little-endian image. It is not copied.
func NewConst(dt arrow.DataType, data []byte, n int) *Vector {
	v := &Vector{Type: dt, Len: n, Const: true, Data: data}
	if coltype.LayoutOf(dt) == coltype.Bytes {
		v.Offsets = []int32{0, int32(len(data))}
	}
	return v
}

// NewNull returns n rows of NULL as a constant vector.
func NewNull(dt arrow.DataType, n int) *Vector {
	v := &Vector{Type: dt, Len: n, Const: true, Valid: []byte{0}}
	switch t := dt.(type) {
	case *arrow.StringType, *arrow.BinaryType, *coltype.JSONType, *coltype.EnumType, *coltype.NumericType, *coltype.PackedType:
		v.Offsets = []int32{0, 0}
	case *arrow.ListType:
		v.Offsets = []int32{0, 0}
		v.Children = []*Vector{emptyOf(t.Elem())}
	case *arrow.StructType:
		for _, f := range t.Fields() {
			v.Children = append(v.Children, NewNull(f.Type, 1))
		}
	default:
		v.Data = make([]byte, Width(dt))
	}
	return v
}

// emptyOf is a vector of no rows.
func emptyOf(dt arrow.DataType) *Vector {
	v := NewNull(dt, 0)
	v.Const, v.Valid, v.Data = false, nil, nil
	if v.Offsets != nil {
		v.Offsets = []int32{0}
	}
	for i, f := range v.Children {
		if dt.ID() == arrow.STRUCT {
			v.Children[i] = emptyOf(f.Type)
		}
	}
	return v
}

// Gather copies the rows that sel lists, in sel's order and with repeats, into
// dst, whose memory it reuses (nil allocates), and returns it. Dictionaries are
// shared and constants stay constant. dst must not share buffers with v unless
// it came from an earlier Gather of a constant or a dictionary.
func Gather(v *Vector, sel []int32, dst *Vector) *Vector {
	if dst == nil {
		dst = &Vector{}
	}
	if v.Const {
		*dst = *v
		dst.Len = len(sel)
		return dst
	}
	reuse := *dst
	if reuse.Const {
		reuse = Vector{} // dst does not own its buffers
	}
	*dst = Vector{Type: v.Type, Len: len(sel)}
	if v.Valid != nil {
		dst.Valid = gatherBits(reuse.Valid, v.Valid, sel)
	}
	width := Width(v.Type)
	switch {
	case v.Dict != nil:
		dst.Dict = v.Dict
		dst.Codes = resizeSlice(reuse.Codes, len(sel))
		gatherInto(dst.Codes, v.Codes, sel)
		dst.Data, dst.Offsets = reuse.Data, reuse.Offsets // kept for later reuse
	case width > 0:
		dst.Data = resize(reuse.Data, len(sel)*width)
		gatherFixed(dst.Data, v.Data, width, sel)
	case coltype.LayoutOf(v.Type) == coltype.Bytes:
		if !coltype.IsNumeric(v.Type) || !gatherWords(dst, v, sel, &reuse) {
			gatherStrings(dst, v, sel, &reuse)
		}
		dst.Codes = reuse.Codes
	case v.Type.ID() == arrow.LIST:
		gatherList(dst, v, sel)
	default:
		for _, c := range v.Children {
			dst.Children = append(dst.Children, Gather(c, sel, nil))
		}
	}
	return dst
}

func gatherBits(dst, src []byte, sel []int32) []byte {
	dst = resize(dst, BitmapBytes(len(sel)))
	bitmap.Gather(dst, 0, src, sel)
	return dst
}

func gatherInto[T any](dst, src []T, sel []int32) {
	dst = dst[:len(sel)]
	for k, i := range sel {
		dst[k] = src[i]
	}
}

type word128 struct{ a, b uint64 }

// gatherFixed copies values of a width in bytes; dst has room for len(sel).
func gatherFixed(dst, src []byte, width int, sel []int32) {
	if len(sel) == 0 {
		return
	}
	d, s := &Vector{Data: dst}, &Vector{Data: src}
	switch width {
	case 1:
		gatherInto(dst, src, sel)
	case 2:
		gatherInto(Values[uint16](d), Values[uint16](s), sel)
	case 4:
		gatherInto(Values[uint32](d), Values[uint32](s), sel)
	case 8:
		gatherInto(Values[uint64](d), Values[uint64](s), sel)
	case 16:
		gatherInto(Values[word128](d), Values[word128](s), sel)
	default:
		for k, i := range sel {
			copy(dst[k*width:(k+1)*width], src[int(i)*width:])
		}
	}
}

// gatherStrings panics beyond 2 GiB of text, which int32 offsets cannot address. A batch of BatchRows rows is far below
// that.
func gatherStrings(dst, v *Vector, sel []int32, reuse *Vector) {
	dst.Offsets = resizeSlice(reuse.Offsets, len(sel)+1)
	dst.Offsets[0] = 0
	total := 0
	for k, i := range sel {
		total += int(v.Offsets[i+1] - v.Offsets[i])
		dst.Offsets[k+1] = int32(total)
	}
	if total > math.MaxInt32 {
		panic("columnar: gathered text exceeds 2 GiB")
	}
	dst.Data = resize(reuse.Data, total)
	const short = 16 // Such a string is copied without a call. The next ones overwrite the excess.
	out, starts, data := dst.Data, dst.Offsets, v.Data
	for k, i := range sel {
		at, from, end := int(starts[k]), int(v.Offsets[i]), int(v.Offsets[i+1])
		if end-from <= short && at+short <= len(out) && from+short <= len(data) {
			word := [short]byte(data[from : from+short])
			*(*[short]byte)(out[at : at+short]) = word
		} else {
			copy(out[at:], data[from:end])
		}
	}
}

// gatherWords is gatherStrings for values of 8 bytes, which most numerics are. It returns false at another length.
func gatherWords(dst, v *Vector, sel []int32, reuse *Vector) bool {
	reuse.Offsets, reuse.Data = resizeSlice(reuse.Offsets, len(sel)+1), resize(reuse.Data, 8*len(sel))
	dst.Offsets, dst.Data = reuse.Offsets, reuse.Data
	dst.Offsets[0] = 0
	ends, words, offsets, data := dst.Offsets[1:][:len(sel)], Values[[8]byte](dst)[:len(sel)], v.Offsets, v.Data
	for k, i := range sel {
		p := data[offsets[i]:offsets[i+1]]
		if len(p) != 8 {
			return false
		}
		words[k], ends[k] = [8]byte(p), int32(8*k+8)
	}
	return true
}

func gatherList(dst, v *Vector, sel []int32) {
	dst.Offsets = make([]int32, len(sel)+1)
	for k, i := range sel {
		dst.Offsets[k+1] = dst.Offsets[k] + v.Offsets[i+1] - v.Offsets[i]
	}
	elements, total := v.Children[0], int(dst.Offsets[len(sel)])
	if width := Width(elements.Type); width > 0 && !elements.Const && elements.Valid == nil {
		data := resize(nil, total*width)
		for k, i := range sel {
			copy(data[int(dst.Offsets[k])*width:], elements.Data[int(v.Offsets[i])*width:int(v.Offsets[i+1])*width])
		}
		dst.Children = []*Vector{{Type: elements.Type, Len: total, Data: data}}
		return
	}
	rows := make([]int32, 0, total)
	for _, i := range sel {
		for j := v.Offsets[i]; j < v.Offsets[i+1]; j++ {
			rows = append(rows, j)
		}
	}
	dst.Children = []*Vector{Gather(elements, rows, nil)}
}

// Clone returns a copy that shares nothing with v but the dictionary, which is
// immutable.
func (v *Vector) Clone() *Vector {
	c := &Vector{Type: v.Type, Len: v.Len, Const: v.Const, Dict: v.Dict}
	c.Valid = append([]byte(nil), v.Valid...)
	c.Offsets = append([]int32(nil), v.Offsets...)
	c.Codes = append([]int32(nil), v.Codes...)
	data := v.Data
	if v.Dict == nil && !v.Const && len(v.Offsets) > v.Len && coltype.LayoutOf(v.Type) == coltype.Bytes {
		// A slice has the bytes of the whole vector.
		first := v.Offsets[0]
		data = data[first:v.Offsets[v.Len]]
		c.Offsets = c.Offsets[:v.Len+1]
		for i := range c.Offsets {
			c.Offsets[i] -= first
		}
	}
	c.Data = append([]byte(nil), data...)
	for _, child := range v.Children {
		c.Children = append(c.Children, child.Clone())
	}
	return c
}

// Clone returns a dense copy of the selected rows that shares nothing but
// dictionaries with b.
func (b *Batch) Clone() *Batch {
	c := &Batch{Cols: make([]*Vector, len(b.Cols)), Len: b.Rows()}
	for i, v := range b.Cols {
		if b.Sel != nil && !v.Const {
			c.Cols[i] = Gather(v, b.Sel, nil)
			continue
		}
		c.Cols[i] = v.Clone()
		c.Cols[i].Len = c.Len
	}
	return c
}

// Slice returns rows [from, to) sharing v's memory; only a bitmap that starts
// inside a byte is copied.
func (v *Vector) Slice(from, to int) *Vector {
	s := &Vector{}
	v.SliceTo(s, from, to)
	return s
}

// SliceTo is Slice with the result stored in s.
func (v *Vector) SliceTo(s *Vector, from, to int) {
	*s = *v
	s.Len = to - from
	if v.Const || (from == 0 && to == v.Len) {
		return
	}
	if v.Valid != nil {
		s.Valid = sliceBits(v.Valid, from, s.Len)
	}
	switch {
	case v.Dict != nil:
		s.Codes = v.Codes[from:to:to]
		s.Data, s.Offsets = nil, nil
	case v.Offsets != nil:
		s.Offsets = v.Offsets[from : to+1 : to+1]
	case v.Type.ID() == arrow.STRUCT:
		s.Children = make([]*Vector, len(v.Children))
		for i, c := range v.Children {
			s.Children[i] = c.Slice(from, to)
		}
	default:
		w := Width(v.Type)
		s.Data = v.Data[from*w : to*w : to*w]
	}
}

func sliceBits(bits []byte, from, n int) []byte {
	if from&7 == 0 {
		return bits[from/8 : from/8+BitmapBytes(n)]
	}
	out := make([]byte, BitmapBytes(n))
	CopyBits(out, 0, bits, from, n)
	return out
}

// Concat returns the rows of all vectors, in order, in new memory. All must have the type dt. It keeps a dictionary
// that all of them share, and decodes any other.
func Concat(dt arrow.DataType, vectors []*Vector) (*Vector, error) {
	if d := sharedDict(vectors); d != nil {
		return concatCodes(dt, vectors, d), nil
	}
	b, err := NewBuilder(dt)
	if err != nil {
		return nil, err
	}
	for _, v := range vectors {
		if err := b.AppendVector(v, nil); err != nil {
			return nil, err
		}
	}
	return b.Finish(), nil
}

func sharedDict(vectors []*Vector) *Vector {
	var d *Vector
	for i, v := range vectors {
		if v.Dict == nil || v.Const || (i > 0 && v.Dict != d) {
			return nil
		}
		d = v.Dict
	}
	return d
}

func concatCodes(dt arrow.DataType, vectors []*Vector, dict *Vector) *Vector {
	out := &Vector{Type: dt, Dict: dict}
	nulls := false
	for _, v := range vectors {
		out.Codes = append(out.Codes, v.Codes[:v.Len]...)
		nulls = nulls || v.Valid != nil
	}
	out.Len = len(out.Codes)
	if !nulls {
		return out
	}
	out.Valid = NewBitmap(out.Len)
	at := 0
	for _, v := range vectors {
		if v.Valid != nil {
			CopyBits(out.Valid, at, v.Valid, 0, v.Len)
		}
		at += v.Len
	}
	return out
}

// Flatten returns v without a dictionary and without Const: a vector of v.Len
// plain values. A vector that already is plain is returned as it is.
func (v *Vector) Flatten() (*Vector, error) {
	if !v.Const && v.Dict == nil {
		return v, nil
	}
	if !v.Const && v.Valid == nil && v.Dict.Len <= v.Len {
		if flat := flattenShortEntries(v); flat != nil {
			return flat, nil
		}
	}
	b, err := NewBuilder(v.Type)
	if err != nil {
		return nil, err
	}
	if v.Const && b.width > 0 && v.Valid == nil {
		data := make([]byte, v.Len*b.width)
		for i := 0; i < len(data); i += b.width {
			copy(data[i:], v.Data)
		}
		return &Vector{Type: v.Type, Len: v.Len, Data: data}, nil
	}
	if err := b.AppendVector(v, nil); err != nil {
		return nil, err
	}
	return b.Finish(), nil
}

// flattenShortEntries flattens a dictionary vector without NULLs by copies of one size,
// which need no branch. It returns nil if an entry is too long for that.
func flattenShortEntries(v *Vector) *Vector {
	const short = 32
	if v.Len > math.MaxInt32/short {
		return nil
	}
	entries, lengths := make([][short]byte, v.Dict.Len), make([]int32, v.Dict.Len)
	for i := range entries {
		entry := v.Dict.BytesAt(i)
		if len(entry) > short {
			return nil
		}
		lengths[i] = int32(copy(entries[i][:], entry))
	}
	codes, offsets, total := v.Codes[:v.Len], make([]int32, v.Len+1), int32(0)
	for i, code := range codes {
		total += lengths[code]
		offsets[i+1] = total
	}
	data := make([]byte, int(total)+short)
	for i, code := range codes {
		*(*[short]byte)(data[offsets[i]:]) = entries[code]
	}
	return &Vector{Type: v.Type, Len: v.Len, Data: data[:total], Offsets: offsets}
}

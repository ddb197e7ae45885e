package flightproto

import (
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/base/bitmap"
)

// flatColumn collects values of fixed width, or strings, as Arrow has them: without constants and
// dictionaries. It keeps its memory from message to message.
type flatColumn struct {
	columnar.Vector
	picked columnar.Vector
}

// flatColumns are the columns of one message. The transport can send from their memory, and then
// returns them to idleColumns.
type flatColumns struct {
	list []flatColumn
	tail []byte // the last bytes of the body
}

var idleColumns = sync.Pool{New: func() any { return new(flatColumns) }}

const (
	// minZeroCopyBytes is the smallest body that is sent without a further copy.
	minZeroCopyBytes = 64 << 10
	// pooledBytes exceeds the capacity below which gRPC does not return a buffer.
	pooledBytes = 2 << 10
)

// seal returns the pieces of a body with the last byte in a piece of its own, which the transport will return.
func (f *flatColumns) seal(body [][]byte) [][]byte {
	body = slices.DeleteFunc(body, func(piece []byte) bool { return len(piece) == 0 })
	last := &body[len(body)-1]
	f.tail = append(slices.Grow(f.tail[:0], pooledBytes), (*last)[len(*last)-1])
	*last = (*last)[:len(*last)-1]
	return append(body, f.tail)
}

// Get implements mem.BufferPool. The transport does not call it.
func (*flatColumns) Get(length int) *[]byte { return new(make([]byte, length)) }

// Put implements mem.BufferPool.
func (f *flatColumns) Put(*[]byte) { idleColumns.Put(f) }

// flatType returns the type in which the values of a vector are collected for a field.
func flatType(vector, field arrow.DataType) arrow.DataType {
	narrow, _ := vector.(*arrow.Decimal64Type)
	if wide, ok := field.(*arrow.Decimal128Type); ok && narrow != nil && narrow.Scale == wide.Scale {
		return field
	}
	return vector
}

func (c *flatColumn) reset(dt arrow.DataType) {
	c.Vector = columnar.Vector{Type: dt, Data: c.Data[:0], Offsets: c.Offsets[:0]}
	if columnar.Width(dt) == 0 {
		c.Offsets = append(c.Offsets, 0)
	}
}

// extend adds n unspecified bytes to Data and returns them. A short copy may overrun them.
func (c *flatColumn) extend(n int) []byte {
	old := len(c.Data)
	if cap(c.Data) < old+n+shortText {
		c.Data = append(alloc.Uncleared[byte](2*old + n + shortText)[:0], c.Data...)
	}
	c.Data = c.Data[:old+n]
	return c.Data[old:]
}

// add appends n rows of v: those at sel, or the first ones. text is their textBytes, if they are strings.
func (c *flatColumn) add(v *columnar.Vector, sel []int32, n, text int) {
	if n == 0 {
		return
	}
	if v.Valid != nil || c.Valid != nil {
		c.addValidity(v, sel, n)
	}
	c.Len += n
	if columnar.Width(c.Type) == 0 {
		c.addText(v, sel, n, text)
		return
	}
	if sel != nil && !v.Const {
		v = columnar.Gather(&columnar.Vector{Type: v.Type, Data: v.Data}, sel, &c.picked)
	}
	width := columnar.Width(c.Type)
	out, rows := c.extend(n*width), n
	if v.Const {
		rows = 1
	}
	if columnar.Width(v.Type) == width {
		copy(out, v.Data[:rows*width])
	} else {
		wide := columnar.Values[[2]int64](&columnar.Vector{Data: out})[:rows]
		for i, x := range columnar.Values[int64](v)[:rows] {
			wide[i] = [2]int64{x, x >> 63}
		}
	}
	for done := rows * width; done < len(out); done *= 2 {
		copy(out[done:], out[:done])
	}
}

func (c *flatColumn) addValidity(v *columnar.Vector, sel []int32, n int) {
	// All bits after the last row are set.
	for len(c.Valid) < columnar.BitmapBytes(c.Len+n) {
		c.Valid = append(c.Valid, 0xff)
	}
	switch end := c.Len + n; {
	case v.Valid == nil:
	case v.Const:
		for row := c.Len; row < end && v.IsNull(0); row++ {
			columnar.ClearBit(c.Valid, row)
		}
	case sel == nil:
		columnar.CopyBits(c.Valid, c.Len, v.Valid, 0, n)
	default:
		bitmap.Gather(c.Valid, c.Len, v.Valid, sel)
		if end&7 != 0 {
			c.Valid[end>>3] |= 0xff << (end & 7)
		}
	}
}

// shortText is the length up to which a string is copied without a call.
const shortText = 16

// isRun reports whether all rows are selected and not NULL, and their strings are contiguous in memory.
func isRun(v *columnar.Vector, sel []int32) bool {
	return sel == nil && v.Valid == nil && v.Dict == nil && !v.Const
}

// textBytes returns the size of the selected strings, or of the first n. The code of a NULL need not
// be in the dictionary: that of a column of NULLs is empty.
func textBytes(v *columnar.Vector, sel []int32, n int) (total int) {
	switch {
	case n == 0:
		return 0
	case isRun(v, sel):
		return int(v.Offsets[n] - v.Offsets[0])
	case sel == nil && v.Valid == nil && !v.Const:
		offsets := v.Dict.Offsets
		for _, code := range v.Codes[:n] {
			total += int(offsets[code+1] - offsets[code])
		}
		return total
	case sel != nil:
		n = len(sel)
	}
	for i := range n {
		if row := rowAt(sel, i); !v.IsNull(row) {
			total += len(v.BytesAt(row))
		}
	}
	return total
}

func rowAt(sel []int32, i int) int {
	if sel != nil {
		return int(sel[i])
	}
	return i
}

func (c *flatColumn) addText(v *columnar.Vector, sel []int32, n, size int) {
	at := int32(len(c.Data))
	c.Offsets = slices.Grow(c.Offsets, n)[:len(c.Offsets)+n]
	ends := c.Offsets[len(c.Offsets)-n:]
	out := c.extend(size)
	switch {
	case isRun(v, sel):
		copy(out, v.Data[v.Offsets[0]:])
		shift := at - v.Offsets[0]
		for i, end := range v.Offsets[1 : n+1] {
			ends[i] = end + shift
		}
	case sel == nil && v.Valid == nil && !v.Const:
		decodeEntries(c.Data[:cap(c.Data)], at, ends, v.Dict, v.Codes[:n])
	default:
		for i := range ends {
			if row := rowAt(sel, i); !v.IsNull(row) {
				at += copyText(c.Data[at:], v.BytesAt(row))
			}
			ends[i] = at
		}
	}
}

// copyText copies s. It may overwrite shortText bytes of out's capacity.
func copyText(out, s []byte) int32 {
	if len(s) <= shortText && cap(s) >= shortText {
		*(*[shortText]byte)(out[:shortText]) = [shortText]byte(s[:shortText])
		return int32(len(s))
	}
	return int32(copy(out, s))
}

// decodeEntries writes the dictionary entry of each code to out, from byte at on, and the end offsets to ends.
func decodeEntries(out []byte, at int32, ends []int32, dict *columnar.Vector, codes []int32) {
	offsets, data := dict.Offsets, dict.Data
	if len(data) < len(codes) { // so that the last entries are short copies too
		data = append(data[:len(data):len(data)], make([]byte, shortText)...)
	}
	ends = ends[:len(codes)]
	for i, code := range codes {
		at += copyText(out[at:], data[offsets[code]:offsets[code+1]])
		ends[i] = at
	}
}

package rowbuffer

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

const offsetBytes = 4

// column holds the values of one column. Its slices keep their memory from one segment to the next.
type column struct {
	dt      arrow.DataType
	rows    int
	valid   []byte // empty while no value may be NULL
	data    []byte
	offsets []int32
	nested  *columnar.Builder // of lists and structs
	growth  float64           // see segment.expectGrowth

	// While coded is set, data and offsets hold the dictionaries of the batches, one after another.
	coded bool
	codes []int32
	known []entryRange // of the dictionaries that may come again, the latest last
}

// reset empties the column for values of a type.
func (c *column) reset(dt arrow.DataType) (err error) {
	*c = column{dt: dt, valid: c.valid[:0], data: c.data[:0], offsets: append(c.offsets[:0], 0), codes: c.codes[:0], known: c.known[:0]}
	if columnar.Width(dt) == 0 && coltype.LayoutOf(dt) != coltype.Bytes {
		c.nested, err = columnar.NewBuilder(dt)
	}
	return err
}

// capacity returns the bytes that a reset keeps.
func (c *column) capacity() int {
	return cap(c.valid) + cap(c.data) + offsetBytes*(cap(c.offsets)+cap(c.codes))
}

// extend lengthens a slice by n unspecified elements, which it also returns. A full slice doubles, but gets no more than
// growth times its new length.
func extend[T any](s []T, n int, growth float64) (all, added []T) {
	if len(s)+n > cap(s) {
		s = append(alloc.Uncleared[T](max(len(s)+n, min(2*cap(s), int(growth*float64(len(s)+n)))))[:0], s...)
	}
	return s[:len(s)+n], s[len(s) : len(s)+n]
}

// scale makes room for factor times the rows so far.
func (c *column) scale(factor float64) {
	if c.coded {
		c.codes = scaled(c.codes, factor)
	} else {
		c.data, c.offsets = scaled(c.data, factor), scaled(c.offsets, factor)
	}
}

// scaled returns s with a capacity of at least factor times its length. New memory has a margin for longer strings.
func scaled[T any](s []T, factor float64) []T {
	want := int(float64(len(s)) * factor)
	if want <= cap(s) {
		return s
	}
	return append(alloc.Uncleared[T](want + want/8)[:0], s...)
}

// append copies a vector, and returns the size of its values without a dictionary. It may use the memory of scratch.
func (c *column) append(v, scratch *columnar.Vector) (size int, err error) {
	if c.nested != nil {
		before := c.nested.Size()
		err = c.nested.AppendVector(v, nil)
		return c.nested.Size() - before, err
	}
	if size, ok := c.appendCoded(v); ok {
		return size, nil
	}
	if err := c.dropDictionaries(); err != nil {
		return 0, err
	}
	if v, err = flatten(v, scratch); err != nil {
		return 0, err
	}
	c.appendValidity(v)
	if width := columnar.Width(c.dt); width > 0 {
		c.appendData(v.Data[:width*v.Len])
		return width * v.Len, nil
	}
	text := int(v.Offsets[v.Len] - v.Offsets[0])
	if len(c.data)+text > math.MaxInt32 {
		return 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "the strings of one segment's column exceed 2 GiB").
			WithHint("Send fewer rows at a time.")
	}
	c.appendStrings(v, 0)
	return offsetBytes*v.Len + text, nil
}

// flatten is Vector.Flatten, which uses the memory of scratch for the usual dictionaries.
func flatten(v, scratch *columnar.Vector) (*columnar.Vector, error) {
	if v.Dict == nil || v.Const || v.Valid != nil || v.Dict.Len == 0 {
		return v.Flatten()
	}
	if longest := int(simd.LongestStep(v.Dict.Offsets[:v.Dict.Len+1])); longest*v.Len > threshold.BatchBytes.Int() {
		return v.Flatten()
	}
	return columnar.Gather(v.Dict, v.Codes[:v.Len], scratch), nil
}

// appendValidity counts the rows of a vector that is no constant.
func (c *column) appendValidity(v *columnar.Vector) {
	if v.Valid != nil || len(c.valid) > 0 {
		for len(c.valid) < columnar.BitmapBytes(c.rows+v.Len) {
			c.valid = append(c.valid, 0xff)
		}
	}
	if v.Valid != nil {
		columnar.CopyBits(c.valid, c.rows, v.Valid, 0, v.Len)
	}
	c.rows += v.Len
}

func (c *column) appendData(data []byte) {
	var room []byte
	c.data, room = extend(c.data, len(data), c.growth)
	copy(room, data)
}

// appendStrings copies the strings of a flat vector from a row on.
func (c *column) appendStrings(v *columnar.Vector, from int) {
	shift := int32(len(c.data)) - v.Offsets[from]
	c.appendData(v.Data[v.Offsets[from]:v.Offsets[v.Len]])
	c.offsets = c.appendShifted(c.offsets, v.Offsets[from+1:v.Len+1], shift)
}

func (c *column) appendShifted(dst, values []int32, shift int32) []int32 {
	dst, room := extend(dst, len(values), c.growth)
	if shift == 0 {
		copy(room, values)
		return dst
	}
	for i, value := range values[:len(room)] {
		room[i] = value + shift
	}
	return dst
}

// vector returns the values, in the column's memory. A dictionary may have equal entries, and unused ones.
func (c *column) vector() *columnar.Vector {
	if c.nested != nil {
		return c.nested.Finish()
	}
	v := &columnar.Vector{Type: c.dt, Len: c.rows}
	if len(c.valid) > 0 {
		v.Valid = c.valid
	}
	switch {
	case c.coded:
		v.Codes, v.Dict = c.codes, &columnar.Vector{Type: c.dt, Len: len(c.offsets) - 1, Data: c.data, Offsets: c.offsets}
	case columnar.Width(c.dt) > 0:
		v.Data = c.data
	default:
		v.Data, v.Offsets = c.data, c.offsets
	}
	return v
}

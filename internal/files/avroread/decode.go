package avroread

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/google/uuid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericconv"
	"skein/sqlstate"
)

// valueBytes is what a value is assumed to take in a vector, besides its text.
const valueBytes = 8

type column struct {
	columnar.Vector
	node  *node
	width int
	parts []*column
	valid []byte // Vector.Valid is set only if a value is NULL
	nulls bool
}

// newColumn returns an empty column of a node's values. Only the top level has physical types.
func newColumn(n *node, typ arrow.DataType) *column {
	c := &column{node: n, Vector: columnar.Vector{Type: typ}, width: columnar.Width(typ)}
	for _, child := range n.children {
		c.parts = append(c.parts, newColumn(child, child.typ))
		c.Children = append(c.Children, &c.parts[len(c.parts)-1].Vector)
	}
	if c.width == 0 && n.kind != kindRecord && n.kind != kindUnion {
		c.Offsets = []int32{0}
	}
	return c
}

func (c *column) reset() {
	c.Len, c.Data, c.valid, c.nulls = 0, c.Data[:0], c.valid[:0], false
	if c.Offsets != nil {
		c.Offsets = c.Offsets[:1]
	}
	for _, part := range c.parts {
		part.reset()
	}
}

// finish makes the Vector valid.
func (c *column) finish() {
	c.Valid = nil
	if c.nulls {
		c.Valid = c.valid
	}
	for _, part := range c.parts {
		part.finish()
	}
}

// end counts the value that was just appended.
func (c *column) end() {
	if c.Len&7 == 0 {
		c.valid = append(c.valid, 0xff)
	}
	c.Len++
}

func (c *column) appendNull() {
	switch {
	case c.width > 0:
		c.Data = append(c.Data, make([]byte, c.width)...)
	case c.Offsets != nil:
		c.Offsets = append(c.Offsets, c.Offsets[c.Len])
	default:
		for _, part := range c.parts {
			part.appendNull()
		}
	}
	c.end()
	c.nulls = true
	columnar.ClearBit(c.valid, c.Len-1)
}

// decoder reads the values of a block. After an error it reads only zeros.
type decoder struct {
	rest []byte
	used int // bytes in the vectors of the batch
	err  error
}

func (d *decoder) fail(err error) {
	d.rest = nil
	if d.err == nil {
		d.err = err
	}
}

var errShort = errors.New("a value does not end within its block")

func (d *decoder) long() int64 {
	x, n := binary.Varint(d.rest)
	if n <= 0 {
		d.fail(errShort)
		return 0
	}
	d.rest = d.rest[n:]
	return x
}

func (d *decoder) int() int32 {
	x := d.long()
	if x != int64(int32(x)) {
		d.fail(fmt.Errorf("%d is no value of the type int", x))
	}
	return int32(x)
}

// bytes reads a value of a fixed size, or with its length if size is negative.
func (d *decoder) bytes(size int) []byte {
	n := int64(size)
	if size < 0 {
		n = d.long()
	}
	if n < 0 || n > int64(len(d.rest)) {
		d.fail(errShort)
		return nil
	}
	p := d.rest[:n]
	d.rest = d.rest[n:]
	return p
}

// index reads the number of a branch or a symbol. It is -1 after an error.
func (d *decoder) index(n int) int {
	i := d.long()
	if i < 0 || i >= int64(n) {
		d.fail(fmt.Errorf("a union or an enum has no member %d", i))
	}
	if d.err != nil {
		return -1
	}
	return int(i)
}

// branch returns the child of a union that has the value, or -1 for NULL. It is 0 for other types.
func (d *decoder) branch(n *node) int {
	switch {
	case n.branches != nil:
		if i := d.index(len(n.branches)); i >= 0 {
			return n.branches[i]
		}
		return -1
	case n.kind == kindNull:
		return -1
	}
	return 0
}

// items returns the number of elements in the next block of an array or a map, or 0 at its end.
func (d *decoder) items() int64 {
	n := d.long()
	if n < 0 {
		if d.long(); n == math.MinInt64 { // The size in bytes follows a negative count.
			d.fail(errShort)
		}
		return -n
	}
	return n
}

// fits reports whether decoding may go on. Elements without bytes, such as nulls, would
// otherwise let a few bytes fill the memory.
func (d *decoder) fits() bool {
	if d.used > maxBlockBytes {
		d.fail(sqlstate.New(sqlstate.ProgramLimitExceeded, "the row takes more than %d MiB", maxBlockBytes>>20))
	}
	return d.err == nil
}

func (d *decoder) skip(n *node) {
	d.used += valueBytes
	branch := d.branch(n)
	if branch < 0 {
		return
	}
	switch n.kind {
	case kindBoolean:
		d.bytes(1)
	case kindInt, kindLong, kindMillis, kindEnum:
		d.long()
	case kindList:
		for count := d.items(); count > 0; count = d.items() {
			for ; count > 0 && d.fits(); count-- {
				d.skip(n.children[0])
			}
		}
	case kindRecord:
		for _, child := range n.children {
			d.skip(child)
		}
	case kindUnion:
		d.skip(n.children[branch])
	default:
		d.bytes(n.size)
	}
}

// value appends a value to its column. After an error the column is unusable.
func (d *decoder) value(c *column) {
	n := c.node
	branch := d.branch(n)
	if branch < 0 {
		d.used += n.nodes * valueBytes
		c.appendNull()
		return
	}
	d.used += valueBytes
	switch n.kind {
	case kindBoolean:
		p := d.bytes(1)
		c.Data = append(c.Data, p...)
		if len(p) > 0 && p[0] > 1 {
			d.fail(fmt.Errorf("%d is no value of the type boolean", p[0]))
		}
	case kindInt:
		c.Data = binary.LittleEndian.AppendUint32(c.Data, uint32(d.int()))
	case kindMillis:
		d.appendLong(c, int64(d.int())*1000)
	case kindLong:
		d.appendLong(c, d.long())
	case kindFixed, kindBytes:
		d.appendBytes(c, d.bytes(n.size))
	case kindEnum:
		if i := d.index(len(n.symbols)); i >= 0 {
			d.appendBytes(c, []byte(n.symbols[i]))
		}
	case kindUUID:
		text := d.bytes(-1)
		id, err := uuid.ParseBytes(text)
		c.Data = append(c.Data, id[:]...)
		if err != nil {
			d.fail(sqlstate.New(sqlstate.InvalidText, "%.80q is not a UUID", text))
		}
	case kindDecimal:
		d.appendDecimal(c, d.bytes(n.size))
	case kindDuration:
		d.appendDuration(c, d.bytes(n.size))
	case kindList:
		for count := d.items(); count > 0; count = d.items() {
			for ; count > 0 && d.fits(); count-- {
				d.value(c.parts[0])
			}
		}
		c.Offsets = append(c.Offsets, int32(c.parts[0].Len))
	case kindRecord:
		for i := 0; i < len(c.parts) && d.fits(); i++ {
			d.value(c.parts[i])
		}
	case kindUnion:
		for i, part := range c.parts {
			if i == branch {
				d.value(part)
			} else {
				d.used += part.node.nodes * valueBytes
				part.appendNull()
			}
		}
	}
	if d.err == nil {
		c.end()
	}
}

func (d *decoder) appendLong(c *column, x int64) {
	const day = 24 * 60 * 60 * 1_000_000
	c.Data = binary.LittleEndian.AppendUint64(c.Data, uint64(x))
	if uint64(x) > day && c.Type.ID() == arrow.TIME64 {
		d.fail(sqlstate.New(sqlstate.DatetimeOverflow, "%d us is no time of day", x))
	}
}

func (d *decoder) appendBytes(c *column, p []byte) {
	c.Data = append(c.Data, p...)
	if c.width > 0 {
		return
	}
	d.used += len(p)
	c.Offsets = append(c.Offsets, int32(len(c.Data)))
	if c.Type.ID() == arrow.STRING && (bytes.IndexByte(p, 0) >= 0 || !utf8.Valid(p)) {
		d.fail(sqlstate.New(sqlstate.InvalidByteSequence, "%.40q is not UTF-8, or has a NUL character, which text cannot have", string(p)))
	}
}

// appendDecimal reads a number in big-endian two's complement.
func (d *decoder) appendNumeric(c *column, p []byte, t *coltype.NumericType) {
	x, err := numericconv.FromBigEndian(p, t.Scale)
	if err != nil || x.Digits() > t.Precision {
		d.fail(numeric.FieldOverflow(t.Precision, t.Scale))
	}
	d.appendBytes(c, x.Append(nil))
}

func (d *decoder) appendDecimal(c *column, p []byte) {
	if t, ok := c.Type.(*coltype.NumericType); ok {
		d.appendNumeric(c, p, t)
		return
	}
	var high int64
	if len(p) > 0 {
		high = int64(int8(p[0])) >> 7
	}
	sign, low, fits := high, uint64(high), true
	for _, b := range p {
		fits = fits && high>>55 == sign
		high, low = high<<8|int64(low>>56), low<<8|uint64(b)
	}
	x, limit := decimal128.New(high, low), decimal128.GetMaxValue(c.Type.(arrow.DecimalType).GetPrecision())
	if !fits || x.Greater(limit) || x.Less(limit.Negate()) {
		d.fail(sqlstate.New(sqlstate.NumericOutOfRange, "a value does not fit %s", catalog.TypeName(c.node.typ)))
	}
	c.Data = binary.LittleEndian.AppendUint64(c.Data, low)
	if c.width == 16 {
		c.Data = binary.LittleEndian.AppendUint64(c.Data, uint64(high))
	}
}

// appendDuration reads months, days and milliseconds, which are unsigned.
func (d *decoder) appendDuration(c *column, p []byte) {
	if d.err != nil {
		return
	}
	if p[3]|p[7] >= 0x80 {
		d.fail(sqlstate.New(sqlstate.DatetimeOverflow, "a duration has more months or days than an interval can have"))
	}
	c.Data = binary.LittleEndian.AppendUint64(append(c.Data, p[:8]...), uint64(binary.LittleEndian.Uint32(p[8:]))*1e6)
}

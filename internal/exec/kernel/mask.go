package kernel

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// Mask has a bit for each row of a batch. The bits beyond the rows are unspecified.
type Mask []uint64

// Masker is a test that cannot fail, and that runs on all rows of a frame at once.
type Masker interface {
	// Mask sets the bits of the rows that pass, and clears the others. For a strict function it ignores validity. It
	// returns false if it cannot test this frame.
	Mask(f *Frame, m Mask) bool
}

// MaskFunc is a function as a Masker.
type MaskFunc func(f *Frame, m Mask) bool

func (fn MaskFunc) Mask(f *Frame, m Mask) bool { return fn(f, m) }

// If at least 1/maskedShare of the rows are selected, testing all rows is faster.
const maskedShare = 5

// WorthMasking reports whether a Masker is faster than a loop over the selection of n rows.
func WorthMasking(sel []int32, n int) bool {
	return simd.Enabled() && n >= threshold.MaskedRows.Int() && (sel == nil || len(sel)*maskedShare >= n)
}

// For returns a mask of n rows with unspecified bits. It reuses m.
func (m Mask) For(n int) Mask { return Sized(m, (n+63)/64) }

// Fill gives all bits one value.
func (m Mask) Fill(set bool) {
	for i := range m {
		m[i] = -uint64(BoolToInt(set))
	}
}

// Not inverts the bits.
func (m Mask) Not() {
	for i := range m {
		m[i] = ^m[i]
	}
}

// And clears the bits that other lacks.
func (m Mask) And(other Mask) {
	for i, word := range other[:len(m)] {
		m[i] &= word
	}
}

// Or sets the bits that other has.
func (m Mask) Or(other Mask) {
	for i, word := range other[:len(m)] {
		m[i] |= word
	}
}

// DropNulls clears the bits of the NULLs among the first n rows of v.
func (m Mask) DropNulls(v *columnar.Vector, n int) {
	switch {
	case v.Valid == nil:
	case !v.Const:
		own := columnar.Bytes(m)
		columnar.AndBitmaps(own, own, v.Valid, n)
	case v.IsNull(0):
		clear(m)
	}
}

// Count returns how many of n rows are set. It clears the bits beyond them.
func (m Mask) Count(n int) (count int) {
	if n&63 != 0 {
		m[n>>6] &= 1<<(n&63) - 1
	}
	for _, word := range m {
		count += bits.OnesCount64(word)
	}
	return count
}

// AppendRows appends those of the selected rows that are set. dst may start where sel does.
func (m Mask) AppendRows(dst, sel []int32, n int) []int32 {
	base := len(dst)
	if sel != nil {
		dst = vec.Extend(dst, len(sel))
		return dst[:base+bitmap.Keep(dst[base:], sel, columnar.Bytes(m))]
	}
	if m.Count(n) > n/32 {
		dst = vec.Extend(dst, n)
		return dst[:base+simd.Compress(columnar.Bytes(dst[base:]), columnar.Bytes(vec.Rows(nil, n)), 4, m)]
	}
	for i, word := range m {
		for ; word != 0; word &= word - 1 {
			dst = append(dst, int32(i<<6+bits.TrailingZeros64(word)))
		}
	}
	return dst
}

// Expand writes a byte of 0 or 1 for each row.
func (m Mask) Expand(out []byte) {
	const ones = 0x0101010101010101
	own, whole := columnar.Bytes(m), len(out)/8
	for i, eight := range own[:whole] {
		binary.LittleEndian.PutUint64(out[8*i:], (uint64(eight)*ones&0x8040201008040201+0x7f*ones)>>7&ones)
	}
	for i := 8 * whole; i < len(out); i++ {
		out[i] = bitmap.At(own, int32(i))
	}
}

// maskOf compares n values.
func maskOf[T simd.Number](op Comparison, m Mask, n int, a, b simd.Operand[T]) {
	switch op {
	case EQ, NE:
		simd.Equal(m, n, a, b)
	case LT, GE:
		simd.Less(m, n, a, b)
	default:
		simd.Less(m, n, b, a)
	}
	if op == NE || op == GE || op == LE {
		m.Not()
	}
}

// maskOperand reads the values of a vector, or a single value, for a comparison.
type maskOperand[T simd.Number] struct{ copies *[simd.CompareStep]T }

func (o *maskOperand[T]) of(v *columnar.Vector) simd.Operand[T] {
	if v.Const {
		return o.constant(At[T](v, 0))
	}
	return simd.Operand[T]{Values: columnar.Values[T](v)}
}

func (o *maskOperand[T]) constant(x T) simd.Operand[T] {
	if o.copies == nil {
		o.copies = new([simd.CompareStep]T)
	}
	for i := range o.copies {
		o.copies[i] = x
	}
	return simd.Operand[T]{Values: o.copies[:], Constant: true}
}

// maskedComparer adds masks to a comparer of values that are stored as T.
type maskedComparer[T simd.Number] struct {
	Comparer
	op   Comparison
	a, b maskOperand[T]
	mask Mask
}

func newIntegerComparer[T simd.Integer](op Comparison) Comparer {
	return &maskedComparer[T]{Comparer: &numberComparer[T]{op: op}, op: op}
}

func (c *maskedComparer[T]) Mask(f *Frame, m Mask) bool {
	maskOf(c.op, m, f.N, c.a.of(f.Args[0]), c.b.of(f.Args[1]))
	return true
}

func (c *maskedComparer[T]) Values(f *Frame, out []byte) {
	if !WorthMasking(nil, f.N) {
		c.Comparer.Values(f, out)
		return
	}
	c.mask = c.mask.For(f.N)
	c.Mask(f, c.mask)
	c.mask.Expand(out[:f.N])
}

func (c *scaledComparer) Mask(f *Frame, m Mask) bool {
	if c.fixed {
		m.Fill(c.all)
	} else {
		maskOf(c.op, m, f.N, c.a.of(f.Args[c.arg]), c.b.constant(c.value))
	}
	return true
}

// Mask tests for the empty string, which takes only the offsets.
func (c *textComparer) Mask(f *Frame, m Mask) bool {
	v, other := f.Args[0], f.Args[1]
	if c.op != EQ && c.op != NE || v.Const || v.Dict != nil || !other.Const || len(other.BytesAt(0)) > 0 {
		return false
	}
	maskOf(c.op, m, f.N, simd.Operand[int32]{Values: v.Offsets}, simd.Operand[int32]{Values: v.Offsets[1:]})
	return true
}

var falses = simd.Operand[uint8]{Values: make([]uint8, simd.CompareStep), Constant: true}

// MaskBooleans sets the bits of the first n rows that have a value. It ignores validity.
func MaskBooleans(m Mask, v *columnar.Vector, n int, value bool) {
	if v.Const {
		m.Fill(At[bool](v, 0) == value)
	} else if simd.Equal(m, n, simd.Operand[uint8]{Values: v.Data}, falses); value {
		m.Not()
	}
}

// MemberMask returns the Masker of Membership, or nil unless the list has a few integers.
func MemberMask(dt arrow.DataType, list []*columnar.Vector) Masker {
	if arrow.IsDecimal(dt.ID()) || len(list) > 2*threshold.LinearListValues.Int() {
		return nil
	}
	switch coltype.LayoutOf(dt) {
	case coltype.Int16:
		return memberMask(literalValues[int16](list))
	case coltype.Int32:
		return memberMask(literalValues[int32](list))
	case coltype.Int64:
		return memberMask(literalValues[int64](list))
	}
	return nil
}

func memberMask[T simd.Integer](list []T) MaskFunc {
	var a, b maskOperand[T]
	var equal Mask
	return func(f *Frame, m Mask) bool {
		clear(m)
		equal = equal.For(f.N)
		for _, x := range list {
			simd.Equal(equal, f.N, a.of(f.Args[0]), b.constant(x))
			m.Or(equal)
		}
		return true
	}
}

// CodeMasker tests the codes of a dictionary.
type CodeMasker struct {
	set     simd.CodeSet
	op      Comparison // with code, if the dictionary is too large for set
	code    int32
	small   bool
	operand maskOperand[int32]
}

// Reset takes a result of 0 or 1 for each entry. It returns false if Mask cannot test for them.
func (c *CodeMasker) Reset(passes []byte) bool {
	c.set, c.small = (simd.CodeSet{}), len(passes) <= 64*len(c.set)
	if c.small {
		for code, pass := range passes {
			c.set[code>>6] |= uint64(pass) << (code & 63)
		}
		return true
	}
	switch hits := bytes.Count(passes, []byte{1}); {
	case hits <= 1:
		c.op, c.code = EQ, int32(bytes.IndexByte(passes, 1))
	case hits >= len(passes)-1:
		c.op, c.code = NE, int32(bytes.IndexByte(passes, 0))
	default:
		return false
	}
	return true
}

// Mask sets the bits of the codes that pass.
func (c *CodeMasker) Mask(m Mask, codes []int32) {
	if c.small {
		simd.CodesIn(m, codes, &c.set)
	} else {
		maskOf(c.op, m, len(codes), simd.Operand[int32]{Values: codes}, c.operand.constant(c.code))
	}
}

package kernel

import (
	"bytes"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// Comparison is one of the six comparison operators.
type Comparison uint8

// The comparisons =, <>, <, <=, > and >=.
const (
	EQ Comparison = iota
	NE
	LT
	LE
	GT
	GE
)

// ComparisonOf returns the comparison with the given operator symbol, or false if there
// is none.
func ComparisonOf(name string) (Comparison, bool) {
	switch name {
	case "=":
		return EQ, true
	case "<>":
		return NE, true
	case "<":
		return LT, true
	case "<=":
		return LE, true
	case ">":
		return GT, true
	case ">=":
		return GE, true
	}
	return 0, false
}

// Flip returns the equivalent comparison for swapped operands.
func (c Comparison) Flip() Comparison {
	switch c {
	case LT:
		return GT
	case LE:
		return GE
	case GT:
		return LT
	case GE:
		return LE
	}
	return c
}

// holds tells whether the operator accepts a three-way result.
func (c Comparison) holds(order int) bool {
	switch c {
	case EQ:
		return order == 0
	case NE:
		return order != 0
	case LT:
		return order < 0
	case LE:
		return order <= 0
	case GT:
		return order > 0
	}
	return order >= 0
}

// Comparer compares the two arguments of a frame. It ignores their validity, so the
// caller must handle NULLs.
type Comparer interface {
	Values(f *Frame, out []byte)          // writes 0 or 1 for each row
	Select(f *Frame, dst []int32) []int32 // appends the selected rows that satisfy the comparison
}

// BoolToInt returns 1 for true and 0 for false. It compiles without a branch.
func BoolToInt(b bool) int {
	var x int
	if b {
		x = 1
	}
	return x
}

// BoolToByte returns 1 for true and 0 for false.
func BoolToByte(b bool) byte {
	var x byte
	if b {
		x = 1
	}
	return x
}

type number interface {
	~uint8 | ~int16 | ~int32 | ~int64 | ~float32 | ~float64
}

// valuesConst compares a column with one value. Greater is spelled as not
// less-or-equal so that NaN sorts above every number, as PostgreSQL has it;
// c itself must not be NaN.
func valuesConst[T number](op Comparison, a []T, c T, out []byte) {
	out = out[:len(a)]
	switch op {
	case EQ:
		for i, x := range a {
			out[i] = BoolToByte(x == c)
		}
	case NE:
		for i, x := range a {
			out[i] = BoolToByte(x != c)
		}
	case LT:
		for i, x := range a {
			out[i] = BoolToByte(x < c)
		}
	case LE:
		for i, x := range a {
			out[i] = BoolToByte(x <= c)
		}
	case GT:
		for i, x := range a {
			out[i] = BoolToByte(!(x <= c))
		}
	case GE:
		for i, x := range a {
			out[i] = BoolToByte(!(x < c))
		}
	}
}

func valuesPair[T number](op Comparison, a, b []T, out []byte) {
	if op == GT || op == GE {
		a, b, op = b, a, op.Flip()
	}
	b, out = b[:len(a)], out[:len(a)]
	switch op {
	case EQ:
		for i, x := range a {
			out[i] = BoolToByte(x == b[i])
		}
	case NE:
		for i, x := range a {
			out[i] = BoolToByte(x != b[i])
		}
	case LT:
		for i, x := range a {
			out[i] = BoolToByte(x < b[i])
		}
	case LE:
		for i, x := range a {
			out[i] = BoolToByte(x <= b[i])
		}
	}
}

// chooseAll appends the rows of a whole column that compare true with c.
func chooseAll[T number](op Comparison, a []T, c T, dst []int32) []int32 {
	base := len(dst)
	dst = vec.Extend(dst, len(a))
	out := dst[base : base+len(a)]
	switch a := any(a).(type) {
	case []uint8:
		return dst[:base+selectIntegers(op, a, uint8(c), 0, out)]
	case []int16:
		return dst[:base+selectIntegers(op, a, int16(c), math.MinInt16, out)]
	case []int32:
		return dst[:base+selectIntegers(op, a, int32(c), math.MinInt32, out)]
	case []int64:
		return dst[:base+selectIntegers(op, a, int64(c), math.MinInt64, out)]
	}
	k := 0
	switch op {
	case EQ:
		for i, x := range a {
			out[k] = int32(i)
			k += BoolToInt(x == c)
		}
	case NE:
		for i, x := range a {
			out[k] = int32(i)
			k += BoolToInt(x != c)
		}
	case LT:
		for i, x := range a {
			out[k] = int32(i)
			k += BoolToInt(x < c)
		}
	case LE:
		for i, x := range a {
			out[k] = int32(i)
			k += BoolToInt(x <= c)
		}
	case GT:
		for i, x := range a {
			out[k] = int32(i)
			k += BoolToInt(!(x <= c))
		}
	case GE:
		for i, x := range a {
			out[k] = int32(i)
			k += BoolToInt(!(x < c))
		}
	}
	return dst[:base+k]
}

// selectIntegers states a comparison as a range. least is the smallest value of T.
func selectIntegers[T simd.Integer](op Comparison, a []T, c, least T, out []int32) int {
	low, high := c, c
	switch most := ^least; {
	case op == LT && c == least, op == GT && c == most:
		return 0
	case op == NE:
		low, high = c+1, c-1
	case op == LT:
		low, high = least, c-1
	case op == LE:
		low = least
	case op == GT:
		low, high = c+1, most
	case op == GE:
		high = most
	}
	return simd.SelectRange(out, a, nil, low, high)
}

// chooseSome is chooseAll over selected rows.
func chooseSome[T number](op Comparison, a []T, c T, sel, dst []int32) []int32 {
	base := len(dst)
	dst = vec.Extend(dst, len(sel))
	out := dst[base : base+len(sel)]
	k := 0
	switch op {
	case EQ:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(a[i] == c)
		}
	case NE:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(a[i] != c)
		}
	case LT:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(a[i] < c)
		}
	case LE:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(a[i] <= c)
		}
	case GT:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(!(a[i] <= c))
		}
	case GE:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(!(a[i] < c))
		}
	}
	return dst[:base+k]
}

// choosePair appends the rows where a and b compare true.
func choosePair[T number](op Comparison, a, b []T, sel, dst []int32) []int32 {
	if op == GT || op == GE {
		a, b, op = b, a, op.Flip()
	}
	base, n := len(dst), len(a)
	if sel != nil {
		n = len(sel)
	}
	dst = vec.Extend(dst, n)
	out := dst[base : base+n]
	k := 0
	if sel == nil {
		b := b[:len(a)]
		switch op {
		case LT:
			for i, x := range a {
				out[k] = int32(i)
				k += BoolToInt(x < b[i])
			}
		case LE:
			for i, x := range a {
				out[k] = int32(i)
				k += BoolToInt(x <= b[i])
			}
		case EQ:
			for i, x := range a {
				out[k] = int32(i)
				k += BoolToInt(x == b[i])
			}
		case NE:
			for i, x := range a {
				out[k] = int32(i)
				k += BoolToInt(x != b[i])
			}
		}
		return dst[:base+k]
	}
	switch op {
	case LT:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(a[i] < b[i])
		}
	case LE:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(a[i] <= b[i])
		}
	case EQ:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(a[i] == b[i])
		}
	case NE:
		for _, i := range sel {
			out[k] = i
			k += BoolToInt(a[i] != b[i])
		}
	}
	return dst[:base+k]
}

// numberComparer compares values that are stored as T.
type numberComparer[T number] struct {
	op   Comparison
	a, b operand[T]
}

// constOperand finds a constant that is not NaN: the other column, the
// operator for "column op constant", and the constant.
func (c *numberComparer[T]) constOperand(f *Frame) (col []T, op Comparison, value T, ok bool) {
	x, y, op := f.Args[0], f.Args[1], c.op
	if x.Const {
		x, y, op = y, x, op.Flip()
	}
	if !y.Const || x.Const {
		return nil, op, value, false
	}
	value = columnar.Values[T](y)[0]
	return columnar.Values[T](x)[:f.N], op, value, value == value
}

func (c *numberComparer[T]) Values(f *Frame, out []byte) {
	if col, op, v, ok := c.constOperand(f); ok {
		valuesConst(op, col, v, out)
		return
	}
	valuesPair(c.op, c.a.of(f.Args[0], f.N, nil), c.b.of(f.Args[1], f.N, nil), out)
}

func (c *numberComparer[T]) Select(f *Frame, dst []int32) []int32 {
	if col, op, v, ok := c.constOperand(f); ok {
		if f.Sel == nil {
			return chooseAll(op, col, v, dst)
		}
		return chooseSome(op, col, v, f.Sel, dst)
	}
	return choosePair(c.op, c.a.of(f.Args[0], f.N, nil), c.b.of(f.Args[1], f.N, nil), f.Sel, dst)
}

// floatComparer compares columns of real or double pairwise; with a constant
// it leaves the work to numberComparer.
type floatComparer[T Float] struct {
	direct numberComparer[T]
	keys   [2][]int64
}

// isDirect reports whether numberComparer gives SQL's order, in which NaN is the greatest.
func (c *floatComparer[T]) isDirect(f *Frame) bool {
	if _, _, _, ok := c.direct.constOperand(f); ok {
		return true
	}
	return !hasNaN(columnar.Values[T](f.Args[0])) && !hasNaN(columnar.Values[T](f.Args[1]))
}

func hasNaN[T Float](values []T) bool {
	for _, x := range values {
		if x != x {
			return true
		}
	}
	return false
}

func (c *floatComparer[T]) prepare(f *Frame) (a, b []int64) {
	for k := range c.keys {
		v := f.Args[k]
		in, mask := columnar.Values[T](v), RowMask(v)
		c.keys[k] = Sized(c.keys[k], f.N)
		for i := range c.keys[k] {
			c.keys[k][i] = coltype.FloatKey(float64(in[i&mask]))
		}
	}
	return c.keys[0], c.keys[1]
}

func (c *floatComparer[T]) Values(f *Frame, out []byte) {
	if c.isDirect(f) {
		c.direct.Values(f, out)
		return
	}
	a, b := c.prepare(f)
	valuesPair(c.direct.op, a, b, out)
}

func (c *floatComparer[T]) Select(f *Frame, dst []int32) []int32 {
	if c.isDirect(f) {
		return c.direct.Select(f, dst)
	}
	a, b := c.prepare(f)
	return choosePair(c.direct.op, a, b, f.Sel, dst)
}

// orderComparer compares through a three-way function of the row.
type orderComparer struct {
	op    Comparison
	order func(f *Frame) func(i int) int
}

func (c *orderComparer) Values(f *Frame, out []byte) {
	order := c.order(f)
	if f.Sel == nil {
		for i := range f.N {
			out[i] = BoolToByte(c.op.holds(order(i)))
		}
		return
	}
	for _, i := range f.Sel {
		out[i] = BoolToByte(c.op.holds(order(int(i))))
	}
}

func (c *orderComparer) Select(f *Frame, dst []int32) []int32 {
	return c.selectRows(c.order(f), vec.Rows(f.Sel, f.N), dst)
}

func (c *orderComparer) selectRows(order func(int) int, rows, dst []int32) []int32 {
	for _, i := range rows {
		if c.op.holds(order(int(i))) {
			dst = append(dst, i)
		}
	}
	return dst
}

// textComparer selects by equality without a three-way comparison: strings of different
// lengths need no look at their bytes.
type textComparer struct{ orderComparer }

func (c *textComparer) Values(f *Frame, out []byte) {
	if c.op != EQ && c.op != NE {
		c.orderComparer.Values(f, out)
		return
	}
	a, b, flip := vec.TextOf(f.Args[0]), vec.TextOf(f.Args[1]), BoolToByte(c.op == NE)
	for _, row := range vec.Rows(f.Sel, f.N) {
		out[row] = BoolToByte(equalText(a.At(int(row)), b.At(int(row)))) ^ flip
	}
}

// equalText rejects most strings without a call.
func equalText(a, b []byte) bool {
	last := len(a) - 1
	return len(a) == len(b) && (last < 0 || a[last] == b[last] && string(a) == string(b))
}

func (c *textComparer) Select(f *Frame, dst []int32) []int32 {
	if c.op != EQ && c.op != NE {
		return c.selectByOrder(f, dst)
	}
	a, b, rows := vec.TextOf(f.Args[0]), vec.TextOf(f.Args[1]), vec.Rows(f.Sel, f.N)
	n := len(dst)
	var constant []byte
	if f.Args[1].Const {
		constant = b.At(0)
	}
	dst = vec.Extend(dst, len(rows))
	for _, row := range rows {
		other := constant
		if !f.Args[1].Const {
			other = b.At(int(row))
		}
		dst[n] = row
		n += BoolToInt(equalText(a.At(int(row)), other) == (c.op == EQ))
	}
	return dst[:n]
}

// textOrder compares utf8, binary and dictionary columns bytewise.
func textOrder(f *Frame) func(i int) int {
	a, b := f.Args[0], f.Args[1]
	if b.Const {
		c := b.BytesAt(0)
		return func(i int) int { return bytes.Compare(a.BytesAt(i), c) }
	}
	return func(i int) int { return bytes.Compare(a.BytesAt(i), b.BytesAt(i)) }
}

// fixedBytesOrder compares 16-byte values such as uuids bytewise.
func fixedBytesOrder(f *Frame) func(i int) int {
	a, b := f.Args[0], f.Args[1]
	ma, mb := RowMask(a), RowMask(b)
	return func(i int) int {
		j, k := i&ma*16, i&mb*16
		return bytes.Compare(a.Data[j:j+16], b.Data[k:k+16])
	}
}

func intervalOrder(f *Frame) func(i int) int {
	a, b := columnar.Values[arrow.MonthDayNanoInterval](f.Args[0]), columnar.Values[arrow.MonthDayNanoInterval](f.Args[1])
	ma, mb := RowMask(f.Args[0]), RowMask(f.Args[1])
	return func(i int) int {
		x, y := &a[i&ma], &b[i&mb]
		if x.Months == y.Months && x.Days == y.Days {
			return BoolToInt(x.Nanoseconds > y.Nanoseconds) - BoolToInt(x.Nanoseconds < y.Nanoseconds)
		}
		return coltype.CompareIntervals(*x, *y)
	}
}

// NewComparer returns the comparer for a pair of physical types, nil when the
// types cannot be compared.
func NewComparer(op Comparison, site *CallSite) Comparer {
	a, b := site.Args[0], site.Args[1]
	if _, s1, ok := DecimalParts(a); ok {
		return decimalComparer(op, site, s1)
	}
	if a.ID() != b.ID() {
		return nil
	}
	if coltype.IsNumeric(a) {
		return newNumericComparer(op)
	}
	if vec.HasEncodedKey(a) {
		return keyComparer(op)
	}
	switch coltype.LayoutOf(a) {
	case coltype.Bool:
		return newIntegerComparer[uint8](op)
	case coltype.Int16:
		return newIntegerComparer[int16](op)
	case coltype.Int32:
		return newIntegerComparer[int32](op)
	case coltype.Int64:
		return newIntegerComparer[int64](op)
	case coltype.Float32:
		return &floatComparer[float32]{direct: numberComparer[float32]{op: op}}
	case coltype.Float64:
		return &maskedComparer[float64]{Comparer: &floatComparer[float64]{direct: numberComparer[float64]{op: op}}, op: op}
	case coltype.Bytes:
		return &textComparer{orderComparer{op: op, order: textOrder}}
	case coltype.FixedBytes:
		return &orderComparer{op: op, order: fixedBytesOrder}
	case coltype.Interval:
		return &orderComparer{op: op, order: intervalOrder}
	}
	return nil
}

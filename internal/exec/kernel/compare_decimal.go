package kernel

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/vec"
)

// wideOrder compares decimals of any width after scaling them to one scale. In
// the rare case that scaling leaves 128 bits the larger magnitude decides.
func wideOrder(k1, k2 int) func(f *Frame) func(i int) int {
	return func(f *Frame) func(i int) int {
		a, b := f.Args[0], f.Args[1]
		if k1 == 0 && !a.Const && !IsDecimal64(a.Type) && b.Const {
			if y, ok := WideAt(b, 0).Mul(i128.Pow10[k2]); ok {
				values := columnar.Values[i128.Int](a)
				return func(i int) int { return values[i].Cmp(y) }
			}
		}
		return func(i int) int {
			x, ok1 := WideAt(a, i).Mul(i128.Pow10[k1])
			y, ok2 := WideAt(b, i).Mul(i128.Pow10[k2])
			if ok1 && ok2 {
				return x.Cmp(y)
			}
			bx, by := WideAt(a, i).Big(), WideAt(b, i).Big()
			return bx.Mul(bx, i128.Pow10[k1].Big()).Cmp(by.Mul(by, i128.Pow10[k2].Big()))
		}
	}
}

// WideAt returns row i of a 64-bit or 128-bit decimal vector.
func WideAt(v *columnar.Vector, i int) i128.Int {
	if v.Type.ID() == arrow.DECIMAL128 {
		return At[i128.Int](v, i)
	}
	return i128.From64(At[int64](v, i))
}

// decimalComparer compares in int64 when both sides are short and of one scale,
// or when one is a constant that can be moved to the other's scale.
func decimalComparer(op Comparison, site *CallSite, s1 int) Comparer {
	_, s2, ok := DecimalParts(site.Args[1])
	if !ok {
		return nil
	}
	short1, short2 := IsDecimal64(site.Args[0]), IsDecimal64(site.Args[1])
	if short1 && short2 && s1 == s2 {
		return newIntegerComparer[int64](op)
	}
	switch {
	case short1 && site.Consts[1] != nil && !site.Consts[1].IsNull(0):
		if c := newScaledComparer(op, 0, site.Consts[1], s1, s2); c != nil {
			return c
		}
	case short2 && site.Consts[0] != nil && !site.Consts[0].IsNull(0):
		if c := newScaledComparer(op.Flip(), 1, site.Consts[0], s2, s1); c != nil {
			return c
		}
	}
	s := max(s1, s2)
	return &orderComparer{op: op, order: wideOrder(s-s1, s-s2)}
}

// scaledComparer compares a decimal64 column with a constant of another scale. The constant is rounded to the column's
// scale, and the operator adjusted so that the outcome is exact.
type scaledComparer struct {
	arg   int
	op    Comparison
	value int64
	fixed bool // the outcome does not depend on the column
	all   bool // that outcome
	a, b  maskOperand[int64]
}

func newScaledComparer(op Comparison, arg int, constant *columnar.Vector, colScale, constScale int) Comparer {
	c := &scaledComparer{arg: arg, op: op}
	x := WideAt(constant, 0)
	floor, exact := x, true
	if constScale > colScale {
		floor = RoundTo(x, constScale-colScale, RoundFloor)
		back, _ := floor.Mul(i128.Pow10[constScale-colScale])
		exact = back == x
	} else {
		var ok bool
		if floor, ok = x.Mul(i128.Pow10[colScale-constScale]); !ok {
			return nil
		}
	}
	if !exact {
		switch op {
		case EQ, NE:
			c.fixed, c.all = true, op == NE
			return c
		case LT: // col < 1.5 is col <= 1
			c.op = LE
		case GE: // col >= 1.5 is col > 1
			c.op = GT
		}
	}
	v, ok := floor.Int64()
	if !ok { // beyond every value of the column
		above := floor.Hi >= 0
		c.fixed = true
		c.all = op == NE || (above && (op == LT || op == LE)) || (!above && (op == GT || op == GE))
		return c
	}
	c.value = v
	return c
}

func (c *scaledComparer) Values(f *Frame, out []byte) {
	if c.fixed {
		for i := range out[:f.N] {
			out[i] = BoolToByte(c.all)
		}
		return
	}
	col := f.Args[c.arg]
	if col.Const {
		out[0] = BoolToByte(c.op.holds(cmp.Compare(At[int64](col, 0), c.value)))
		for i := range out[1:f.N] {
			out[i+1] = out[0]
		}
		return
	}
	valuesConst(c.op, columnar.Values[int64](col)[:f.N], c.value, out)
}

func (c *scaledComparer) Select(f *Frame, dst []int32) []int32 {
	if c.fixed {
		if c.all {
			dst = vec.AppendRows(dst, f.Sel, f.N)
		}
		return dst
	}
	col := columnar.Values[int64](f.Args[c.arg])
	if f.Sel == nil {
		return chooseAll(c.op, col[:f.N], c.value, dst)
	}
	return chooseSome(c.op, col, c.value, f.Sel, dst)
}

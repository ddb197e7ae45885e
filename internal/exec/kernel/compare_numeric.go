package kernel

import (
	"skein/internal/base/simd"
	"skein/internal/exec/vec"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// numericComparer compares numerics by value. Words of one scale are compared with a constant as integers.
type numericComparer struct {
	orderComparer
	constant maskOperand[int64]
	reader   numericvec.Reader
}

func newNumericComparer(op Comparison) Comparer {
	return &numericComparer{orderComparer: orderComparer{op: op, order: numericOrder}}
}

func numericOrder(f *Frame) func(i int) int {
	a, b := f.Args[0], f.Args[1]
	return func(i int) int {
		if a.IsNull(i) || b.IsNull(i) { // Its dictionary may be empty.
			return 0
		}
		return numeric.Compare(a.BytesAt(i), b.BytesAt(i))
	}
}

// asIntegers returns the comparison of words with one word that is equivalent to the frame's, if there is one.
func (c *numericComparer) asIntegers(f *Frame) (op Comparison, words []int64, word int64, ok bool) {
	op, v, constant := c.op, f.Args[0], f.Args[1]
	if v.Const {
		op, v, constant = op.Flip(), constant, v
	}
	if v.Const || !constant.Const || constant.IsNull(0) {
		return op, nil, 0, false
	}
	column, uniform := c.reader.Read(v, nil, f.N)
	value, scale := numericvec.At(constant, 0), column.Scale
	mode := numeric.Floor // At the scale 0, x <= 1.5 is x <= 1, and x < 1.5 is x < 2.
	if op == LT || op == GE {
		mode = numeric.Ceiling
	}
	rounded := value.Round(scale, mode)
	word, fits := rounded.Word()
	if (op == EQ || op == NE) && rounded.Cmp(value) != 0 {
		word = numeric.Bias(scale) + numeric.WordLimit // equal to no word of that scale
	}
	return op, column.Values, word, uniform && fits
}

func (c *numericComparer) Mask(f *Frame, m Mask) bool {
	op, words, word, ok := c.asIntegers(f)
	if ok {
		maskOf(op, m, f.N, simd.Operand[int64]{Values: words}, c.constant.constant(word))
	}
	return ok
}

func (c *numericComparer) Values(f *Frame, out []byte) {
	if op, words, word, ok := c.asIntegers(f); ok {
		valuesConst(op, words, word, out)
	} else {
		c.orderComparer.Values(f, out)
	}
}

func (c *numericComparer) Select(f *Frame, dst []int32) []int32 {
	const wordsPerComparison = 64 // whose scales are checked in the time of one general comparison
	if rows := vec.Rows(f.Sel, f.N); len(rows)*wordsPerComparison >= f.N {
		if op, words, word, ok := c.asIntegers(f); ok {
			return chooseSome(op, words, word, rows, dst)
		}
	}
	return c.orderComparer.Select(f, dst)
}

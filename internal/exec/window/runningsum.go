package window

import (
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// runningSum is the sum of a partition's integers or narrow decimals up to some row. It has 128 bits
// and cannot reach 38 digits.
type runningSum struct {
	total vec.Word128
	none  int32 // -1 until a value is added, else 0
}

// sumsExactly reports whether a call that cumulates is a runningSum.
func (c *windowCall) sumsExactly(store *rowstore.Store) bool {
	if c.call.Func != "sum" || len(c.columns) != 1 {
		return false
	}
	switch store.Cols[c.columns[0]].Type().ID() {
	case arrow.INT16, arrow.INT32, arrow.INT64, arrow.DECIMAL64:
		return c.out.ID() == arrow.DECIMAL128 || c.out.ID() == arrow.INT64
	}
	return false
}

// sumUp is cumulate for such a call, without an accumulator.
func (c *windowCall) sumUp(p *partition, result *rowstore.Column) error {
	w := p.w
	nulls, err := c.picks(p)
	if err != nil {
		return err
	}
	c.words, err = mem.Grow(c.acct, c.words, 2*w.ready)
	if err != nil {
		return err
	}
	words := c.words[:2*w.ready]
	sums, v := vec.BytesAs[vec.Word128](columnar.Bytes(words)), w.column(c.columns[0])
	clear(sums[:w.from])
	clear(sums[w.to:])
	switch bounds := w.bounds[:w.to]; columnar.Width(v.Type) {
	case 2:
		addUp(&c.sum, sums, nulls, columnar.Values[int16](v), v.Valid, bounds, w.from)
	case 4:
		addUp(&c.sum, sums, nulls, columnar.Values[int32](v), v.Valid, bounds, w.from)
	default:
		addUp(&c.sum, sums, nulls, columnar.Values[int64](v), v.Valid, bounds, w.from)
	}
	for row := w.to - 1; row > w.from && !c.frame.byRows; row-- {
		if w.bounds[row] == sameGroup { // peers have the sum of the last one
			sums[row-1], nulls[row-1] = sums[row], nulls[row]
		}
	}
	if c.out.ID() == arrow.INT64 {
		for row, sum := range sums {
			words[row] = sum[0]
			if int64(sum[1]) != int64(sum[0])>>63 {
				return aggregate.SumOverflow(c.out)
			}
		}
		words = words[:w.ready]
	}
	values := columnar.Vector{Type: c.out, Len: w.ready, Data: columnar.Bytes(words)}
	if v.Valid != nil {
		setNulls(&values, nulls)
	}
	return result.Append(&values, nil, w.ready)
}

// addUp writes the sum up to each row from first on, and -1 to nulls where that is NULL.
func addUp[T int16 | int32 | int64](s *runningSum, sums []vec.Word128, nulls []int32, values []T, valid []byte, bounds []rowBound, first int) {
	lo, hi, none := s.total[0], s.total[1], s.none
	sums, nulls, values = sums[:len(bounds)], nulls[:len(bounds)], values[:len(bounds)]
	for row := first; row < len(bounds); row++ {
		continues, present := int64(kernel.BoolToInt(bounds[row] == newPartition))-1, int64(-1)
		if valid != nil {
			present = -int64(bitmap.At(valid, int32(row)))
		}
		x, carry := int64(values[row])&present, uint64(0)
		lo, carry = bits.Add64(lo&uint64(continues), uint64(x), 0)
		hi = hi&uint64(continues) + uint64(x>>63) + carry
		none = (none | ^int32(continues)) &^ int32(present)
		sums[row], nulls[row] = vec.Word128{lo, hi}, none
	}
	*s = runningSum{vec.Word128{lo, hi}, none}
}

package arrayfn

import (
	"cmp"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	scalar.Register(
		internal("subscript", false, values(subscript)),
		internal("slice", false, lists(slice)),
		internal("set_element", true, lists(setElement)),
		internal("set_slice", true, lists(setSlice)),
	)
}

// subscript takes an array and an index.
func subscript(f *kernel.Frame, b *columnar.Builder, i int) error {
	from, to := f.Args[0].Elements(i)
	if at := from + scalar.IntArg(f.Args[1], i) - 1; at >= from && at < to {
		return b.AppendRow(f.Args[0].Children[0], at)
	}
	return nil
}

// slice takes an array, then a lower and an upper bound for each sliced dimension.
func slice(f *kernel.Frame, b *columnar.Builder, i int) error {
	if emptySlice(f.Args[0], i, f.Args[1:], i) {
		return nil
	}
	return appendSlice(b, f.Args[0], i, f.Args[1:], i)
}

// clip returns the elements of one list that lie within the first pair of bounds of row i.
func clip(v *columnar.Vector, row int, bounds []*columnar.Vector, i int) (from, to int) {
	from, to = v.Elements(row)
	return max(from, from+scalar.IntArg(bounds[0], i)-1), min(to, from+scalar.IntArg(bounds[1], i))
}

func emptySlice(v *columnar.Vector, row int, bounds []*columnar.Vector, i int) bool {
	for at, to := clip(v, row, bounds, i); at < to; at++ {
		if len(bounds) == 2 || !emptySlice(v.Children[0], at, bounds[2:], i) {
			return false
		}
	}
	return true
}

func appendSlice(b *columnar.Builder, v *columnar.Vector, row int, bounds []*columnar.Vector, i int) (err error) {
	from, to := clip(v, row, bounds, i)
	if len(bounds) == 2 {
		return b.AppendRange(v.Children[0], from, to)
	}
	for at := from; at < to && err == nil; at++ {
		if v.Children[0].IsNull(at) {
			b.AppendNull()
			continue
		}
		err = appendSlice(b.Child(0), v.Children[0], at, bounds[2:], i)
		b.EndValue()
	}
	return err
}

func nullSubscriptError() error {
	return sqlstate.New(sqlstate.NullValueNotAllowed, "the array subscript of an assignment must not be NULL")
}

// setElement takes an array, an index and the new element.
func setElement(f *kernel.Frame, b *columnar.Builder, i int) error {
	if f.Args[1].IsNull(i) {
		return nullSubscriptError()
	}
	return overwrite(f, b, i, scalar.IntArg(f.Args[1], i), f.Args[2], i, 1)
}

// setSlice takes an array, two bounds and the array of the new elements. An upper bound
// of math.MaxInt32 stands for the last element. A NULL source changes nothing.
func setSlice(f *kernel.Frame, b *columnar.Builder, i int) error {
	if f.Args[1].IsNull(i) || f.Args[2].IsNull(i) {
		return nullSubscriptError()
	}
	if f.Args[3].IsNull(i) {
		return overwrite(f, b, i, 1, f.Args[3].Children[0], 0, 0)
	}
	low, high := scalar.IntArg(f.Args[1], i), scalar.IntArg(f.Args[2], i)
	if high == math.MaxInt32 {
		high = length(f.Args[0], i, 1)
	}
	from, to := f.Args[3].Elements(i)
	if high < low || high-low >= to-from {
		return sqlstate.New(sqlstate.ArraySubscript, "the slice [%d:%d] cannot be filled from an array of %d elements", low, high, to-from)
	}
	return overwrite(f, b, i, low, f.Args[3].Children[0], from, high-low+1)
}

// overwrite appends the elements of the first argument, with n rows of source in place of
// those from subscript low on. NULLs fill a gap after the last element.
func overwrite(f *kernel.Frame, b *columnar.Builder, i, low int, source *columnar.Vector, at, n int) error {
	from, to := f.Args[0].Elements(i)
	old, start := f.Args[0].Children[0], from+low-1
	if old.Type.ID() == arrow.LIST && from < to && n > 0 {
		if start < from || start+n > to {
			return sqlstate.New(sqlstate.ArraySubscript, "an assignment cannot enlarge a multidimensional array")
		}
		if err := checkShape(old, start, source, at); err != nil {
			return err
		}
	}
	if low < 1 || from == to && low > 1 {
		return lowerBoundError()
	}
	err := b.AppendRange(old, from, min(start, to))
	for gap := start - to; gap > 0 && err == nil; gap-- {
		b.AppendNull()
		err = f.Fits(gap * leastBytes(old.Type))
	}
	return cmp.Or(err, b.AppendRange(source, at, at+n), b.AppendRange(old, start+n, to))
}

package arrayfn

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// positionIndex answers array_position for a constant array in constant time. The position 0 stands for an absent value.
type positionIndex struct {
	byKey  map[string]int32
	ofNull int32
	key    []byte

	dict   *columnar.Vector
	byCode []int32 // -1 until an entry of dict is looked up
}

// makePosition makes the kernel of array_position without a start.
func makePosition(site *kernel.CallSite) (kernel.Func, error) {
	if len(site.Consts) == 0 || site.Consts[0] == nil || site.Consts[0].IsNull(0) {
		return searching((*search).position)(site)
	}
	elements := vec.Narrow(site.Consts[0].Children[0].Slice(site.Consts[0].Elements(0)))
	if !arrow.TypeEqual(elements.Type, site.Args[1]) {
		return searching((*search).position)(site)
	}
	x := &positionIndex{byKey: make(map[string]int32, elements.Len)}
	for i := elements.Len - 1; i >= 0; i-- {
		x.byKey[string(vec.AppendKey(nil, elements, i))] = int32(i + 1)
		if elements.IsNull(i) {
			x.ofNull = int32(i + 1)
		}
	}
	find := x.findKeys
	switch coltype.LayoutOf(elements.Type) {
	case coltype.Int16:
		find = integerFinder[int16](elements)
	case coltype.Int32:
		find = integerFinder[int32](elements)
	case coltype.Int64:
		find = integerFinder[int64](elements)
	}
	return func(f *kernel.Frame) error {
		v, rows, out := f.Args[1], vec.Rows(f.Sel, f.N), kernel.FixedOut[int32](f)
		find(out, v, rows)
		for _, row := range rows {
			if v.IsNull(int(row)) {
				out[row] = x.ofNull
			}
			if out[row] == 0 {
				columnar.ClearBit(f.WritableValid(), int(row))
			}
		}
		return nil
	}, nil
}

// findKeys writes the position of each row's value. That of a NULL is unspecified.
func (x *positionIndex) findKeys(out []int32, v *columnar.Vector, rows []int32) {
	lookUp := func(row int32) int32 {
		x.key = vec.AppendKey(x.key[:0], v, int(row))
		return x.byKey[string(x.key)]
	}
	if v.Dict == nil || v.Const {
		for _, row := range rows {
			out[row] = lookUp(row)
		}
		return
	}
	if x.dict != v.Dict {
		x.dict, x.byCode = v.Dict, kernel.Sized(x.byCode, v.Dict.Len)
		vec.FillMissing(x.byCode, v.Dict.Len)
	}
	for _, row := range rows {
		if v.IsNull(int(row)) {
			continue
		}
		known := &x.byCode[v.Codes[row]]
		if *known < 0 {
			*known = lookUp(row)
		}
		out[row] = *known
	}
}

// integerFinder returns a faster findKeys for integers. It indexes a table if their range is small.
func integerFinder[T kernel.Signed](elements *columnar.Vector) func(out []int32, v *columnar.Vector, rows []int32) {
	positions, low, high := map[T]int32{}, int64(math.MaxInt64), int64(math.MinInt64)
	for i := elements.Len - 1; i >= 0; i-- {
		if !elements.IsNull(i) {
			value := kernel.At[T](elements, i)
			positions[value], low, high = int32(i+1), min(low, int64(value)), max(high, int64(value))
		}
	}
	var table []int32
	if uint64(high-low) < uint64(len(positions)*threshold.ListTableSpan.Int()) {
		table = make([]int32, high-low+2) // The last entry stands for all other values.
		for value, position := range positions {
			table[int64(value)-low] = position
		}
	}
	return func(out []int32, v *columnar.Vector, rows []int32) {
		values, mask := columnar.Values[T](v), kernel.RowMask(v)
		for _, row := range rows {
			if value := values[int(row)&mask]; table == nil {
				out[row] = positions[value]
			} else {
				out[row] = table[min(uint64(int64(value)-low), uint64(len(table)-1))]
			}
		}
	}
}

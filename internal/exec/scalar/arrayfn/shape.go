package arrayfn

import (
	"math"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() {
	bound := func(name, doc string, limit int) *scalar.Function {
		return &scalar.Function{Name: name, MayBeNull: true, Doc: doc, Overloads: []scalar.Overload{
			form(integer, values(func(f *kernel.Frame, b *columnar.Builder, i int) error {
				if n := length(f.Args[0], i, scalar.IntArg(f.Args[1], i)); n > 0 {
					columnar.AppendFixed(b, int32(min(n, limit)))
				}
				return nil
			}), scalar.List, scalar.Int4)}}
	}
	scalar.Register(
		bound("array_length", "The length of a dimension; NULL if it is empty or absent.", math.MaxInt32).With(scalar.NeverFails),
		bound("array_upper", "The last subscript of a dimension; NULL if it is empty or absent.", math.MaxInt32),
		bound("array_lower", "The first subscript of a dimension, which is 1; NULL if it is empty or absent.", 1),
		&scalar.Function{Name: "array_ndims", MayBeNull: true, Doc: "The number of dimensions; NULL for an empty array.",
			Overloads: []scalar.Overload{form(integer, values(countDimensions), scalar.List)}},
		&scalar.Function{Name: "array_dims", MayBeNull: true, Doc: "The bounds as text, such as [1:2][1:3]; NULL for an empty array.",
			Overloads: []scalar.Overload{form(scalar.Returns(catalog.Text), values(formatBounds), scalar.List)}},
		&scalar.Function{Name: "cardinality", Properties: scalar.NeverFails, Doc: "The number of elements in all dimensions.",
			Overloads: []scalar.Overload{form(integer, values(cardinality), scalar.List)}},
	)
}

func dimensions(dt arrow.DataType) int {
	_, dims := coltype.Leaf(dt)
	return dims
}

// length returns the length of a dimension, or 0 if there is none. It measures an inner
// dimension at the first subarray.
func length(v *columnar.Vector, row, dim int) int {
	if dim < 1 || v.Type.ID() != arrow.LIST {
		return 0
	}
	from, to := v.Elements(row)
	if dim == 1 || from == to {
		return to - from
	}
	return length(v.Children[0], from, dim-1)
}

// checkShape fails unless two values of one type have the same length in each dimension.
func checkShape(a *columnar.Vector, i int, b *columnar.Vector, j int) error {
	for dim := dimensions(a.Type); dim > 0; dim-- {
		if x, y := length(a, i, dim), length(b, j, dim); x != y {
			return sqlstate.New(sqlstate.ArraySubscript, "the subarrays of a multidimensional array must have the same length, not %d and %d", x, y)
		}
	}
	return nil
}

// eachRun calls visit with the leaves of one array, in order, one innermost list at a time.
func eachRun(v *columnar.Vector, row int, visit func(leaves *columnar.Vector, from, to int) error) error {
	from, to := v.Elements(row)
	child := v.Children[0]
	if child.Type.ID() != arrow.LIST {
		return visit(child, from, to)
	}
	for i := from; i < to; i++ {
		if err := eachRun(child, i, visit); err != nil {
			return err
		}
	}
	return nil
}

// eachLeaf calls visit with each leaf of one array, in order.
func eachLeaf(v *columnar.Vector, row int, visit func(leaves *columnar.Vector, at int) error) error {
	return eachRun(v, row, func(leaves *columnar.Vector, from, to int) (err error) {
		for at := from; at < to && err == nil; at++ {
			err = visit(leaves, at)
		}
		return err
	})
}

func countDimensions(f *kernel.Frame, b *columnar.Builder, i int) error {
	if length(f.Args[0], i, 1) > 0 {
		columnar.AppendFixed(b, int32(dimensions(f.Args[0].Type)))
	}
	return nil
}

func formatBounds(f *kernel.Frame, b *columnar.Builder, i int) error {
	if length(f.Args[0], i, 1) == 0 {
		return nil
	}
	text := make([]byte, 0, 64)
	for dim := range dimensions(f.Args[0].Type) {
		text = append(strconv.AppendInt(append(text, "[1:"...), int64(length(f.Args[0], i, dim+1)), 10), ']')
	}
	return b.AppendBytes(text)
}

func cardinality(f *kernel.Frame, b *columnar.Builder, i int) error {
	n := 0
	err := eachRun(f.Args[0], i, func(_ *columnar.Vector, from, to int) error {
		n += to - from
		return nil
	})
	columnar.AppendFixed(b, int32(n))
	return err
}

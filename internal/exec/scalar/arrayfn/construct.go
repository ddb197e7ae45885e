package arrayfn

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() {
	joined := scalar.ResultRule{Name: "array", Of: concatType}
	array, element := scalar.List, scalar.Same
	scalar.Register(
		neverNull("array", constructor(construct)),
		neverNull("ragged array", constructor(constructRagged)),
		&scalar.Function{Name: "array_cat", NonStrict: true, Doc: "Concatenates two arrays. A NULL array counts as empty.",
			Overloads: []scalar.Overload{form(joined, values(concat), array, array)}},
		&scalar.Function{Name: "array_append", NonStrict: true, NeverNull: true, Doc: "Adds an element at the end.",
			Overloads: []scalar.Overload{form(joined, values(concat), array, element)}},
		&scalar.Function{Name: "array_prepend", NonStrict: true, NeverNull: true, Doc: "Adds an element at the start.",
			Overloads: []scalar.Overload{form(joined, values(concat), element, array)}},
		&scalar.Function{Name: "array_fill", NonStrict: true, NeverNull: true, Doc: "An array of copies of a value, given the length and the lower bound of each dimension.",
			Overloads: []scalar.Overload{fillForm(element, array), fillForm(element, array, array)}},
		&scalar.Function{Name: "trim_array", Doc: "Removes the last n elements.",
			Overloads: []scalar.Overload{form(sameArray, lists(trim), array, scalar.Int4)}},
		&scalar.Function{Name: "array_shuffle", Volatility: scalar.Volatile, Doc: "The elements in random order.",
			Overloads: []scalar.Overload{form(sameArray, stateful(lists, sampler), array)}},
		&scalar.Function{Name: "array_sample", Volatility: scalar.Volatile, Doc: "n elements, drawn at random without replacement.",
			Overloads: []scalar.Overload{form(sameArray, stateful(lists, sampler), array, scalar.Int4)}},
	)
	scalar.Extend(scalar.ArrayFamily, &scalar.Function{Name: "||", Infix: true, NonStrict: true, Doc: "On arrays it is array_cat, array_append or array_prepend.",
		Overloads: []scalar.Overload{
			operatorForm(joined, values(concat), array, array),
			operatorForm(joined, values(concat), array, element),
			operatorForm(joined, values(concat), element, array),
		}})
}

// constructor makes a kernel that lists its arguments. It needs the row function only for nested or untyped ones.
func constructor(row rowFunc) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		list, ok := site.Result.(*arrow.ListType)
		if !ok || slices.ContainsFunc(site.Args, func(dt arrow.DataType) bool {
			return coltype.IsNested(dt) || dt.ID() == arrow.NULL || !arrow.TypeEqual(dt, catalog.PhysicalType(list.Elem()))
		}) {
			return lists(row)(site)
		}
		return new(kernel.Interleaver).Run, nil
	}
}

// construct is ARRAY[...]. An array of empty subarrays is empty.
func construct(f *kernel.Frame, b *columnar.Builder, i int) error {
	for _, v := range f.Args {
		if err := checkShape(f.Args[0], i, v, i); err != nil {
			return err
		}
		if v.Type.ID() == arrow.LIST && length(v, i, 1) == 0 {
			continue
		}
		if err := cmp.Or(b.AppendRow(v, i), f.Fits(0)); err != nil {
			return err
		}
	}
	return nil
}

// constructRagged is construct for subarrays that may be NULL or differ in length.
func constructRagged(f *kernel.Frame, b *columnar.Builder, i int) error {
	for _, a := range f.Args {
		if err := cmp.Or(b.AppendRow(a, i), f.Fits(0)); err != nil {
			return err
		}
	}
	return nil
}

func concatType(args []arrow.DataType) (arrow.DataType, error) {
	switch x, y := dimensions(args[0]), dimensions(args[1]); {
	case x == y || x == y+1:
		return args[0], nil
	case y == x+1:
		return args[1], nil
	case x == 0 || y == 0:
		return nil, sqlstate.New(sqlstate.DataException, "an element cannot be added to a multidimensional array")
	default:
		return nil, sqlstate.New(sqlstate.ArraySubscript, "arrays of %d and %d dimensions cannot be concatenated", x, y)
	}
}

// concat joins two arguments. One with fewer dimensions than the result is an element.
func concat(f *kernel.Frame, b *columnar.Builder, i int) error {
	var first *columnar.Vector
	firstAt, null := 0, true
	for _, v := range f.Args {
		dims := dimensions(v.Type)
		null = null && dims > 0 && v.IsNull(i)
		if dims > 0 && length(v, i, 1) == 0 {
			continue
		}
		from, to := i, i+1
		if dims == dimensions(b.Type()) {
			from, to = v.Elements(i)
			v = v.Children[0]
		}
		if first == nil {
			first, firstAt = v, from
		}
		if err := cmp.Or(checkShape(first, firstAt, v, from), b.Child(0).AppendRange(v, from, to)); err != nil {
			return err
		}
	}
	if !null {
		b.EndValue()
	}
	return nil
}

// fillForm resolves to one dimension. The binder adds more if it knows their number.
func fillForm(params ...scalar.Kind) scalar.Overload {
	result := scalar.ResultRule{Name: "array", Of: func(args []arrow.DataType) (arrow.DataType, error) { return arrow.ListOf(args[0]), nil }}
	return scalar.Overload{Params: params, Result: result, Make: lists(fill), Match: func(args []arrow.DataType) []arrow.DataType {
		types := match(params[:1], args[:1])
		for _, a := range args[1:] {
			leaf, dims := coltype.Leaf(a)
			if types == nil || a.ID() != arrow.NULL && (dims != 1 || !scalar.KindOf(leaf).IsInteger()) {
				return nil
			}
			types = append(types, arrow.ListOf(catalog.Integer))
		}
		return types
	}}
}

func fill(f *kernel.Frame, b *columnar.Builder, i int) error {
	total, dims := 1, length(f.Args[1], i, 1)
	for k, v := range f.Args[1:] {
		if v.IsNull(i) {
			return sqlstate.New(sqlstate.NullValueNotAllowed, "the lengths and lower bounds of array_fill must not be NULL")
		}
		if length(v, i, 1) != dims {
			return sqlstate.New(sqlstate.ArraySubscript, "array_fill needs one lower bound for each dimension")
		}
		if err := eachLeaf(v, i, func(numbers *columnar.Vector, at int) error {
			switch n := scalar.IntArg(numbers, at); {
			case numbers.IsNull(at):
				return sqlstate.New(sqlstate.NullValueNotAllowed, "a length or lower bound of array_fill is NULL")
			case k == 1 && n != 1:
				return lowerBoundError()
			case n < 0:
				return sqlstate.New(sqlstate.ProgramLimitExceeded, "array_fill cannot make a dimension of length %d", n)
			case k == 0:
				total = min(total*n, math.MaxInt32)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	if total == 0 || dims == 0 {
		return nil
	}
	if dims != dimensions(f.Out.Type) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "array_fill with a computed number of dimensions is not supported").
			WithHint("Write the lengths as ARRAY[m, n].")
	}
	if err := f.Fits(total * leastBytes(f.Args[0].Type)); err != nil {
		return err
	}
	from, _ := f.Args[1].Elements(i)
	return fillDimension(f, b, i, from)
}

// leastBytes returns the size of an element without its variable-length part.
func leastBytes(dt arrow.DataType) int { return cmp.Or(columnar.Width(dt), 4) }

// fillDimension appends the elements of the dimension whose length is at position at.
func fillDimension(f *kernel.Frame, b *columnar.Builder, i, at int) (err error) {
	for n := scalar.IntArg(f.Args[1].Children[0], at); n > 0 && err == nil; n-- {
		if b.Type().ID() == arrow.LIST {
			err = fillDimension(f, b.Child(0), i, at+1)
			b.EndValue()
		} else {
			err = cmp.Or(b.AppendRow(f.Args[0], i), f.Fits(0))
		}
	}
	return err
}

func trim(f *kernel.Frame, b *columnar.Builder, i int) error {
	from, to := f.Args[0].Elements(i)
	n := scalar.IntArg(f.Args[1], i)
	if n < 0 || n > to-from {
		return sqlstate.New(sqlstate.ArraySubscript, "trim_array can remove 0 to %d elements, not %d", to-from, n)
	}
	return b.AppendRange(f.Args[0].Children[0], from, to-n)
}

// sampler draws elements with a partial Fisher-Yates shuffle.
func sampler() rowFunc {
	var left []int32
	return func(f *kernel.Frame, b *columnar.Builder, i int) error {
		from, to := f.Args[0].Elements(i)
		n := to - from
		if len(f.Args) > 1 {
			if n = scalar.IntArg(f.Args[1], i); n < 0 || n > to-from {
				return sqlstate.New(sqlstate.InvalidParameter, "array_sample can draw 0 to %d elements, not %d", to-from, n)
			}
		}
		var err error
		if left, err = kernel.WithRoom(f, left[:0], to-from); err != nil {
			return err
		}
		left = vec.AppendRange(left, from, to)
		for k := range n {
			drawn := k + rand.IntN(len(left)-k)
			if err := b.AppendRow(f.Args[0].Children[0], int(left[drawn])); err != nil {
				return err
			}
			left[drawn] = left[k]
		}
		return nil
	}
}

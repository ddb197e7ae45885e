package arrayfn

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

type maker = func(*kernel.CallSite) (kernel.Func, error)

// form returns an overload whose List and Same parameters share one leaf type. Each
// array keeps its dimensions.
func form(result scalar.ResultRule, build maker, params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: result, Make: build, Match: func(args []arrow.DataType) []arrow.DataType {
		return match(params, args)
	}}
}

func match(params []scalar.Kind, args []arrow.DataType) []arrow.DataType {
	var leaves []arrow.DataType
	deepest := 1
	for i, p := range params {
		switch kind := scalar.KindOf(args[i]); {
		case kind == scalar.Unknown:
		case p == scalar.List && kind == scalar.List, p == scalar.Same && kind != scalar.List:
			leaf, dims := coltype.Leaf(args[i])
			leaves, deepest = append(leaves, leaf), max(deepest, dims)
		case p != kind && !(p.IsInteger() && kind.IsInteger()):
			return nil
		}
	}
	leaf, err := scalar.CommonType(leaves...)
	if err != nil {
		return nil
	}
	types := make([]arrow.DataType, len(args))
	for i, p := range params {
		switch p {
		case scalar.List:
			types[i] = coltype.ArrayOf(leaf, cmp.Or(dimensions(args[i]), deepest))
		case scalar.Same:
			types[i] = leaf
		default:
			types[i] = scalar.TypeOfKind(p)
		}
	}
	return types
}

// operatorForm is form for an operator that other types have too. One operand must be
// known to be an array, and an untyped operand is an array.
func operatorForm(result scalar.ResultRule, build maker, params ...scalar.Kind) scalar.Overload {
	o := form(result, build, params...)
	o.Match = func(args []arrow.DataType) []arrow.DataType {
		element := slices.Index(params, scalar.Same)
		if dimensions(args[0])+dimensions(args[1]) == 0 || element >= 0 && args[element].ID() == arrow.NULL {
			return nil
		}
		return match(params, args)
	}
	return o
}

// internal declares a function that implements syntax. The binder checks its types.
func internal(name string, nonStrict bool, build maker) *scalar.Function {
	return &scalar.Function{Name: name, Internal: true, NonStrict: nonStrict, Overloads: []scalar.Overload{{
		Params: []scalar.Kind{scalar.Any}, Variadic: true, Make: build,
	}}}
}

// neverNull is internal for a function that returns a value even for NULL arguments.
func neverNull(name string, build maker) *scalar.Function {
	f := internal(name, true, build)
	f.NeverNull = true
	return f
}

// oneDimensional restricts a result rule to a first argument of one dimension.
func oneDimensional(name string, rule scalar.ResultRule) scalar.ResultRule {
	return scalar.ResultRule{Name: rule.Name, Of: func(args []arrow.DataType) (arrow.DataType, error) {
		if dimensions(args[0]) > 1 {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s of a multidimensional array is not supported", name)
		}
		return rule.Of(args)
	}}
}

var (
	sameArray = scalar.ResultRule{Name: "array", Of: scalar.ReturnsArg(0).Of}
	integer   = scalar.Returns(catalog.Integer)
	integers  = scalar.Returns(arrow.ListOf(catalog.Integer))
)

// rowFunc appends to b what one row contributes to the result.
type rowFunc func(f *kernel.Frame, b *columnar.Builder, i int) error

// values makes a kernel whose rows append their result, or nothing for NULL.
func values(row rowFunc) maker {
	return scalar.Plain(func(f *kernel.Frame) error {
		return f.Build(func(b *columnar.Builder, i int) error { return row(f, b, i) })
	})
}

// lists makes a kernel whose rows append the elements of their result.
func lists(row rowFunc) maker {
	return scalar.Plain(func(f *kernel.Frame) error {
		return f.List(func(b *columnar.Builder, i int) error { return row(f, b, i) })
	})
}

// stateful makes a kernel whose row function has its own buffers at each call site.
func stateful(kind func(rowFunc) maker, newRow func() rowFunc) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) { return kind(newRow())(site) }
}

func lowerBoundError() error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "an array with a lower bound other than 1 is not supported").
		WithHint("Start the array at subscript 1.")
}

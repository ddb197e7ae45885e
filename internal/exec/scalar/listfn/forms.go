package listfn

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
)

const (
	list    = scalar.List
	element = scalar.Same
)

type maker = func(*kernel.CallSite) (kernel.Func, error)

var (
	sameList   = scalar.ResultRule{Name: "array", Of: scalar.ReturnsArg(0).Of}
	itsElement = scalar.ResultRule{Name: "any", Of: func(args []arrow.DataType) (arrow.DataType, error) { return elementType(args[0]), nil }}
	boolean    = scalar.Returns(catalog.Boolean)
)

func elementType(dt arrow.DataType) arrow.DataType { return dt.(*arrow.ListType).Elem() }

// form returns an overload whose list and element parameters share one element type.
func form(result scalar.ResultRule, build maker, params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: result, Make: build, Match: func(args []arrow.DataType) []arrow.DataType {
		return match(params, args)
	}}
}

// only is form for a function with one overload.
func only(result scalar.ResultRule, build maker, params ...scalar.Kind) []scalar.Overload {
	return []scalar.Overload{form(result, build, params...)}
}

func match(params []scalar.Kind, args []arrow.DataType) []arrow.DataType {
	param := func(i int) scalar.Kind { return params[min(i, len(params)-1)] }
	var elements []arrow.DataType
	for i, a := range args {
		switch p, kind := param(i), scalar.KindOf(a); {
		case kind == scalar.Unknown:
		case p == element:
			elements = append(elements, a)
		case p == list && kind == list:
			elements = append(elements, elementType(a))
		case p != kind && !(p.IsInteger() && kind.IsInteger()):
			return nil
		}
	}
	common, err := scalar.CommonType(elements...)
	if err != nil {
		return nil
	}
	types := make([]arrow.DataType, len(args))
	for i := range args {
		switch p := param(i); p {
		case list:
			types[i] = arrow.ListOf(common)
		case element:
			types[i] = common
		default:
			types[i] = scalar.TypeOfKind(p)
		}
	}
	return types
}

// converting restricts an overload to some element types. convert returns the type to which the
// elements of a list are cast, or nil to refuse the list. It gets catalog.Null for an untyped list.
func converting(convert func(arrow.DataType) arrow.DataType, o scalar.Overload) scalar.Overload {
	o.Match = func(args []arrow.DataType) []arrow.DataType {
		types := match(o.Params, args)
		for i := range types {
			if o.Params[i] != list {
				continue
			}
			dt := args[i]
			if dt.ID() == arrow.LIST {
				dt = elementType(dt)
			}
			if dt = convert(dt); dt == nil {
				return nil
			}
			types[i] = arrow.ListOf(dt)
		}
		return types
	}
	return o
}

// call is the state of one call site.
type call struct {
	*kernel.Frame
	sorted, other sortedList
	key, wanted   []byte
	text          []byte
	frequencies   []frequency
	order         func(a *columnar.Vector, i int, b *columnar.Vector, j int) int
}

// rows makes a kernel whose rows append their result to b, or nothing for NULL.
func rows(row func(c *call, b *columnar.Builder, i int) error) maker {
	return func(*kernel.CallSite) (kernel.Func, error) {
		c := &call{order: vec.KeyOrder()}
		return func(f *kernel.Frame) error {
			c.Frame, c.sorted.constant, c.other.constant = f, nil, nil
			return f.Build(func(b *columnar.Builder, i int) error { return cmp.Or(row(c, b, i), c.pause(i)) })
		}, nil
	}
}

// lists is rows for a result that is a list of what a row appends.
func lists(row func(c *call, elements *columnar.Builder, i int) error) maker {
	return rows(func(c *call, b *columnar.Builder, i int) error {
		defer b.EndValue()
		return row(c, b.Child(0), i)
	})
}

// list returns the elements of an argument in row i.
func (c *call) list(arg, i int) (elements *columnar.Vector, from, to int) {
	from, to = c.Args[arg].Elements(i)
	return c.Args[arg].Children[0], from, to
}

// pause checks for cancellation after a row with a long list. A constant list is read again for
// each row, so the size of a batch does not bound the work.
func (c *call) pause(i int) error {
	for _, v := range c.Args {
		if v.Type.ID() != arrow.LIST {
			continue
		}
		if from, to := v.Elements(i); to-from >= 64 {
			return c.Interrupted()
		}
	}
	return nil
}

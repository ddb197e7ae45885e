package listfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(
		ofNumbers("list_median", "The median of the numbers that are not NULL.", rows(median), list),
		ofNumbers("list_product", "The product of the numbers that are not NULL.", rows(product), list),
	)
}

// ofNumbers declares a function that takes lists of any numbers as doubles, and returns a double.
func ofNumbers(name, doc string, build maker, params ...scalar.Kind) *scalar.Function {
	toDouble := func(dt arrow.DataType) arrow.DataType {
		if kind := scalar.KindOf(dt); !kind.IsNumber() && kind != scalar.Unknown {
			return nil
		}
		return catalog.Double
	}
	return &scalar.Function{Name: name, MayBeNull: true, Doc: doc,
		Overloads: []scalar.Overload{converting(toDouble, form(scalar.Returns(catalog.Double), build, params...))}}
}

func median(c *call, b *columnar.Builder, i int) error {
	if err := c.sorted.load(c.Frame, 0, i); err != nil {
		return err
	}
	entries := c.sorted.entries
	if n := len(entries); n > 0 {
		rank := func(k int) float64 { return kernel.At[float64](c.Args[0].Children[0], int(entries[k].at)) }
		columnar.AppendFixed(b, rank((n-1)/2)/2+rank(n/2)/2)
	}
	return nil
}

func product(c *call, b *columnar.Builder, i int) error {
	result, found := 1.0, false
	for elements, at, to := c.list(0, i); at < to; at++ {
		if !elements.IsNull(at) {
			result, found = result*kernel.At[float64](elements, at), true
		}
	}
	if found {
		columnar.AppendFixed(b, result)
	}
	return nil
}

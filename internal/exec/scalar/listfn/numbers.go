package listfn

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	toDouble := func(dt arrow.DataType) arrow.DataType {
		if kind := scalar.KindOf(dt); !kind.IsNumber() && kind != scalar.Unknown {
			return nil
		}
		return catalog.Double
	}
	numeric := func(name, doc string, build maker, params ...scalar.Kind) *scalar.Function {
		return &scalar.Function{Name: name, MayBeNull: true, Doc: doc,
			Overloads: []scalar.Overload{converting(toDouble, form(scalar.Returns(catalog.Double), build, params...))}}
	}
	dot := numeric("list_inner_product", "The dot product of two vectors.", vectors(func(s sums) float64 { return s.xy }), list, list)
	dot.Aliases = []string{"list_dot_product"}
	scalar.Register(dot,
		numeric("list_distance", "The Euclidean distance of two vectors.", vectors(func(s sums) float64 { return math.Sqrt(s.dd) }), list, list),
		numeric("list_cosine_similarity", "The cosine of the angle between two vectors.", vectors(sums.cosine), list, list),
		numeric("list_cosine_distance", "1 minus list_cosine_similarity.", vectors(func(s sums) float64 { return 1 - s.cosine() }), list, list),
		numeric("list_median", "The median of the numbers that are not NULL.", rows(median), list),
		numeric("list_product", "The product of the numbers that are not NULL.", rows(product), list),
	)
}

// sums has the sums of products of the vectors x, y and d = x - y.
type sums struct{ xx, yy, xy, dd float64 }

func (s sums) cosine() float64 { return max(-1, min(s.xy/math.Sqrt(s.xx*s.yy), 1)) }

func vectors(result func(sums) float64) maker {
	return rows(func(c *call, b *columnar.Builder, i int) error {
		xs, j, xEnd := c.list(0, i)
		ys, k, yEnd := c.list(1, i)
		if xEnd-j != yEnd-k {
			return sqlstate.New(sqlstate.InvalidParameter, "the vectors must have the same length, not %d and %d", xEnd-j, yEnd-k)
		}
		var s sums
		for ; j < xEnd; j, k = j+1, k+1 {
			if xs.IsNull(j) || ys.IsNull(k) {
				return sqlstate.New(sqlstate.NullValueNotAllowed, "a vector must not have NULL elements")
			}
			x, y := kernel.At[float64](xs, j), kernel.At[float64](ys, k)
			s = sums{s.xx + x*x, s.yy + y*y, s.xy + x*y, s.dd + (x-y)*(x-y)}
		}
		columnar.AppendFixed(b, result(s))
		return nil
	})
}

func median(c *call, b *columnar.Builder, i int) error {
	entries := c.sorted.load(c.Args[0], i).entries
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

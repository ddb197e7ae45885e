package listfn

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar"
)

func init() {
	joining := func(params ...scalar.Kind) scalar.Overload {
		return converting(func(arrow.DataType) arrow.DataType { return catalog.Text }, form(scalar.Returns(catalog.Text), rows(join), params...))
	}
	scalar.Register(
		&scalar.Function{Name: "list_min", MayBeNull: true, Doc: "The least element that is not NULL.", Overloads: only(itsElement, extreme(-1), list)},
		&scalar.Function{Name: "list_max", MayBeNull: true, Doc: "The greatest element that is not NULL.", Overloads: only(itsElement, extreme(1), list)},
		&scalar.Function{Name: "list_any_value", MayBeNull: true, Doc: "The first element that is not NULL.", Overloads: only(itsElement, extreme(0), list)},
		&scalar.Function{Name: "list_count", Doc: "The number of elements that are not NULL.", Overloads: only(scalar.Returns(catalog.BigInt), rows(count), list)},
		&scalar.Function{Name: "list_string_agg", MayBeNull: true, Doc: "Joins the elements that are not NULL, with a separator or a comma. NULL if there are none.",
			Overloads: []scalar.Overload{joining(list), joining(list, scalar.Text)}},
	)
}

// extreme picks the least element for the sign -1, the greatest for 1, and the first for 0.
func extreme(sign int) maker {
	return rows(func(c *call, b *columnar.Builder, i int) error {
		elements, from, to := c.list(0, i)
		best := -1
		for at := from; at < to; at++ {
			if elements.Children != nil { // The key of a list may be large.
				if !elements.IsNull(at) && (best < 0 || sign != 0 && sign*c.order(elements, at, elements, best) > 0) {
					best = at
				}
			} else if key := c.keyOf(elements, at); !elements.IsNull(at) && (best < 0 || sign*bytes.Compare(key, c.wanted) > 0) {
				best, c.key, c.wanted = at, c.wanted, key
			}
		}
		if best < 0 {
			return nil
		}
		return b.AppendRow(elements, best)
	})
}

func count(c *call, b *columnar.Builder, i int) error {
	var n int64
	for elements, at, to := c.list(0, i); at < to; at++ {
		if !elements.IsNull(at) {
			n++
		}
	}
	columnar.AppendFixed(b, n)
	return nil
}

func join(c *call, b *columnar.Builder, i int) error {
	separator, found := []byte{','}, false
	if len(c.Args) > 1 {
		separator = c.Args[1].BytesAt(i)
	}
	c.text = c.text[:0]
	for elements, at, to := c.list(0, i); at < to; at++ {
		if elements.IsNull(at) {
			continue
		}
		c.text, found = append(append(c.text, separator...), elements.BytesAt(at)...), true
		if err := c.Fits(len(c.text)); err != nil {
			return err
		}
	}
	if !found {
		return nil
	}
	return b.AppendBytes(c.text[len(separator):])
}

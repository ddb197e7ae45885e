package listfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	end := func(name, doc string, position int64) *scalar.Function {
		return &scalar.Function{Name: name, MayBeNull: true, Doc: doc,
			Overloads: only(itsElement, rows(func(c *call, b *columnar.Builder, i int) error { return c.appendAt(b, i, position) }), list)}
	}
	pop := func(name, doc string, front, back int) *scalar.Function {
		return &scalar.Function{Name: name, Doc: doc, Overloads: only(sameList, lists(func(c *call, b *columnar.Builder, i int) error {
			elements, from, to := c.list(0, i)
			return b.AppendRange(elements, from+front, to-back)
		}), list)}
	}
	scalar.Register(
		&scalar.Function{Name: "list_extract", Aliases: []string{"list_element", "array_extract"}, MayBeNull: true,
			Doc: "The element at a position; NULL outside the list. -1 is the last one.", Overloads: only(itsElement, rows(extract), list, scalar.Int8)},
		end("list_first", "The first element; NULL for an empty list.", 1),
		end("list_last", "The last element; NULL for an empty list.", -1),
		&scalar.Function{Name: "list_slice", Aliases: []string{"array_slice"},
			Doc: "The elements between two positions, with both included. -1 is the last one. A negative step goes backwards.",
			Overloads: []scalar.Overload{
				form(sameList, lists(slice), list, scalar.Int8, scalar.Int8),
				form(sameList, lists(steppedSlice), list, scalar.Int8, scalar.Int8, scalar.Int8),
			}},
		pop("array_pop_front", "The list without its first element.", 1, 0),
		pop("array_pop_back", "The list without its last element.", 0, 1),
	)
	typed := func(dt arrow.DataType) arrow.DataType {
		if dt.ID() == arrow.NULL {
			return nil // an untyped argument is text
		}
		return dt
	}
	lengths := []scalar.Overload{converting(typed, form(scalar.Returns(catalog.Integer), rows(length), list))}
	scalar.Extend(scalar.ListFamily,
		&scalar.Function{Name: "length", Doc: "For an array, the length of the first dimension.", Overloads: lengths},
		&scalar.Function{Name: "array_length", Doc: "With one argument, the length of the first dimension, which may be 0.", Overloads: lengths},
	)
}

func length(c *call, b *columnar.Builder, i int) error {
	_, from, to := c.list(0, i)
	columnar.AppendFixed(b, int32(to-from))
	return nil
}

// offset converts a position in a list of n elements to an offset from -1 to n.
func offset(position int64, n int) int {
	if position < 0 {
		return int(max(position+int64(n), -1))
	}
	return int(min(position-1, int64(n)))
}

func extract(c *call, b *columnar.Builder, i int) error {
	return c.appendAt(b, i, kernel.At[int64](c.Args[1], i))
}

func (c *call) appendAt(b *columnar.Builder, i int, position int64) error {
	elements, from, to := c.list(0, i)
	if at := from + offset(position, to-from); at >= from && at < to {
		return b.AppendRow(elements, at)
	}
	return nil
}

func slice(c *call, b *columnar.Builder, i int) error {
	elements, from, to := c.list(0, i)
	first, last := offset(kernel.At[int64](c.Args[1], i), to-from), offset(kernel.At[int64](c.Args[2], i), to-from)
	return b.AppendRange(elements, from+max(first, 0), min(from+last+1, to))
}

func steppedSlice(c *call, b *columnar.Builder, i int) (err error) {
	elements, from, to := c.list(0, i)
	n := to - from
	first, last := offset(kernel.At[int64](c.Args[1], i), n), offset(kernel.At[int64](c.Args[2], i), n)
	step := int(max(min(kernel.At[int64](c.Args[3], i), int64(n+1)), int64(-n-1)))
	at, low, high := max(first, 0), max(first, 0), min(last, n-1)
	switch {
	case step == 0:
		return sqlstate.New(sqlstate.InvalidParameter, "the step of a slice cannot be 0")
	case step < 0:
		at, low, high = min(first, n-1), max(last, 0), min(first, n-1)
	}
	for ; at >= low && at <= high && err == nil; at += step {
		err = b.AppendRow(elements, from+at)
	}
	return err
}

package listfn

import (
	"bytes"
	"cmp"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	concatenation := form(sameList, lists(concat(-1)), list)
	concatenation.Variadic = true
	nested := func(dt arrow.DataType) arrow.DataType {
		if dt.ID() != arrow.LIST {
			return nil
		}
		return dt
	}
	scalar.Register(
		&scalar.Function{Name: "list_concat", Aliases: []string{"list_cat", "array_concat"}, NonStrict: true, NeverNull: true,
			Doc: "Concatenates lists. A NULL list counts as empty.", Overloads: []scalar.Overload{concatenation}},
		&scalar.Function{Name: "list_append", Aliases: []string{"array_push_back"}, NonStrict: true, NeverNull: true, Doc: "Adds an element at the end.",
			Overloads: only(sameList, lists(concat(1)), list, element)},
		&scalar.Function{Name: "list_prepend", NonStrict: true, NeverNull: true, Doc: "Adds an element at the start.",
			Overloads: only(scalar.ResultRule{Name: "array", Of: scalar.ReturnsArg(1).Of}, lists(concat(0)), element, list)},
		&scalar.Function{Name: "array_push_front", NonStrict: true, NeverNull: true, Doc: "list_prepend with the list first.",
			Overloads: only(sameList, lists(pushFront), list, element)},
		&scalar.Function{Name: "list_resize", Aliases: []string{"array_resize"}, NonStrict: true,
			Doc:       "Cuts a list to a length, or pads it with a value or NULL. A NULL length counts as 0.",
			Overloads: []scalar.Overload{form(sameList, rows(resize), list, scalar.Int8), form(sameList, rows(resize), list, scalar.Int8, element)}},
		&scalar.Function{Name: "list_reverse", Aliases: []string{"array_reverse"}, Doc: "The elements in reverse order.",
			Overloads: only(sameList, lists(reverse), list)},
		&scalar.Function{Name: "flatten", Doc: "Concatenates the inner lists of a nested list.",
			Overloads: []scalar.Overload{converting(nested, form(scalar.ResultRule{Name: "array", Of: itsElement.Of}, lists(flatten), list))}},
		&scalar.Function{Name: "string_split", Aliases: []string{"str_split", "split"}, NonStrict: true,
			Doc:       "Splits at a delimiter, or into characters if that is empty. A NULL delimiter leaves the text whole.",
			Overloads: only(scalar.Returns(arrow.ListOf(catalog.Text)), rows(split), scalar.Text, scalar.Text)},
	)
}

// concat joins the arguments. The one at ordinal single is an element, and the others are lists.
func concat(single int) func(*call, *columnar.Builder, int) error {
	return func(c *call, b *columnar.Builder, i int) error {
		for arg, v := range c.Args {
			var err error
			if arg == single {
				err = b.AppendRow(v, i)
			} else if !v.IsNull(i) {
				err = b.AppendRange(c.list(arg, i))
			}
			if err = cmp.Or(err, c.Fits(0)); err != nil {
				return err
			}
		}
		return nil
	}
}

func pushFront(c *call, b *columnar.Builder, i int) error {
	if err := b.AppendRow(c.Args[1], i); err != nil || c.Args[0].IsNull(i) {
		return err
	}
	return b.AppendRange(c.list(0, i))
}

func resize(c *call, b *columnar.Builder, i int) error {
	if c.Args[0].IsNull(i) {
		return nil
	}
	var length int64
	if !c.Args[1].IsNull(i) {
		length = kernel.At[int64](c.Args[1], i)
	}
	if length < 0 {
		return sqlstate.New(sqlstate.InvalidParameter, "a list cannot have the length %d", length)
	}
	elements, from, to := c.list(0, i)
	kept := min(length, int64(to-from))
	if err := c.Fits(int(min(length, math.MaxInt32)) * max(1, columnar.Width(elements.Type))); err != nil {
		return err
	}
	err := b.Child(0).AppendRange(elements, from, from+int(kept))
	for ; kept < length && err == nil; kept++ {
		if len(c.Args) > 2 {
			err = b.Child(0).AppendRow(c.Args[2], i)
		} else {
			b.Child(0).AppendNull()
		}
		err = cmp.Or(err, c.Fits(0))
	}
	b.EndValue()
	return err
}

func reverse(c *call, b *columnar.Builder, i int) (err error) {
	for elements, from, to := c.list(0, i); to > from && err == nil; to-- {
		err = b.AppendRow(elements, to-1)
	}
	return err
}

func flatten(c *call, b *columnar.Builder, i int) (err error) {
	for inner, at, end := c.list(0, i); at < end && err == nil; at++ {
		from, to := inner.Elements(at)
		err = b.AppendRange(inner.Children[0], from, to)
	}
	return err
}

func split(c *call, b *columnar.Builder, i int) error {
	if c.Args[0].IsNull(i) {
		return nil
	}
	defer b.EndValue()
	if c.Args[1].IsNull(i) {
		return b.Child(0).AppendRow(c.Args[0], i)
	}
	for piece := range bytes.SplitSeq(c.Args[0].BytesAt(i), c.Args[1].BytesAt(i)) {
		if err := cmp.Or(b.Child(0).AppendBytes(piece), c.Fits(0)); err != nil {
			return err
		}
	}
	return nil
}

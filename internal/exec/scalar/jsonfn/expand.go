package jsonfn

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar"
)

func init() {
	member := func(value arrow.DataType) arrow.DataType {
		return arrow.StructOf(arrow.Field{Name: "key", Type: text, Nullable: true}, arrow.Field{Name: "value", Type: value, Nullable: true})
	}
	for _, dt := range bothTypes {
		expander := func(suffix, doc string, kind jsondoc.Kind, row arrow.DataType) *scalar.Function {
			f := declare(dt.String()+suffix, doc, form(arrow.ListOf(row), func(c *call) error {
				return c.List(func(rows *columnar.Builder, i int) error { return c.expand(rows, c.bytes(0, i), kind) })
			}, dt))
			f.SetReturning = true
			return f
		}
		expander("_array_elements", "One row for each element of an array.", jsondoc.Array, dt).SetColumn = "value"
		expander("_array_elements_text", "One row for each element of an array, as text.", jsondoc.Array, text).SetColumn = "value"
		expander("_each", "One row of key and value for each member of an object.", jsondoc.Object, member(dt))
		expander("_each_text", "One row of key and text value for each member of an object.", jsondoc.Object, member(text))
		expander("_object_keys", "One row for each key of an object.", jsondoc.Object, text)
	}
}

// expand lists the children of an array or object. An object yields its keys, and also its
// values if the rows have two columns.
func (c *call) expand(rows *columnar.Builder, document []byte, kind jsondoc.Kind) error {
	v, err := c.doc.ParseTop(document)
	if err != nil {
		return err
	}
	err = c.need(kind, document)
	for e := v.First(); e.Exists() && err == nil; e = e.Next() {
		if rows.Type().ID() == arrow.STRUCT {
			err = cmp.Or(appendContent(rows.Child(0), e), appendContent(rows.Child(1), e.Next()))
			rows.EndValue()
		} else {
			err = appendContent(rows, e)
		}
		if kind == jsondoc.Object {
			e = e.Next()
		}
		if err == nil {
			err = c.Fits(0)
		}
	}
	return err
}

func appendContent(b *columnar.Builder, v jsondoc.Value) error {
	value, err := content(v, b.Type())
	if value == nil {
		b.AppendNull()
		return err
	}
	return b.AppendBytes(value)
}

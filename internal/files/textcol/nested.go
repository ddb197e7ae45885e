package textcol

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/assign"
	"skein/internal/base/coltype"
	"skein/internal/exec/scalar/arrayfn"
)

// conversion converts the selected rows of a text vector, as assign.Cast.Apply does.
type conversion = func(v *columnar.Vector, sel []int32) (*columnar.Vector, error)

// fromText returns the cast from text. It also reads two things that Skein's CSV has and
// the cast refuses: lists of lists whose lengths differ, and structs as JSON objects.
func (c *Converter) fromText(name string) (conversion, error) {
	leaf, dims := coltype.Leaf(c.public)
	from, split := catalog.Text, false
	if dims > 1 || dims == 1 && leaf.ID() == arrow.STRUCT {
		from, split = coltype.ArrayOf(catalog.Text, dims), true
	}
	cast, err := assign.NewCast(name, from, c.public, c.conventions.Zone)
	var populate conversion
	if err == nil && leaf.ID() == arrow.STRUCT {
		populate, err = c.populate(name)
	}
	return func(v *columnar.Vector, sel []int32) (_ *columnar.Vector, err error) {
		if split {
			if v, err = arrayfn.SplitRagged(v, sel, from); err != nil {
				return nil, err
			}
		}
		if populate != nil {
			if documents, ok := asDocuments(v); ok {
				return populate(documents, sel)
			}
		}
		return cast.Apply(v, sel)
	}, err
}

// asDocuments joins text, or lists of text, into the input of populate. It reports false
// if a text has the form of a row, such as (1,a).
func asDocuments(v *columnar.Vector) (_ *columnar.Vector, ok bool) {
	out := &columnar.Vector{Type: catalog.Text, Len: v.Len, Offsets: make([]int32, v.Len+1)}
	ok = true
	var add func(v *columnar.Vector, row int)
	add = func(v *columnar.Vector, row int) {
		switch {
		case v.IsNull(row):
			out.Data = append(out.Data, "null"...)
		case v.Type.ID() != arrow.LIST:
			ok = ok && !bytes.HasPrefix(trim(v.BytesAt(row)), []byte("("))
			out.Data = append(out.Data, v.BytesAt(row)...)
		default:
			out.Data = append(out.Data, '[')
			from, to := v.Elements(row)
			for i := from; i < to; i++ {
				if i > from {
					out.Data = append(out.Data, ',')
				}
				add(v.Children[0], i)
			}
			out.Data = append(out.Data, ']')
		}
	}
	for row := range v.Len {
		out.Data = append(out.Data, `{"v":`...)
		add(v, row)
		out.Data = append(out.Data, '}')
		out.Offsets[row+1] = int32(len(out.Data))
	}
	return out, ok
}

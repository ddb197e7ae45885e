package textcol

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/assign"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
)

// conversion converts the selected rows of a text vector, as assign.Cast.Apply does.
type conversion = func(v *columnar.Vector, sel []int32) (*columnar.Vector, error)

// fromText returns the cast from text. It also reads what Skein's CSV has and the cast refuses: lists of lists whose
// lengths differ, structs as JSON objects, and lists and maps as JSON.
func (c *Converter) fromText(name string) (conversion, error) {
	leaf, dims := coltype.Leaf(c.public)
	from, split := catalog.Text, false
	if dims > 1 || dims == 1 && leaf.ID() == arrow.STRUCT {
		from, split = coltype.ArrayOf(catalog.Text, dims), true
	}
	cast, err := assign.NewCast(name, from, c.public, c.conventions.Zone)
	var populate, populateVerbatim conversion
	if err == nil && coltype.IsNested(c.public) {
		populate, err = c.populate(name, c.unquotes())
	}
	if err == nil && dims > 0 { // No export that writes a list as JSON quotes the JSON values in it.
		populateVerbatim, err = c.populate(name, false)
	}
	var parser jsondoc.Parser
	isDocument := func(text []byte) bool {
		if !bytes.HasPrefix(text, []byte("[")) && (!bytes.HasPrefix(text, []byte("{")) || !arrowtype.IsEntries(c.public)) {
			return false
		}
		_, err := parser.ParseTop(text)
		return err == nil
	}
	return func(v *columnar.Vector, sel []int32) (_ *columnar.Vector, err error) {
		if dims > 0 && allTexts(v, sel, isDocument) {
			documents, _ := asDocuments(v)
			return populateVerbatim(documents, sel)
		}
		if split {
			if v, err = arrayfn.SplitRagged(v, sel, from); err != nil {
				return nil, err
			}
		}
		if leaf.ID() == arrow.STRUCT {
			if documents, ok := asDocuments(v); ok {
				return populate(documents, sel)
			}
		}
		return cast.Apply(v, sel)
	}, err
}

// orStoredText lets the conversion to JSON also read the SQL text of Spelling.Stored, such as {{1,2},{3}}.
func (c *Converter) orStoredText(name string, fromJSON conversion) (conversion, error) {
	stored, err := catalog.ParseType(c.spelling.Stored)
	if err != nil {
		return nil, err
	}
	parse, err := (&Converter{public: stored, spelling: c.spelling, conventions: c.conventions}).fromText(name)
	if err != nil {
		return nil, err
	}
	toJSON, err := assign.NewCast(name, stored, catalog.JSON, c.conventions.Zone)
	mayBeArray := func(text []byte) bool { // fromText would also read an object as a map, without the check of its values.
		isObject := len(text) > len("{}") && json.Valid(text)
		return bytes.HasPrefix(text, []byte("{")) && !isObject
	}
	return func(v *columnar.Vector, sel []int32) (*columnar.Vector, error) {
		if allTexts(v, sel, mayBeArray) {
			if lists, err := parse(v, sel); err == nil {
				return toJSON.Apply(lists, sel)
			}
		}
		return fromJSON(v, sel)
	}, err
}

// allTexts reports whether a test holds for each selected row that is not NULL.
func allTexts(v *columnar.Vector, sel []int32, test func([]byte) bool) bool {
	passes := func(row int) bool { return v.IsNull(row) || test(v.BytesAt(row)) }
	for row := 0; sel == nil && row < v.Len; row++ {
		if !passes(row) {
			return false
		}
	}
	return !slices.ContainsFunc(sel, func(row int32) bool { return !passes(int(row)) })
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

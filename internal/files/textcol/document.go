package textcol

import (
	"cmp"
	"encoding/json/jsontext"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/assign"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/files/textrows"
	"skein/internal/types/coltype"
	"skein/planner"
)

// fromDocuments sets up the conversion of JSON values to a JSON, list or struct type.
func (c *Converter) fromDocuments(name string) error {
	var parser jsondoc.Parser
	if coltype.IsJSON(c.public) {
		cast, err := assign.NewCast(name, catalog.Text, c.public, "")
		respell := func(dst, p []byte, kind textrows.Kind) []byte {
			if kind != textrows.Quoted {
				return append(dst, p...)
			}
			if c.unquotes() {
				if _, err := parser.ParseTop(p); err == nil {
					return append(dst, p...)
				}
			}
			return jsondoc.AppendString(dst, p)
		}
		c.convert = func(fail Fail) *columnar.Vector { return c.apply(cast.Apply, c.gather(false, respell), fail) }
		return err
	}
	dates, err := newDateRewriter(c.public, c.spelling.NestedPatterns)
	if err != nil {
		return err
	}
	// jsonfn.ReadRecord converts the members of an object, so each value gets one.
	respell := func(dst, p []byte, kind textrows.Kind) []byte {
		if dst = append(dst, `{"v":`...); kind == textrows.Quoted {
			return append(jsondoc.AppendString(dst, p), '}')
		}
		return append(dates.appendDocument(dst, p), '}')
	}
	convert, err := c.populate(name, c.unquotes())
	c.convert = func(fail Fail) *columnar.Vector { return c.apply(convert, c.gather(false, respell), fail) }
	return err
}

// unquotes reports whether a JSON string with the text of a document stands for that document.
func (c *Converter) unquotes() bool { return !c.spelling.Inferred && !c.spelling.Verbatim }

// populate returns the conversion of texts {"v": value} to a list or struct type. unquote applies unquoteDocuments.
func (c *Converter) populate(name string, unquote bool) (conversion, error) {
	var parser jsondoc.Parser
	row := arrow.StructOf(arrow.Field{Name: "v", Type: c.public, Nullable: true})
	populate := &planner.Call{Func: jsonfn.ReadRecord, DataType: row, Null: true, Args: []planner.Expr{
		&planner.Literal{DataType: row},
		&planner.Cast{Arg: &planner.Column{Name: name, DataType: catalog.Text, Null: true}, DataType: catalog.JSON},
		&planner.Literal{Value: cmp.Or(c.conventions.Zone, "UTC"), DataType: catalog.Text},
	}}
	first := &planner.Literal{Value: int64(1), DataType: catalog.Integer}
	value, err := eval.Compile(&planner.Call{Func: "field", Args: []planner.Expr{populate, first}, DataType: c.public, Null: true},
		arrow.NewSchema([]arrow.Field{{Name: name, Type: catalog.Text, Nullable: true}}, nil))
	return func(v *columnar.Vector, sel []int32) (*columnar.Vector, error) {
		v, err := value.Eval(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len, Sel: sel})
		if err != nil || !unquote {
			return v, err
		}
		return unquoteDocuments(name, v, &parser)
	}, err
}

// unquoteDocuments replaces each JSON value inside v that is a string with the text of a
// document by that document, as for a JSON column.
func unquoteDocuments(name string, v *columnar.Vector, parser *jsondoc.Parser) (*columnar.Vector, error) {
	if !coltype.HasJSON(v.Type) {
		return v, nil
	}
	v, err := v.Flatten()
	if err != nil {
		return nil, err
	}
	if coltype.IsNested(v.Type) {
		out := *v
		out.Children = make([]*columnar.Vector, len(v.Children))
		for i := 0; i < len(v.Children) && err == nil; i++ {
			out.Children[i], err = unquoteDocuments(name, v.Children[i], parser)
		}
		return &out, err
	}
	if v.Len == 0 {
		return v, nil
	}
	texts := &columnar.Vector{Type: catalog.Text, Len: v.Len, Valid: v.Valid, Offsets: make([]int32, v.Len+1)}
	var unquoted []byte
	for row := range v.Len {
		document := v.BytesAt(row)
		if unquoted, err = jsontext.AppendUnquote(unquoted[:0], document); err == nil {
			if _, err := parser.ParseTop(unquoted); err == nil {
				document = unquoted
			}
		}
		texts.Data = append(texts.Data, document...)
		texts.Offsets[row+1] = int32(len(texts.Data))
	}
	cast, err := assign.NewCast(name, catalog.Text, v.Type, "")
	if err != nil {
		return nil, err
	}
	return cast.Apply(texts, nil)
}

package bind

import (
	"encoding/json"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/files/writer"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

func (q *Query) shape(column int) arrowtype.Shape {
	kept, _ := q.ArrowType(column)
	return arrowtype.ShapeOf(kept)
}

// returnDocuments gives a PostgreSQL client the nested arrays and maps of JSON files as JSON. Its arrays must be
// rectangular, and it has no maps.
func (b resultBinder) returnDocuments(q *Query) (err error) {
	convert := b.Types.Shapes.Released
	switch {
	case !b.Semantics.Has(semantics.PostgresResults):
		return nil
	case b.Session.WritesDump && q.Copy != nil: // COPY FROM takes ragged arrays, so a dump can have the stored values.
		return nil
	case b.Session.WritesDump: // INSERT takes JSON only for a whole column.
		convert = func(e planner.Expr) (planner.Expr, error) {
			return b.Types.ExplicitCast(e, sqltype.Type{DataType: catalog.JSON}, -1)
		}
	}
	q.Node, q.Schema, err = b.projectShapes(q.Node, q.Schema, q, arrowtype.Shape.IsDocument, convert)
	return err
}

// returningDocuments is returnDocuments for a RETURNING list.
func (b resultBinder) returningDocuments(exprs []planner.Expr, result *arrow.Schema) (_ []planner.Expr, _ *arrow.Schema, err error) {
	isDocument := func(e planner.Expr) bool { return b.Types.Shapes.Of(e).Has(arrowtype.Shape.IsDocument) }
	if !b.Semantics.Has(semantics.PostgresResults) || result == nil || !slices.ContainsFunc(exprs, isDocument) {
		return exprs, result, nil
	}
	exprs, fields := slices.Clone(exprs), result.Fields()
	for i := range fields {
		if !isDocument(exprs[i]) {
			continue
		}
		exprs[i], err = b.Types.Shapes.Released(exprs[i])
		if err != nil {
			return nil, nil, err
		}
		fields[i].Type, fields[i].Nullable = exprs[i].Type(), true
	}
	return exprs, arrow.NewSchema(fields, nil), nil
}

// projectShapes converts the columns of n for which a test holds at any depth. n has the columns of q.
func (b resultBinder) projectShapes(n planner.Node, result *arrow.Schema, q *Query, test func(arrowtype.Shape) bool,
	convert func(planner.Expr) (planner.Expr, error),
) (planner.Node, *arrow.Schema, error) {
	var chosen []int
	for i := range result.NumFields() {
		if coltype.IsNested(result.Field(i).Type) && q.shape(i).Has(test) {
			chosen = append(chosen, i)
		}
	}
	if chosen == nil {
		return n, result, nil
	}
	fields := result.Fields()
	n, err := projectColumns(n, result, func(columns []planner.Expr) (_ []planner.Expr, err error) {
		for _, i := range chosen {
			columns[i], err = convert(b.Types.Shapes.Set(columns[i], q.shape(i)))
			if err != nil {
				return nil, err
			}
			fields[i].Type, fields[i].Nullable = columns[i].Type(), true
		}
		return columns, nil
	})
	return n, arrow.NewSchema(fields, nil), err
}

// exportShapes makes an export in DuckDB's dialect keep maps, and write JSON values as such. A text format gets the maps
// and the nested arrays of JSON files as JSON.
func exportShapes(b *binder, c *CopyTo, rows *Query, format writer.Format) (err error) {
	keepsMaps := b.Semantics.Has(semantics.DuckDBFiles) && b.IsOpen(compat.NestedFileTypes)
	if format != writer.JSON && (!format.Binary() || format == writer.XLSX) {
		if err := unquoteVariants(b, c, rows); err != nil {
			return err
		}
		isJSON := func(s arrowtype.Shape) bool { return s.IsDocument() || s.IsMap() && keepsMaps }
		c.Source, c.Target.Schema, err = resultBinder{b.Binder}.projectShapes(c.Source, c.Target.Schema, rows, isJSON, b.jsonText)
		return err
	}
	if format == writer.JSON && !keepsMaps { // Such an export quotes each JSON value, so COPY FROM needs the whole document as one.
		c.Source, c.Target.Schema, err = resultBinder{b.Binder}.projectShapes(c.Source, c.Target.Schema, rows, arrowtype.Shape.IsDocument, b.Types.Shapes.Released)
		return err
	}
	var fields []writer.Field
	needed, isArrow := false, format == writer.Arrow || format == writer.Feather
	for i, f := range c.Target.Schema.Fields() {
		if !slices.Contains(c.Target.PartitionBy, i) {
			shape, field := rows.shape(i), writer.Field{ID: -1}
			if keepsMaps {
				field = writerField(f.Type, shape)
				needed = needed || shape.Has(arrowtype.Shape.IsMap) || format == writer.JSON && coltype.HasJSON(f.Type)
				needed = needed || shape.Has(func(part arrowtype.Shape) bool { return part.Variant })
			}
			hasInferredJSON := coltype.IsNested(f.Type) && coltype.HasJSON(f.Type) && shape.Has(arrowtype.Shape.IsRetyped)
			if isArrow && hasInferredJSON { // COPY FROM would take its texts for strings.
				field.TypeName, needed = catalog.TypeName(f.Type), true
			}
			fields = append(fields, field)
		}
	}
	if needed {
		c.Target.TableFields, err = json.Marshal(fields)
	}
	return err
}

// jsonText returns a nested value as JSON, with the spacing of its file.
func (b *binder) jsonText(e planner.Expr) (planner.Expr, error) {
	if b.Types.Shapes.IsRetyped(e) {
		return b.Types.ExplicitCast(e, sqltype.Type{DataType: catalog.JSON}, -1)
	}
	return b.Types.Call("to_json", []planner.Expr{e}, -1)
}

func writerField(dt arrow.DataType, shape arrowtype.Shape) writer.Field {
	f := writer.Field{ID: -1, Map: shape.IsMap(), Document: coltype.IsJSON(dt), Variant: shape.Variant}
	for i, part := range coltype.Parts(dt) {
		f.Children = append(f.Children, writerField(part, shape.Part(i)))
	}
	return f
}

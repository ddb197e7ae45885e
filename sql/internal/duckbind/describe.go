package duckbind

import (
	"cmp"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
)

var typeNames = map[string]string{
	"text": "VARCHAR", "real": "FLOAT", "double precision": "DOUBLE", "bytea": "BLOB", "jsonb": "JSON", "timetz": "TIME WITH TIME ZONE",
	"timestamp(0)": "TIMESTAMP_S", "timestamp(3)": "TIMESTAMP_MS", "timestamp(6)": "TIMESTAMP", "timestamp(9)": "TIMESTAMP_NS",
}

// TypeName returns DuckDB's name of a type.
func TypeName(dt arrow.DataType) string { return typeName(dt, arrowtype.Shape{}) }

// shownShape returns the shape of an expression, if its maps are part of the name of its type.
func (b *Binder) shownShape(e planner.Expr) arrowtype.Shape {
	if shape := b.types.Shapes.Of(e); shape.Has(arrowtype.Shape.IsMap) && b.report.FollowsVersion(compat.NestedFileTypes) {
		return shape
	}
	return arrowtype.Shape{}
}

func typeName(dt arrow.DataType, shape arrowtype.Shape) string {
	var parts []string
	switch t := dt.(type) {
	case *arrow.ListType:
		if entry, of := coltype.Parts(t.Elem()), shape.Part(0); shape.IsMap() && len(entry) == 2 {
			return "MAP(" + typeName(entry[entryKey], of.Part(entryKey)) + ", " + typeName(entry[entryValue], of.Part(entryValue)) + ")"
		}
		return typeName(t.Elem(), shape.Part(0)) + "[]"
	case *arrow.StructType:
		for i, f := range t.Fields() {
			parts = append(parts, catalog.QuoteIdent(f.Name)+" "+typeName(f.Type, shape.Part(i)))
		}
		return "STRUCT(" + strings.Join(parts, ", ") + ")"
	case *coltype.EnumType:
		for _, v := range t.Values {
			parts = append(parts, sqllex.QuoteString(v.Label))
		}
		return "ENUM(" + strings.Join(parts, ", ") + ")"
	case *arrow.TimestampType:
		if t.TimeZone != "" {
			return "TIMESTAMP WITH TIME ZONE"
		}
	}
	name := catalog.TypeName(coltype.FixedType(dt))
	return cmp.Or(typeNames[name], strings.ToUpper(name))
}

// Column is a row of DESCRIBE. Key and Default may be empty.
type Column struct {
	Name         string
	Type         arrow.DataType
	ArrowType    string // see catalog.Column
	NotNull      bool
	Key, Default string
}

// Describe returns the result of DuckDB's DESCRIBE.
func Describe(columns []Column) *planner.Values {
	var fields []arrow.Field
	for _, name := range []string{"column_name", "column_type", "null", "key", "default", "extra"} {
		fields = append(fields, arrow.Field{Name: name, Type: catalog.Text, Nullable: true})
	}
	values := &planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: make([][]planner.Expr, len(columns))}
	for i, c := range columns {
		null := "YES"
		if c.NotNull {
			null = "NO"
		}
		for _, text := range []string{c.Name, typeName(c.Type, arrowtype.ShapeOf(c.ArrowType)), null, c.Key, c.Default, ""} {
			value := &planner.Literal{DataType: catalog.Text}
			if text != "" {
				value.Value = text
			}
			values.Rows[i] = append(values.Rows[i], value)
		}
	}
	return values
}

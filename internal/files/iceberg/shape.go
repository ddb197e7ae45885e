package iceberg

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/files/writer"
	"skein/planner"
	"skein/sqlstate"
)

// primitiveNames has the Iceberg types of the SQL types without parameters.
var primitiveNames = map[scalar.Kind]string{
	scalar.Bool: "boolean", scalar.Int2: "int", scalar.Int4: "int", scalar.Int8: "long", scalar.Real: "float", scalar.Double: "double",
	scalar.Text: "string", scalar.JSON: "string", scalar.JSONB: "string", scalar.Enum: "string", scalar.Bytea: "binary", scalar.UUID: "uuid",
	scalar.Date: "date", scalar.Time: "time", scalar.Timestamp: "timestamp", scalar.TimestampTZ: "timestamptz",
}

// primitiveName returns the type of format version 2 that holds all values of a SQL type, or "".
func primitiveName(dt arrow.DataType) string {
	switch t := dt.(type) {
	case arrow.DecimalType:
		return fmt.Sprintf("decimal(%d, %d)", t.GetPrecision(), t.GetScale())
	case *arrow.TimestampType:
		if t.Unit == arrow.Nanosecond {
			return ""
		}
	}
	return primitiveNames[scalar.KindOf(dt)]
}

// newFields returns optional fields for columns. Their ids follow lastID.
func newFields(prefix string, columns []arrow.Field, lastID *int32) (_ []field, err error) {
	fields := make([]field, len(columns))
	for i, c := range columns {
		*lastID++
		fields[i] = field{ID: *lastID, Name: c.Name}
		if slices.ContainsFunc(columns[:i], func(f arrow.Field) bool { return f.Name == c.Name }) {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "the result has two fields named %q", prefix+c.Name)
		}
	}
	for i, c := range columns {
		t := &fields[i].Type
		switch dt := c.Type.(type) {
		case *arrow.StructType:
			t.name = "struct"
			t.children, err = newFields(prefix+c.Name+".", dt.Fields(), lastID)
		case *arrow.ListType:
			t.name = "list"
			t.children, err = newFields(prefix+c.Name+".", []arrow.Field{{Name: "element", Type: dt.Elem()}}, lastID)
		default:
			t.name = primitiveName(dt)
			if t.name == "" {
				err = sqlstate.New(sqlstate.FeatureNotSupported, "column %q has type %s, which an Iceberg table of version 2 cannot hold", prefix+c.Name, catalog.TypeName(dt)).
					WithHint("Cast it to another type, such as TEXT or TIMESTAMP(6).")
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return fields, nil
}

// writtenType returns the SQL type whose Parquet form is that of an Iceberg type, or nil.
func writtenType(t *fieldType) arrow.DataType {
	var children []arrow.Field
	for _, c := range t.children {
		child := writtenType(&c.Type)
		if child == nil {
			return nil
		}
		children = append(children, arrow.Field{Name: c.Name, Type: child, Nullable: true})
	}
	switch dt := t.sqlType(); {
	case t.name == "struct":
		return arrow.StructOf(children...)
	case t.name == "list" && len(children) == 1:
		return arrow.ListOf(children[0].Type)
	case dt != nil && primitiveName(dt) != "" && !fixedName.MatchString(t.name):
		return dt
	}
	return nil
}

// fits reports whether a cast to a written type keeps every value, or fails.
func fits(from, to arrow.DataType) bool {
	f, t := scalar.KindOf(from), scalar.KindOf(to)
	switch {
	case f == scalar.Unknown:
		return true
	case f == scalar.List && t == f:
		return fits(from.(*arrow.ListType).Elem(), to.(*arrow.ListType).Elem())
	case f == scalar.Struct && t == f:
		return slices.EqualFunc(from.(*arrow.StructType).Fields(), to.(*arrow.StructType).Fields(), func(a, b arrow.Field) bool {
			return a.Name == b.Name && fits(a.Type, b.Type)
		})
	case f == scalar.Decimal && t == f:
		return from.(arrow.DecimalType).GetScale() <= to.(arrow.DecimalType).GetScale()
	case f.IsInteger():
		return t.IsInteger() || t == scalar.Decimal || t == scalar.Double && f != scalar.Int8
	case f == scalar.Real && t == scalar.Double:
		return true
	}
	return primitiveName(from) != "" && primitiveName(from) == primitiveName(to)
}

func parquetFields(fields []field) (out []writer.Field) {
	for _, f := range fields {
		out = append(out, writer.Field{ID: f.ID, Required: f.Required, Children: parquetFields(f.Type.children)})
	}
	return out
}

// sourceOf returns the ordinal of the column from which a partition field derives, or -1.
func (a *Append) sourceOf(p partitionField) int {
	return slices.IndexFunc(a.schema.Fields, func(f field) bool { return f.ID == p.Source })
}

// shape matches the columns of rows with those of the table by name.
func (a *Append) shape(rows planner.Node, columns *arrow.Schema) (err error) {
	a.schema, a.spec, err = a.base.defaults()
	if err != nil {
		return err
	}
	for _, c := range columns.Fields() {
		if !slices.ContainsFunc(a.schema.Fields, func(f field) bool { return f.Name == c.Name }) {
			return sqlstate.New(sqlstate.UndefinedColumn, "the Iceberg table %s has no column %q", a.name, c.Name).
				WithHint("Columns are matched by name. Give the column an alias, or omit it.")
		}
	}
	out := &planner.Project{Input: rows}
	for _, f := range a.schema.Fields {
		to, at := writtenType(&f.Type), columns.FieldIndices(f.Name)
		value := planner.Expr(&planner.Literal{DataType: to})
		switch {
		case to == nil:
			return unsupported(a.name, "appending to column %q of the Iceberg type %s", f.Name, f.Type)
		case len(at) == 0 && (f.Required || isSet(f.WriteDefault)):
			return sqlstate.New(sqlstate.NotNullViolation, "the result lacks column %q, which the Iceberg table %s requires", f.Name, a.name).
				About(sqlstate.Object{Column: f.Name})
		case len(at) > 0:
			from := rows.Schema().Field(at[0])
			if !fits(from.Type, to) {
				return sqlstate.New(sqlstate.DatatypeMismatch, "column %q has type %s, but %s in the Iceberg table %s", f.Name, catalog.TypeName(from.Type), catalog.TypeName(to), a.name).
					WithHint("Cast the column.")
			}
			if value = (&planner.Column{Index: at[0], Name: f.Name, DataType: from.Type, Null: from.Nullable}); !arrow.TypeEqual(from.Type, to) {
				value = &planner.Cast{Arg: value, DataType: to}
			}
		}
		out.Exprs, out.Names = append(out.Exprs, value), append(out.Names, f.Name)
	}
	a.PartitionBy, a.partitionSchema = nil, nil
	for _, p := range a.spec.Fields {
		at := a.sourceOf(p)
		if at < 0 {
			return unsupported(a.name, "appending to a table that is partitioned by the nested or dropped field %q", p.Name)
		}
		column := &a.schema.Fields[at]
		value, avroType := transformed(p.Transform, column, out.Exprs[at])
		if avroType == nil {
			return unsupported(a.name, "writing %s partitions of column %q of the Iceberg type %s", p.Transform, column.Name, column.Type)
		}
		if named, ok := avroType.(object); ok && named["type"] == "fixed" {
			named["name"] = fmt.Sprintf("fixed_%d", p.ID) // A column may be in several partition fields.
		}
		a.partitionSchema = append(a.partitionSchema, optional(p.ID, partitionAvroName(p), avroType))
		a.PartitionBy = append(a.PartitionBy, len(out.Exprs))
		out.Exprs, out.Names = append(out.Exprs, value), append(out.Names, p.Name)
	}
	a.Rows, a.Fields = out, parquetFields(a.schema.Fields)
	return nil
}

package arrowconv

import (
	"bytes"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/catalog"
	"skein/gateway/system"
	"skein/internal/exec/shapefit"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
	"skein/planner"
)

// TableSchema returns a table's schema with Flight SQL column metadata.
func TableSchema(t *catalog.Table) *arrow.Schema {
	fields := FixedSchema(t.ArrowSchema()).Fields()
	for i := range fields {
		fields[i].Metadata = ColumnMetadata(coltype.FixedType(t.Columns[i].Type), planner.Origin{Table: t, Column: i})
		if c, md := &t.Columns[i], fields[i].Metadata; coltype.HasNumeric(c.Type) || shapefit.IsInferred(c) {
			name := catalog.TypeName(coltype.LabelType(shapefit.ReleasedType(c.Type, arrowtype.ShapeOf(c.ArrowType))))
			fields[i].Metadata = arrow.NewMetadata(append(md.Keys(), numericconv.TypeKey), append(md.Values(), name))
		}
	}
	return coltype.StorageSchema(arrow.NewSchema(fields, nil))
}

// ColumnMetadata returns the Flight SQL metadata of a result column. A column is
// read-only unless it comes from a user table.
func ColumnMetadata(dt arrow.DataType, from planner.Origin) arrow.Metadata {
	md := flightsql.NewColumnMetadataBuilder().TypeName(BaseTypeName(dt))
	size, scale := ColumnSize(dt)
	if from.Table != nil {
		md = md.CatalogName(system.Catalog).SchemaName(from.Table.Schema).TableName(from.Table.Name)
		if comment := from.Table.Columns[from.Column].Comment; comment != "" {
			md = md.Remarks(comment)
		}
		if n := from.Table.Columns[from.Column].MaxLength; n > 0 {
			size = int32(n)
		}
	}
	if size > 0 {
		md = md.Precision(size).Scale(scale)
	}
	return md.IsAutoIncrement(from.Table != nil && from.Table.Columns[from.Column].Sequence != nil).IsCaseSensitive(coltype.IsUTF8(dt)).
		IsReadOnly(from.Table == nil || from.Table.ReadOnly()).IsSearchable(searchable(dt)).Metadata()
}

// searchable reports whether values can stand in a WHERE clause's comparison.
func searchable(dt arrow.DataType) bool { return !arrow.IsNested(dt.ID()) }

// BaseTypeName returns the SQL name of a type without its parameters.
func BaseTypeName(dt arrow.DataType) string {
	name := catalog.TypeName(dt)
	if arrow.IsNested(dt.ID()) || coltype.IsEnum(dt) {
		return name
	}
	name, _, _ = strings.Cut(name, "(")
	return name
}

// ColumnSize returns JDBC's column size and scale of a type. The size counts
// digits for numbers and characters otherwise. It is 0 for unbounded types.
func ColumnSize(dt arrow.DataType) (size, scale int32) {
	switch t := dt.(type) {
	case *arrow.Decimal128Type:
		return t.Precision, t.Scale
	case *arrow.TimestampType:
		digits := int32(t.Unit) * 3
		size = int32(len("2006-01-02 15:04:05")) + digits
		if digits > 0 {
			size++ // the point
		}
		if t.TimeZone != "" {
			size += int32(len("+00:00"))
		}
		return size, digits
	}
	if dt == coltype.TimeTZ {
		return int32(len("15:04:05.000000+00:00:00")), 6
	}
	switch dt.ID() {
	case arrow.BOOL:
		return 1, 0
	case arrow.INT16:
		return 5, 0
	case arrow.INT32:
		return 10, 0
	case arrow.INT64:
		return 19, 0
	case arrow.FLOAT32:
		return 8, 8
	case arrow.FLOAT64:
		return 17, 17
	case arrow.DATE32:
		return int32(len("2006-01-02")), 0
	case arrow.TIME64:
		return int32(len("15:04:05.000000")), 6
	case arrow.FIXED_SIZE_BINARY:
		return int32(len("00000000-0000-0000-0000-000000000000")), 0
	}
	return 0, 0
}

// SerializeSchema encodes a schema as an Arrow IPC stream without rows.
func SerializeSchema(schema *arrow.Schema) []byte {
	var encoded bytes.Buffer
	_ = ipc.NewWriter(&encoded, ipc.WithSchema(schema)).Close() // Writes to a buffer do not fail.
	return encoded.Bytes()
}

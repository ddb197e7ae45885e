package iceberg

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// Columns returns those current columns of a table's metadata that have a SQL type. It reads no file.
func Columns(name string, data []byte) ([]arrow.Field, error) {
	m, err := parseMetadata(name, data)
	if err != nil {
		return nil, err
	}
	s, err := m.schema(m.CurrentSchema)
	if err != nil {
		return nil, err
	}
	return typedFields(s.Fields), nil
}

func typedFields(fields []field) []arrow.Field {
	out := make([]arrow.Field, len(fields))
	for i, f := range fields {
		out[i] = arrow.Field{Name: f.Name, Type: f.Type.sqlType(), Nullable: true}
		switch children := typedFields(f.Type.children); {
		case f.Type.name == variantType:
			out[i].Type = catalog.JSON
		case len(children) == 0 || len(children) < len(f.Type.children):
		case f.Type.name == "struct":
			out[i].Type = arrow.StructOf(children...)
		case f.Type.name == "list":
			out[i].Type = arrow.ListOf(children[0].Type)
		default:
			out[i].Type = arrow.ListOf(arrow.StructOf(children...))
		}
	}
	return slices.DeleteFunc(out, func(f arrow.Field) bool { return f.Type == nil })
}

package coltype

import (
	"reflect"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

// JSONType is the type of JSON and JSONB, whose values are text. It exists in plans and
// vectors only. Arrow arrays and streams carry utf8 instead: see StorageType.
type JSONType struct {
	arrow.ExtensionBase
	name string
}

// The two JSON types. They may be compared with ==.
var (
	JSON  arrow.DataType = &JSONType{arrow.ExtensionBase{Storage: arrow.BinaryTypes.String}, "json"}
	JSONB arrow.DataType = &JSONType{arrow.ExtensionBase{Storage: arrow.BinaryTypes.String}, "jsonb"}
)

// String returns the SQL name.
func (t *JSONType) String() string { return t.name }

// Fingerprint implements arrow.DataType.
func (t *JSONType) Fingerprint() string { return t.ExtensionName() }

// ExtensionName implements arrow.ExtensionType.
func (t *JSONType) ExtensionName() string { return "skein." + t.name }

// ExtensionEquals implements arrow.ExtensionType.
func (t *JSONType) ExtensionEquals(other arrow.ExtensionType) bool { return other == t }

// ArrayType implements arrow.ExtensionType.
func (t *JSONType) ArrayType() reflect.Type {
	return reflect.TypeFor[struct{ array.ExtensionArrayBase }]()
}

// Serialize implements arrow.ExtensionType. The type has no parameters.
func (t *JSONType) Serialize() string { return "" }

// Deserialize implements arrow.ExtensionType.
func (t *JSONType) Deserialize(arrow.DataType, string) (arrow.ExtensionType, error) { return t, nil }

// IsJSON reports whether dt is JSON or JSONB.
func IsJSON(dt arrow.DataType) bool { return dt == JSON || dt == JSONB }

// IsUTF8 reports whether the values of dt are text. Their literals are Go strings.
func IsUTF8(dt arrow.DataType) bool { return dt.ID() == arrow.STRING || IsJSON(dt) }

// HasJSON reports whether dt is a JSON type or contains one.
func HasJSON(dt arrow.DataType) bool { return contains(dt, IsJSON) }

// contains reports whether test holds for a scalar type in dt.
func contains(dt arrow.DataType, test func(arrow.DataType) bool) bool {
	switch t := dt.(type) {
	case *arrow.ListType:
		return contains(t.Elem(), test)
	case *arrow.DictionaryType:
		return contains(t.ValueType, test)
	case *arrow.StructType:
		return slices.ContainsFunc(t.Fields(), func(f arrow.Field) bool { return contains(f.Type, test) })
	}
	return test(dt)
}

func isExtension(dt arrow.DataType) bool {
	return IsJSON(dt) || IsEnum(dt) || IsNumeric(dt) || IsPacked(dt)
}

// StorageType returns dt with utf8 in place of each JSON or enum type, and binary in place of each numeric or packed type.
func StorageType(dt arrow.DataType) arrow.DataType {
	if !contains(dt, isExtension) {
		return dt
	}
	switch t := dt.(type) {
	case *arrow.ListType:
		return arrow.ListOfField(storageFields(t.Fields())[0])
	case *arrow.DictionaryType:
		return &arrow.DictionaryType{IndexType: t.IndexType, ValueType: StorageType(t.ValueType)}
	case *arrow.StructType:
		return arrow.StructOf(storageFields(t.Fields())...)
	case *NumericType, *PackedType:
		return arrow.BinaryTypes.Binary
	}
	return arrow.BinaryTypes.String
}

// StorageSchema applies StorageType to each field. It returns s itself if none changes.
func StorageSchema(s *arrow.Schema) *arrow.Schema {
	for i := range s.NumFields() {
		if contains(s.Field(i).Type, isExtension) {
			metadata := s.Metadata()
			return arrow.NewSchema(storageFields(s.Fields()), &metadata)
		}
	}
	return s
}

func storageFields(fields []arrow.Field) []arrow.Field {
	for i := range fields {
		fields[i].Type = StorageType(fields[i].Type)
	}
	return fields
}

package arrowtype

import (
	"encoding/json"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/catalog"
	"skein/internal/types/coltype"
)

const uuidExtension = "arrow.uuid"

// difference is how an Arrow type differs from its SQL type. Its JSON is stored in the catalog.
// The zero value stands for the SQL type itself, and for the extension type of a UUID.
type difference struct {
	Type      string `json:"type,omitempty"` // a key of fixedTypes, or one of the names in apply
	Zone      string `json:"zone,omitempty"`
	Size      int32  `json:"size,omitempty"`  // of a fixed-size type; the precision of a decimal256
	Index     string `json:"index,omitempty"` // the integer type of a dictionary's indexes
	Extension string `json:"extension,omitempty"`
	Metadata  string `json:"metadata,omitempty"` // of the extension
	Numbers   bool   `json:"numbers,omitempty"`  // see Shape
	// Of has the element of a list or the fields of a struct, unless none of them differs.
	Of []difference `json:"of,omitempty"`
}

// fixedTypes are the Arrow types that are not the default for any SQL type, and take no parameter from the SQL type.
var fixedTypes = func() map[string]arrow.DataType {
	p, f, b := arrow.PrimitiveTypes, arrow.FixedWidthTypes, arrow.BinaryTypes
	byName := map[string]arrow.DataType{}
	for _, dt := range []arrow.DataType{
		p.Int8, p.Int16, p.Int32, p.Int64, p.Uint8, p.Uint16, p.Uint32, p.Uint64, f.Float16, b.LargeString, b.LargeBinary, f.Date64,
		f.Time32s, f.Time32ms, f.Time64ns, f.Duration_s, f.Duration_ms, f.Duration_us, f.Duration_ns, f.MonthInterval, f.DayTimeInterval,
	} {
		byName[dt.String()] = dt
	}
	return byName
}()

// Remember returns the text from which Ingested restores a field's Arrow type, or "" if the SQL type determines it.
// View, run-end and null types are only encodings, and are not recorded.
func Remember(f arrow.Field) string { return differenceOf(f).remembered() }

// RememberNumbers is Remember for a field of text that gets the shape Numbers.
func RememberNumbers(f arrow.Field) string {
	d := differenceOf(f)
	d.Numbers = true
	return d.remembered()
}

func (d difference) remembered() string {
	if d.isZero() {
		return ""
	}
	text, _ := json.Marshal(d) // strings and numbers always encode
	return string(text)
}

func (d difference) isZero() bool {
	return d.Type == "" && d.Zone == "" && d.Index == "" && d.Extension == "" && !d.Numbers && d.Of == nil
}

func differenceOf(f arrow.Field) (d difference) {
	switch t := f.Type.(type) {
	case arrow.ExtensionType:
		d = differenceOf(arrow.Field{Type: t.StorageType()})
		d.Extension, d.Metadata = t.ExtensionName(), t.Serialize()
	case *arrow.RunEndEncodedType:
		d = differenceOf(arrow.Field{Type: t.Encoded()})
	case *arrow.DictionaryType:
		if d = differenceOf(arrow.Field{Type: t.ValueType}); !arrow.IsNested(t.ValueType.ID()) {
			d.Index = t.IndexType.String()
		}
	case *arrow.TimestampType:
		if t.TimeZone != "UTC" {
			d.Zone = t.TimeZone
		}
	case *arrow.FixedSizeBinaryType:
		d.Type, d.Size = t.Name(), int32(t.ByteWidth)
	case *arrow.Decimal32Type, *arrow.Decimal64Type:
		d.Type = t.Name()
	case *arrow.Decimal256Type:
		d.Type, d.Size = t.Name(), t.Precision
	case *arrow.FixedSizeListType:
		d.Type, d.Size, d.Of = t.Name(), t.Len(), differencesOf(t.Fields())
	case *arrow.MapType, *arrow.LargeListType:
		d.Type, d.Of = t.Name(), differencesOf(t.(arrow.NestedType).Fields())
	case arrow.NestedType:
		d.Of = differencesOf(t.Fields())
	default:
		if sql, err := SQL(t); err == nil && sql.ID() != t.ID() || t.ID() == arrow.TIME64 {
			if fixedTypes[t.String()] != nil {
				d.Type = t.String()
			}
		}
	}
	if name, ok := f.Metadata.GetValue(ipc.ExtensionTypeKeyName); ok {
		d.Extension = name
		d.Metadata, _ = f.Metadata.GetValue(ipc.ExtensionMetadataKeyName)
	}
	if d.Extension == uuidExtension {
		return difference{}
	}
	return d
}

func differencesOf(fields []arrow.Field) []difference {
	all, differs := make([]difference, len(fields)), false
	for i, f := range fields {
		all[i] = differenceOf(f)
		differs = differs || !all[i].isZero()
	}
	if !differs {
		return nil
	}
	return all
}

// Ingested returns a field of a SQL type with the Arrow type that Remember has recorded, which may
// be "". An extension type is returned as its storage type with field metadata.
func Ingested(f arrow.Field, remembered string) (arrow.Field, error) {
	var d difference
	if remembered != "" {
		if err := json.Unmarshal([]byte(remembered), &d); err != nil {
			return f, fmt.Errorf("%q does not describe an Arrow type: %w", remembered, err)
		}
	}
	f.Type = coltype.StorageType(f.Type)
	out := d.apply(f)
	if sql, err := SQL(out.Type); err != nil || catalog.TypeName(sql) != catalog.TypeName(f.Type) {
		return f, fmt.Errorf("%s is not an Arrow type of %s", remembered, catalog.TypeName(f.Type))
	}
	return out, nil
}

// apply restores the field's Arrow type. It sets the type invalidType if the difference does not match the field.
func (d difference) apply(f arrow.Field) arrow.Field {
	sql := f.Type
	var children []arrow.Field
	if nested, ok := sql.(arrow.NestedType); ok {
		children = nested.Fields()
		for i := range children {
			var of difference
			if i < len(d.Of) {
				of = d.Of[i]
			}
			children[i] = of.apply(children[i])
		}
	}
	f.Type = d.dataType(sql, children)
	if d.Index != "" {
		index := fixedTypes[d.Index]
		if index == nil || !arrow.IsInteger(index.ID()) || children != nil {
			f.Type = invalidType
			return f
		}
		f.Type = &arrow.DictionaryType{IndexType: index, ValueType: f.Type}
	}
	if d.isZero() && sql.ID() == arrow.FIXED_SIZE_BINARY {
		d.Extension = uuidExtension
	}
	if d.Extension != "" {
		f.Metadata = arrow.NewMetadata(append([]string{ipc.ExtensionTypeKeyName, ipc.ExtensionMetadataKeyName}, f.Metadata.Keys()...),
			append([]string{d.Extension, d.Metadata}, f.Metadata.Values()...))
	}
	return f
}

// invalidType is a type that SQL rejects.
var invalidType arrow.DataType = arrow.StructOf()

func (d difference) dataType(sql arrow.DataType, children []arrow.Field) arrow.DataType {
	decimal, isDecimal := sql.(*arrow.Decimal128Type)
	switch isList := sql.ID() == arrow.LIST; {
	case fixedTypes[d.Type] != nil:
		return fixedTypes[d.Type]
	case d.Type == "fixed_size_binary" && d.Size > 0:
		return &arrow.FixedSizeBinaryType{ByteWidth: int(d.Size)}
	case d.Type == "decimal32" && isDecimal && decimal.Precision <= 9:
		return &arrow.Decimal32Type{Precision: decimal.Precision, Scale: decimal.Scale}
	case d.Type == "decimal64" && isDecimal && decimal.Precision <= 18:
		return &arrow.Decimal64Type{Precision: decimal.Precision, Scale: decimal.Scale}
	case d.Type == "decimal256" && isDecimal && d.Size <= 76:
		return &arrow.Decimal256Type{Precision: d.Size, Scale: decimal.Scale}
	case d.Type == "large_list" && isList:
		return arrow.LargeListOfField(children[0])
	case d.Type == "fixed_size_list" && isList && d.Size > 0:
		return arrow.FixedSizeListOfField(d.Size, children[0])
	case d.Type == "map" && isList:
		if entry, ok := children[0].Type.(*arrow.StructType); ok && entry.NumFields() == 2 {
			key, value := entry.Field(0), entry.Field(1)
			key.Nullable = false
			return arrow.MapOfFields(key, value)
		}
	case d.Type != "":
	case isList:
		return arrow.ListOfField(children[0])
	case sql.ID() == arrow.STRUCT:
		return arrow.StructOf(children...)
	case d.Zone != "" && sql.ID() == arrow.TIMESTAMP:
		return &arrow.TimestampType{Unit: sql.(*arrow.TimestampType).Unit, TimeZone: d.Zone}
	default:
		return sql
	}
	return invalidType
}

package iceberg

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/lake"
)

type schema struct {
	Type   string  `json:"type"` // "struct"
	ID     int     `json:"schema-id"`
	Fields []field `json:"fields"`
}

type field struct {
	ID             int32           `json:"id"`
	Name           string          `json:"name"`
	Required       bool            `json:"required"`
	Type           fieldType       `json:"type"`
	InitialDefault json.RawMessage `json:"initial-default,omitempty"`
	WriteDefault   json.RawMessage `json:"write-default,omitempty"`
}

// fieldType is a primitive type, or a struct, list or map with its fields, element, or key and value.
type fieldType struct {
	name     string
	children []field
}

// nestedType is the JSON form of a struct, list or map.
type nestedType struct {
	Type            string     `json:"type"`
	Fields          []field    `json:"fields,omitempty"`
	ElementID       int32      `json:"element-id,omitempty"`
	Element         *fieldType `json:"element,omitempty"`
	ElementRequired *bool      `json:"element-required,omitempty"`
	KeyID           int32      `json:"key-id,omitempty"`
	Key             *fieldType `json:"key,omitempty"`
	ValueID         int32      `json:"value-id,omitempty"`
	Value           *fieldType `json:"value,omitempty"`
}

func (t *fieldType) UnmarshalJSON(data []byte) error {
	if !bytes.HasPrefix(data, []byte("{")) {
		return json.Unmarshal(data, &t.name)
	}
	var n nestedType
	if err := json.Unmarshal(data, &n); err != nil {
		return err
	}
	switch t.name = n.Type; {
	case n.Type == "struct":
		t.children = n.Fields
	case n.Type == "list" && n.Element != nil:
		t.children = []field{{ID: n.ElementID, Name: "element", Type: *n.Element, Required: n.ElementRequired != nil && *n.ElementRequired}}
	case n.Type == "map" && n.Key != nil && n.Value != nil:
		t.children = []field{{ID: n.KeyID, Name: "key", Type: *n.Key}, {ID: n.ValueID, Name: "value", Type: *n.Value}}
	}
	return nil
}

// MarshalJSON covers the types that an Append writes, which do not include maps.
func (t fieldType) MarshalJSON() ([]byte, error) {
	switch t.name {
	case "struct":
		return json.Marshal(nestedType{Type: t.name, Fields: t.children})
	case "list":
		e := &t.children[0]
		return json.Marshal(nestedType{Type: t.name, ElementID: e.ID, Element: &e.Type, ElementRequired: &e.Required})
	}
	return json.Marshal(t.name)
}

var (
	primitives = map[string]arrow.DataType{
		"boolean": catalog.Boolean, "int": catalog.Integer, "long": catalog.BigInt, "float": catalog.Real, "double": catalog.Double,
		"date": catalog.Date, "time": catalog.Time, "timestamp": catalog.Timestamp, "timestamptz": catalog.TimestampTZ,
		"timestamp_ns":   &arrow.TimestampType{Unit: arrow.Nanosecond},
		"timestamptz_ns": &arrow.TimestampType{Unit: arrow.Nanosecond, TimeZone: "UTC"},
		"string":         catalog.Text, "uuid": catalog.UUID, "binary": catalog.Bytea, "unknown": catalog.Null,
	}
	nestedKinds = map[string]lake.Kind{"struct": lake.Struct, "list": lake.List, "map": lake.Map}
	decimalName = regexp.MustCompile(`^decimal\(\s*(\d{1,2})\s*,\s*(\d{1,2})\s*\)$`)
	fixedName   = regexp.MustCompile(`^fixed\[\s*\d+\s*\]$`)
)

// variantType is read as JSON. It is not among the primitives, because an Append cannot write it.
const variantType = "variant"

// sqlType returns the SQL type of a primitive type, or nil.
func (t *fieldType) sqlType() arrow.DataType {
	if match := decimalName.FindStringSubmatch(t.name); match != nil {
		precision, _ := strconv.Atoi(match[1])
		scale, _ := strconv.Atoi(match[2])
		if precision >= max(1, scale) && precision <= catalog.MaxDecimalPrecision {
			return catalog.Decimal(precision, scale)
		}
	}
	if fixedName.MatchString(t.name) {
		return catalog.Bytea
	}
	return primitives[t.name]
}

// fieldConverter turns the fields of a schema into those of a snapshot.
type fieldConverter struct {
	table  string
	stored map[int32][]string // the name mapping
	seen   map[int32]bool
}

// mappedField is an entry of a name mapping.
type mappedField struct {
	ID     *int32        `json:"field-id"`
	Names  []string      `json:"names"`
	Fields []mappedField `json:"fields"`
}

const nameMapping = "schema.name-mapping.default"

func (m *metadata) convert(fields []field) ([]lake.Field, error) {
	c := &fieldConverter{m.name, map[int32][]string{}, map[int32]bool{}}
	if text, ok := m.Properties[nameMapping]; ok {
		var mapping []mappedField
		if err := json.Unmarshal([]byte(text), &mapping); err != nil {
			return nil, damaged(m.name, "%s: %v", nameMapping, err)
		}
		for ; len(mapping) > 0; mapping = append(mapping[1:], mapping[0].Fields...) {
			if f := mapping[0]; f.ID != nil {
				c.stored[*f.ID] = f.Names
			}
		}
	}
	return c.fields("", fields)
}

func (c *fieldConverter) fields(prefix string, fields []field) (_ []lake.Field, err error) {
	out := make([]lake.Field, len(fields))
	for i, f := range fields {
		if c.seen[f.ID] {
			return nil, damaged(c.table, "two fields have the id %d", f.ID)
		}
		c.seen[f.ID] = true
		name, o := prefix+f.Name, &out[i]
		*o = lake.Field{ID: f.ID, Name: f.Name, Stored: c.stored[f.ID], Kind: nestedKinds[f.Type.name], Type: f.Type.sqlType()}
		switch {
		case f.Type.name == variantType: // Its default is always NULL.
			o.Type = catalog.JSON
		case o.Kind == lake.Leaf && o.Type == nil, o.Kind != lake.Leaf && len(f.Type.children) == 0:
			return nil, unsupported(c.table, "the Iceberg type %q of column %q", f.Type.name, name)
		case o.Kind != lake.Leaf && isSet(f.InitialDefault):
			return nil, unsupported(c.table, "the initial default of the %s %q", f.Type.name, name)
		case o.Kind != lake.Leaf:
			o.Children, err = c.fields(name+".", f.Type.children)
			if err != nil {
				return nil, err
			}
		case isSet(f.InitialDefault):
			o.Default, err = fromJSON(o.Type, f.InitialDefault)
			if err != nil {
				return nil, damaged(c.table, "the initial default of column %q: %v", name, err)
			}
		}
	}
	return out, nil
}

func isSet(value json.RawMessage) bool { return len(value) > 0 && string(value) != "null" }

// pathTo returns the column that is or holds the primitive field of an id. Its structs have
// only the fields that lead there.
func pathTo(fields []field, id int32) (field, bool) {
	for _, f := range fields {
		if f.ID == id && len(f.Type.children) == 0 {
			return f, true
		}
		if f.Type.name == "struct" {
			if child, ok := pathTo(f.Type.children, id); ok {
				f.Type.children = []field{child}
				return f, true
			}
		}
	}
	return field{}, false
}

// dropped returns the columns of earlier schemas that contain the ids that fields lacks.
func (m *metadata) dropped(fields []field, ids []int32) (out []lake.Field, err error) {
next:
	for _, id := range ids {
		if _, ok := pathTo(fields, id); ok {
			continue
		}
		for _, s := range slices.Backward(m.Schemas) { // The last schema has the widest type.
			if f, ok := pathTo(s.Fields, id); ok {
				column, err := m.convert([]field{f})
				if err != nil {
					return nil, err
				}
				out = append(out, column...)
				continue next
			}
		}
		return nil, damaged(m.name, "an equality delete names field %d, which is no primitive field of a schema", id)
	}
	return out, nil
}

func (t fieldType) String() string {
	if len(t.children) == 0 {
		return t.name
	}
	text := t.name + "<"
	for i, c := range t.children {
		if i > 0 {
			text += ", "
		}
		if t.name == "struct" {
			text += c.Name + ": "
		}
		text += fmt.Sprint(c.Type)
	}
	return text + ">"
}

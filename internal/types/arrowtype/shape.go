package arrowtype

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
)

// Shape is the parsed form of what Kept returns. It has a node for each part of a nested type. The zero value adds
// nothing to the SQL type.
type Shape struct {
	// Type is mapType, bytesType with the Size of a UUID, or "".
	Type string `json:"type,omitempty"`
	Size int32  `json:"size,omitempty"`
	// TimeFormat is that of Text. DateFormat is DateAsText, DateWithT or DateWithZ for the dates, times and timestamps
	// inside JSON values that release 0.6 reads as text. The formats of a list apply to its elements.
	TimeFormat string `json:"time_format,omitempty"`
	DateFormat string `json:"date_format,omitempty"`
	// Irregular says that the formats do not give back the text of each value.
	Irregular bool `json:"irregular,omitempty"`
	// Document is Compact or Spaced for a value from a JSON file that release 0.6 reads as JSON, and for its lists and structs.
	Document string `json:"document,omitempty"`
	// WasStruct marks a map that release 0.6 reads as a struct. No two keys of its file differ only in case.
	WasStruct bool `json:"was_struct,omitempty"`
	// WasList marks JSON that has replaced a list when its column was widened. Its subscripts count from 1.
	WasList bool `json:"was_list,omitempty"`
	// WasInteger marks a double that has replaced an integer in that way. As JSON, its whole values have no fraction.
	WasInteger bool `json:"was_integer,omitempty"`
	// Variant marks JSON that stands for the type VARIANT of a file, or for a part of one.
	Variant bool `json:"variant,omitempty"`
	// Numbers marks a text that holds the printed numbers of a frame, and sorts as they do.
	Numbers bool `json:"numbers,omitempty"`
	// Of has the element of a list or the fields of a struct, unless all of them are zero.
	Of []Shape `json:"of,omitempty"`
}

const (
	mapType   = "map"
	bytesType = "fixed_size_binary"
)

// TypeNameKey is the metadata in which Flight SQL names the type of a field.
const TypeNameKey = "ARROW:FLIGHT:SQL:TYPE_NAME"

// The values of Shape.DateFormat.
const (
	DateAsText = "text" // 2024-01-02 03:04:05
	DateWithT  = "T"    // 2024-01-02T03:04:05
	DateWithZ  = "TZ"   // 2024-01-02T03:04:05Z
)

// The values of Shape.Document.
const (
	Compact = "compact" // [1,2]
	Spaced  = "spaced"  // [1, 2]
)

// ShapeOf returns the Shape in a remembered type.
func ShapeOf(remembered string) (s Shape) {
	mentions := func(word string) bool { return strings.Contains(remembered, word) }
	mayHave := mentions(`"map"`) || mentions(bytesType) || mentions(`_format"`) || mentions(`"document"`)
	mayHave = mayHave || mentions(`"variant"`) || mentions(`"numbers"`) || mentions(`"was_list"`) || mentions(`"was_integer"`)
	if !mayHave || json.Unmarshal([]byte(remembered), &s) != nil {
		return Shape{}
	}
	return s.withoutOtherTypes()
}

func (s Shape) withoutOtherTypes() Shape {
	if !s.IsMap() && (s.Type != bytesType || s.Size != 16) {
		s.Type, s.Size = "", 0
	}
	for i, part := range s.Of {
		s.Of[i] = part.withoutOtherTypes()
	}
	s.Of = Nested(s.Of...).Of
	return s
}

// Remembered reverses ShapeOf.
func (s Shape) Remembered() string {
	if s.IsZero() {
		return ""
	}
	text, _ := json.Marshal(s) // Strings and numbers always encode.
	return string(text)
}

// Nested returns the shape of a list with one part, or of a struct with a part for each field.
func Nested(parts ...Shape) Shape {
	if !slices.ContainsFunc(parts, func(part Shape) bool { return !part.IsZero() }) {
		return Shape{}
	}
	return Shape{Of: parts}
}

// ListOf returns the shape of a list, which shares the formats of its elements.
func ListOf(element Shape) Shape {
	return Nested(element.withFormats(Shape{})).withFormats(element)
}

func (s Shape) withFormats(of Shape) Shape {
	s.TimeFormat, s.DateFormat, s.Irregular = of.TimeFormat, of.DateFormat, of.Irregular
	return s
}

// MapOf returns the shape of a map.
func MapOf(key, value Shape) Shape { return Shape{Type: mapType, Of: Nested(Nested(key, value)).Of} }

// MapsOf returns the shape that has the maps of an Arrow type.
func MapsOf(dt arrow.DataType) Shape {
	switch t := dt.(type) {
	case *arrow.MapType:
		return MapOf(MapsOf(t.KeyType()), MapsOf(t.ItemType()))
	case arrow.ListLikeType:
		return ListOf(MapsOf(t.Elem()))
	case *arrow.StructType:
		parts := make([]Shape, t.NumFields())
		for i, f := range t.Fields() {
			parts[i] = MapsOf(f.Type)
		}
		return Nested(parts...)
	}
	return Shape{}
}

// EntriesOf returns the SQL type of a map.
func EntriesOf(key, value arrow.DataType) arrow.DataType {
	return arrow.ListOf(arrow.StructOf(arrow.Field{Name: "key", Type: key, Nullable: true}, arrow.Field{Name: "value", Type: value, Nullable: true}))
}

// IsEntries reports whether a type is one that EntriesOf returns.
func IsEntries(dt arrow.DataType) bool {
	list, ok := dt.(*arrow.ListType)
	if !ok {
		return false
	}
	entry, ok := list.Elem().(*arrow.StructType)
	return ok && entry.NumFields() == 2 && entry.Field(0).Name == "key" && entry.Field(1).Name == "value"
}

// Part returns the shape of a struct's field. Part 0 of a list is its element, and that of a map is an entry.
func (s Shape) Part(i int) (part Shape) {
	if i < len(s.Of) {
		part = s.Of[i]
	}
	if s.HasFormat() {
		return part.withFormats(s)
	}
	return part
}

// Either returns the shape of a value that is one of two of the same SQL type.
func Either(a, b Shape) (out Shape) {
	parts := make([]Shape, min(len(a.Of), len(b.Of)))
	for i := range parts {
		parts[i] = Either(a.Of[i], b.Of[i])
	}
	if out = Nested(parts...); a.Type == b.Type {
		out.Type, out.Size, out.WasStruct = a.Type, a.Size, a.WasStruct && b.WasStruct
	}
	if a.IsDocument() && b.IsDocument() {
		out.Document = a.Document
	}
	out.Variant, out.Numbers = a.Variant && b.Variant, a.Numbers && b.Numbers
	out.WasList, out.WasInteger = a.WasList && b.WasList, a.WasInteger && b.WasInteger
	return out
}

// FormerTypes returns the shape with only WasList and WasInteger, at any depth.
func (s Shape) FormerTypes() Shape {
	parts := make([]Shape, len(s.Of))
	for i, part := range s.Of {
		parts[i] = part.FormerTypes()
	}
	return Shape{WasList: s.WasList, WasInteger: s.WasInteger, Of: Nested(parts...).Of}
}

// Has reports whether a test holds for the shape or for a part at any depth.
func (s Shape) Has(test func(Shape) bool) bool {
	return test(s) || slices.ContainsFunc(s.Of, func(part Shape) bool { return part.Has(test) })
}

// IsZero reports whether the shape adds nothing to the SQL type.
func (s Shape) IsZero() bool {
	return s.Type == "" && !s.HasFormat() && !s.IsDocument() && !s.Variant && !s.Numbers && !s.WasList && !s.WasInteger && s.Of == nil
}

// IsMap reports whether a list of entries stands for a map.
func (s Shape) IsMap() bool { return s.Type == mapType }

// IsDocument reports whether Document is set.
func (s Shape) IsDocument() bool { return s.Document != "" }

// IsRetyped reports whether release 0.6 reads the value from a file as JSON or text.
func (s Shape) IsRetyped() bool { return s.IsDocument() || s.DateFormat != "" }

// ChangesSQL reports whether a column without the shape would give other results. maps says whether a plain map counts.
func (s Shape) ChangesSQL(maps bool) bool {
	return s.Has(func(part Shape) bool {
		return part.IsRetyped() || part.Variant || part.Numbers || part.WasList || maps && part.IsMap()
	})
}

// HasFormat reports whether TimeFormat or DateFormat is set.
func (s Shape) HasFormat() bool { return s.TimeFormat != "" || s.DateFormat != "" }

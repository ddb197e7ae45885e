package coltype

import (
	"bytes"
	"reflect"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

// EnumType is one version of an enum type. It is immutable, and equal to the other versions.
//
// Vectors, segments and literals hold the keys of the values, so whatever orders bytes follows
// the declared order. Only casts read labels. Arrow streams between nodes carry the keys as utf8.
type EnumType struct {
	arrow.ExtensionBase
	Object           uint64 // the id in the catalog
	Schema, TypeName string
	Values           []EnumValue // in the declared order

	keys    map[string]string // by label
	renamed map[string]string // labels by key, where the key has another
}

// EnumValue is a value of an enum type.
type EnumValue struct {
	// Key is a rank, a space, and the label that the value was added with. It never changes.
	Key   string `json:"key"`
	Label string `json:"label"`
}

// NewEnum returns an enum type, which keeps values.
func NewEnum(object uint64, schema, name string, values []EnumValue) *EnumType {
	t := &EnumType{
		ExtensionBase: arrow.ExtensionBase{Storage: arrow.BinaryTypes.String},
		Object:        object, Schema: schema, TypeName: name, Values: values,
		keys: make(map[string]string, len(values)), renamed: map[string]string{},
	}
	for _, v := range values {
		t.keys[v.Label] = v.Key
		if string(firstLabel([]byte(v.Key))) != v.Label {
			t.renamed[v.Key] = v.Label
		}
	}
	return t
}

func firstLabel(key []byte) []byte { return key[bytes.IndexByte(key, ' ')+1:] }

// Key returns the key of the value with a label.
func (t *EnumType) Key(label []byte) (key string, ok bool) {
	key, ok = t.keys[string(label)]
	return key, ok
}

// AppendLabel appends the label of a key. The value may be newer than this version of the type.
func (t *EnumType) AppendLabel(dst, key []byte) []byte {
	if label, ok := t.renamed[string(key)]; ok {
		return append(dst, label...)
	}
	return append(dst, firstLabel(key)...)
}

// String returns the name without its schema.
func (t *EnumType) String() string { return t.TypeName }

// Fingerprint implements arrow.DataType.
func (t *EnumType) Fingerprint() string { return t.ExtensionName() + t.Serialize() }

// ExtensionName implements arrow.ExtensionType.
func (t *EnumType) ExtensionName() string { return "skein.enum" }

// ExtensionEquals implements arrow.ExtensionType.
func (t *EnumType) ExtensionEquals(other arrow.ExtensionType) bool {
	e, ok := other.(*EnumType)
	return ok && e.Object == t.Object
}

// ArrayType implements arrow.ExtensionType.
func (t *EnumType) ArrayType() reflect.Type {
	return reflect.TypeFor[struct{ array.ExtensionArrayBase }]()
}

// Serialize implements arrow.ExtensionType.
func (t *EnumType) Serialize() string { return strconv.FormatUint(t.Object, 10) }

// Deserialize implements arrow.ExtensionType. No Arrow stream has the type.
func (t *EnumType) Deserialize(arrow.DataType, string) (arrow.ExtensionType, error) {
	return nil, arrow.ErrNotImplemented
}

// IsEnum reports whether dt is an enum type.
func IsEnum(dt arrow.DataType) bool {
	_, ok := dt.(*EnumType)
	return ok
}

// HasEnum reports whether dt is an enum type or contains one.
func HasEnum(dt arrow.DataType) bool { return contains(dt, IsEnum) }

// Enums returns the enum types in dt, with repeats.
func Enums(dt arrow.DataType) (found []*EnumType) {
	if e, ok := dt.(*EnumType); ok {
		return []*EnumType{e}
	}
	for _, part := range Parts(dt) {
		found = slices.Concat(found, Enums(part))
	}
	return found
}

// MapEnums returns dt with each enum type in it replaced.
func MapEnums(dt arrow.DataType, replace func(*EnumType) arrow.DataType) arrow.DataType {
	if e, ok := dt.(*EnumType); ok {
		return replace(e)
	}
	if !HasEnum(dt) {
		return dt
	}
	return MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType { return MapEnums(part, replace) })
}

// HasLabels reports whether dt contains an enum or a packed type. Arrow clients and files get the text of such values.
func HasLabels(dt arrow.DataType) bool { return HasEnum(dt) || HasPacked(dt) }

// LabelType returns dt with text in place of each enum or packed type. A cast to it yields the text that clients get.
func LabelType(dt arrow.DataType) arrow.DataType {
	return MapEnums(PackedAsText(dt), func(*EnumType) arrow.DataType { return arrow.BinaryTypes.String })
}

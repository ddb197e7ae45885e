package coltype

import (
	"reflect"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/internal/base/netaddr"
	"skein/internal/base/timetz"
)

// PackedType is the type of inet, cidr and timetz. They have the layout Bytes, with the stored forms of the packages netaddr and
// timetz, whose bytes are in the order of the values. Arrow streams between nodes carry them as binary. Clients get text.
type PackedType struct {
	arrow.ExtensionBase
	name string
}

// The packed types. They may be compared with ==.
var (
	Inet   = newPacked("inet")
	CIDR   = newPacked("cidr")
	TimeTZ = newPacked("timetz")
)

func newPacked(name string) arrow.DataType {
	return &PackedType{arrow.ExtensionBase{Storage: arrow.BinaryTypes.Binary}, name}
}

// AppendText appends the text that clients get for a stored value.
func (t *PackedType) AppendText(dst, stored []byte) []byte {
	if t == TimeTZ {
		return timetz.Decode(stored).AppendText(dst)
	}
	return netaddr.Decode(stored).AppendText(dst, t == CIDR)
}

// String returns the SQL name.
func (t *PackedType) String() string { return t.name }

// Fingerprint implements arrow.DataType.
func (t *PackedType) Fingerprint() string { return t.ExtensionName() }

// ExtensionName implements arrow.ExtensionType.
func (t *PackedType) ExtensionName() string { return "skein." + t.name }

// ExtensionEquals implements arrow.ExtensionType.
func (t *PackedType) ExtensionEquals(other arrow.ExtensionType) bool { return other == t }

// ArrayType implements arrow.ExtensionType.
func (t *PackedType) ArrayType() reflect.Type {
	return reflect.TypeFor[struct{ array.ExtensionArrayBase }]()
}

// Serialize implements arrow.ExtensionType. No Arrow stream has the type.
func (t *PackedType) Serialize() string { return "" }

// Deserialize implements arrow.ExtensionType.
func (t *PackedType) Deserialize(arrow.DataType, string) (arrow.ExtensionType, error) { return t, nil }

// IsPacked reports whether dt is a PackedType.
func IsPacked(dt arrow.DataType) bool {
	_, ok := dt.(*PackedType)
	return ok
}

// HasPacked reports whether dt is a packed type or contains one.
func HasPacked(dt arrow.DataType) bool { return contains(dt, IsPacked) }

// PackedAsText returns dt with text in place of each packed type.
func PackedAsText(dt arrow.DataType) arrow.DataType {
	if IsPacked(dt) {
		return arrow.BinaryTypes.String
	}
	if !HasPacked(dt) {
		return dt
	}
	return MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType { return PackedAsText(part) })
}

// IsNetwork reports whether dt is inet or cidr.
func IsNetwork(dt arrow.DataType) bool { return dt == Inet || dt == CIDR }

// HasNetwork reports whether dt is a network type or contains one.
func HasNetwork(dt arrow.DataType) bool { return contains(dt, IsNetwork) }

// HasTimeTZ reports whether dt is timetz or contains it.
func HasTimeTZ(dt arrow.DataType) bool {
	return contains(dt, func(part arrow.DataType) bool { return part == TimeTZ })
}

// IsTimeOfDay reports whether dt is time or timetz.
func IsTimeOfDay(dt arrow.DataType) bool { return dt.ID() == arrow.TIME64 || dt == TimeTZ }

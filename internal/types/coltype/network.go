package coltype

import (
	"reflect"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/internal/base/netaddr"
)

// NetworkType is the type of inet and cidr. Both have the layout Bytes, with the stored form of package netaddr, whose bytes
// are in the order of the values. Arrow streams between nodes carry them as binary. Clients never get those bytes.
type NetworkType struct {
	arrow.ExtensionBase
	name string
}

// The two network types. They may be compared with ==.
var (
	Inet arrow.DataType = &NetworkType{arrow.ExtensionBase{Storage: arrow.BinaryTypes.Binary}, "inet"}
	CIDR arrow.DataType = &NetworkType{arrow.ExtensionBase{Storage: arrow.BinaryTypes.Binary}, "cidr"}
)

// AppendText appends the text that clients get for a stored value.
func (t *NetworkType) AppendText(dst, stored []byte) []byte {
	return netaddr.Decode(stored).AppendText(dst, t == CIDR)
}

// String returns the SQL name.
func (t *NetworkType) String() string { return t.name }

// Fingerprint implements arrow.DataType.
func (t *NetworkType) Fingerprint() string { return t.ExtensionName() }

// ExtensionName implements arrow.ExtensionType.
func (t *NetworkType) ExtensionName() string { return "skein." + t.name }

// ExtensionEquals implements arrow.ExtensionType.
func (t *NetworkType) ExtensionEquals(other arrow.ExtensionType) bool { return other == t }

// ArrayType implements arrow.ExtensionType.
func (t *NetworkType) ArrayType() reflect.Type {
	return reflect.TypeFor[struct{ array.ExtensionArrayBase }]()
}

// Serialize implements arrow.ExtensionType. No Arrow stream has the type.
func (t *NetworkType) Serialize() string { return "" }

// Deserialize implements arrow.ExtensionType.
func (t *NetworkType) Deserialize(arrow.DataType, string) (arrow.ExtensionType, error) { return t, nil }

// IsNetwork reports whether dt is inet or cidr.
func IsNetwork(dt arrow.DataType) bool {
	_, ok := dt.(*NetworkType)
	return ok
}

// HasNetwork reports whether dt is a network type or contains one.
func HasNetwork(dt arrow.DataType) bool { return contains(dt, IsNetwork) }

// NetworksAsText returns dt with text in place of each network type.
func NetworksAsText(dt arrow.DataType) arrow.DataType {
	if IsNetwork(dt) {
		return arrow.BinaryTypes.String
	}
	if !HasNetwork(dt) {
		return dt
	}
	return MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType { return NetworksAsText(part) })
}

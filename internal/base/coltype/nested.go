package coltype

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// IsNested reports whether dt is a list or a struct.
func IsNested(dt arrow.DataType) bool { return dt.ID() == arrow.LIST || dt.ID() == arrow.STRUCT }

// Leaf returns the innermost element type of a list and its number of dimensions. Any
// other type is its own leaf, with no dimensions.
func Leaf(dt arrow.DataType) (leaf arrow.DataType, dims int) {
	for dt.ID() == arrow.LIST {
		dt, dims = dt.(*arrow.ListType).Elem(), dims+1
	}
	return dt, dims
}

// ArrayOf reverses Leaf.
func ArrayOf(leaf arrow.DataType, dims int) arrow.DataType {
	for range dims {
		leaf = arrow.ListOf(leaf)
	}
	return leaf
}

// Parts returns the element type of a list or the field types of a struct, else nil.
func Parts(dt arrow.DataType) (parts []arrow.DataType) {
	if IsNested(dt) {
		for _, f := range dt.(arrow.NestedType).Fields() {
			parts = append(parts, f.Type)
		}
	}
	return parts
}

// MapParts returns a list or struct type with each of its Parts replaced.
func MapParts(dt arrow.DataType, replace func(i int, part arrow.DataType) arrow.DataType) arrow.DataType {
	if list, ok := dt.(*arrow.ListType); ok {
		return arrow.ListOf(replace(0, list.Elem()))
	}
	fields := dt.(*arrow.StructType).Fields()
	for i, f := range fields {
		fields[i] = arrow.Field{Name: f.Name, Type: replace(i, f.Type), Nullable: true}
	}
	return arrow.StructOf(fields...)
}

// PartsMatch reports whether a and b are two lists, or two structs of the same width,
// and test holds for each pair of their Parts.
func PartsMatch(a, b arrow.DataType, test func(a, b arrow.DataType) bool) bool {
	return IsNested(a) && a.ID() == b.ID() && slices.EqualFunc(Parts(a), Parts(b), test)
}

// CommonParts returns the common type of two lists or two structs, given the rule for
// their Parts. Fields match by position and keep the names of a.
func CommonParts(a, b arrow.DataType, common func(a, b arrow.DataType) (arrow.DataType, bool)) (arrow.DataType, bool) {
	var parts []arrow.DataType
	if !PartsMatch(a, b, func(x, y arrow.DataType) bool {
		dt, ok := common(x, y)
		parts = append(parts, dt)
		return ok
	}) {
		return nil, false
	}
	return MapParts(a, func(i int, _ arrow.DataType) arrow.DataType { return parts[i] }), true
}

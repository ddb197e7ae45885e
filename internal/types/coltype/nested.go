package coltype

import (
	"slices"
	"strings"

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

// PairParts returns, for each of the Parts of a, the position of its partner in b. Structs
// with the same field names pair by name, and other structs by position. It returns false
// unless a and b are two lists, or two structs of one width. It also returns false if
// pairing by position would separate two fields of one name.
func PairParts(a, b arrow.DataType) (partners []int, ok bool) {
	if !IsNested(a) || a.ID() != b.ID() {
		return nil, false
	}
	if a.ID() == arrow.LIST {
		return []int{0}, true
	}
	from, to := a.(*arrow.StructType).Fields(), b.(*arrow.StructType).Fields()
	if len(from) != len(to) {
		return nil, false
	}
	partners = make([]int, len(from))
	taken, unnamed, moved := make([]bool, len(to)), false, false
	for i, f := range from {
		at := fieldNamed(to, f.Name, i)
		if at < 0 {
			at, unnamed = i, true
		}
		if taken[at] {
			return nil, false
		}
		partners[i], taken[at], moved = at, true, moved || at != i
	}
	return partners, !unnamed || !moved
}

// fieldNamed returns the position of a field, or -1. It prefers the exact name to one in
// another case, and then the given position.
func fieldNamed(fields []arrow.Field, name string, position int) int {
	for _, same := range []func(f arrow.Field) bool{
		func(f arrow.Field) bool { return f.Name == name },
		func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) },
	} {
		if same(fields[position]) {
			return position
		}
		if at := slices.IndexFunc(fields, same); at >= 0 {
			return at
		}
	}
	return -1
}

// PartsMatch reports whether PairParts pairs the Parts of a and b, and test holds for each
// pair. It calls test in the order of a.
func PartsMatch(a, b arrow.DataType, test func(a, b arrow.DataType) bool) bool {
	partners, ok := PairParts(a, b)
	if !ok {
		return false
	}
	others := Parts(b)
	for i, part := range Parts(a) {
		if !test(part, others[partners[i]]) {
			return false
		}
	}
	return true
}

// CommonParts returns the common type of two lists or two structs, given the rule for
// their Parts. The fields have the names and the order of a.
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

package connect

import (
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// MemberFinder returns the member of a struct that holds a field, or "". path leads to the struct, as in "address.".
type MemberFinder func(into *arrow.StructType, path, field string, aliases []string) string

// Reshaped returns a type whose rewritten values suit a column, or nil if those of t do. Fields take the names of the
// members that hold them, and a union's value loses the name of its branch unless the column holds text or JSON.
func (t *Type) Reshaped(column arrow.DataType, find MemberFinder) *Type {
	return t.reshaped(column, "", find)
}

func (t *Type) reshaped(column arrow.DataType, path string, find MemberFinder) *Type {
	switch into := column.(type) {
	case *arrow.StructType:
		return t.reshapedFields(into, path, find)
	case *arrow.ListType:
		if t.element == nil {
			return nil
		}
		if element := t.element.reshaped(into.Elem(), path, find); element != nil {
			return &Type{encoding: nested, element: element}
		}
		return nil
	}
	if t.Wrapped && column.ID() != arrow.STRING && !coltype.IsJSON(column) {
		return &Type{encoding: branch}
	}
	return nil
}

func (t *Type) reshapedFields(into *arrow.StructType, path string, find MemberFinder) *Type {
	out := &Type{encoding: nested, fields: maps.Clone(t.fields), renamed: map[string]string{}}
	changed, taken := false, map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(t.fields)) {
		member := find(into, path, name, t.fields[name].Aliases)
		at, found := into.FieldIdx(member)
		if !found || member != name && (t.fields[member] != nil || taken[member]) {
			continue
		}
		if member != name {
			out.renamed[name], taken[member], changed = member, true, true
		}
		if field := t.fields[name].reshaped(into.Field(at).Type, path+member+".", find); field != nil {
			out.fields[name], changed = field, true
		}
	}
	if !changed {
		return nil
	}
	return out
}

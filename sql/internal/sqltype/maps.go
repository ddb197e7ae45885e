package sqltype

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/arrowtype"
	"skein/internal/base/coltype"
	"skein/internal/base/compat"
	"skein/sql/internal/syntax"
)

// isMap reports whether a name is map('key'::type, 'value'::type), into which the parser rewrites map(type, type).
func isMap(t *pgquery.TypeName) bool {
	labels := func(n *pgquery.Node, name string) bool {
		return n.GetTypeCast().GetArg().GetAConst().GetSval().GetSval() == name
	}
	return slices.Equal(syntax.Strings(t.Names), []string{"map"}) && slices.EqualFunc(t.Typmods, []string{"key", "value"}, labels)
}

// mapType returns the list of entries that stands for a map.
func mapType(r *syntax.Reporter, t *pgquery.TypeName) (Type, error) {
	entry, err := structOfFields(r, t)
	if err != nil {
		return Type{}, err
	}
	return Type{DataType: coltype.ArrayOf(entry.DataType, 1)}, syntax.RequireGate(r, compat.NestedFileTypes, t.Location, "the type MAP")
}

// MapsOf returns the shape that has the maps within the name of a type.
func MapsOf(t *pgquery.TypeName) arrowtype.Shape {
	var parts []arrowtype.Shape
	for _, n := range t.GetTypmods() {
		if field := n.GetTypeCast(); field != nil {
			parts = append(parts, MapsOf(field.TypeName))
		}
	}
	shape := arrowtype.Nested(parts...)
	if t != nil && isMap(t) {
		shape = arrowtype.MapOf(parts[0], parts[1])
	}
	for range t.GetArrayBounds() {
		shape = arrowtype.ListOf(shape)
	}
	return shape
}

// ParseMaps is MapsOf for a text that ParseType accepts.
func ParseMaps(name string) arrowtype.Shape {
	_, t, _ := parseTypeName(name)
	return MapsOf(t)
}

package sqltype

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sql/internal/syntax"
)

// mapParts returns the types of the keys and the values, if a name is that of a map.
func mapParts(t *pgquery.TypeName) (key, value *pgquery.TypeName, isMap bool) {
	if !slices.Equal(syntax.Strings(t.GetNames()), []string{"map"}) || len(t.Typmods) != 2 {
		return nil, nil, false
	}
	key, value = typeInModifier(t.Typmods[0]), typeInModifier(t.Typmods[1])
	return key, value, key != nil && value != nil
}

// typeInModifier returns the type that an argument of map(...) names, or nil. The grammar reads simple names as columns and
// calls. The parser rewrites any others to 'key'::type and 'value'::type.
func typeInModifier(n *pgquery.Node) *pgquery.TypeName {
	t := &pgquery.TypeName{Typemod: -1, Location: syntax.Location(n)}
	switch x := n.Node.(type) {
	case *pgquery.Node_TypeCast:
		return x.TypeCast.TypeName
	case *pgquery.Node_FuncCall:
		t.Names, t.Typmods = x.FuncCall.Funcname, x.FuncCall.Args
	case *pgquery.Node_ColumnRef:
		t.Names = x.ColumnRef.Fields
	}
	if len(t.Names) == 0 || syntax.EndsInStar(n) {
		return nil
	}
	if slices.Equal(syntax.Strings(t.Names), []string{"float"}) { // The grammar translates this keyword in other places.
		t.Names = []*pgquery.Node{pgquery.MakeStrNode("float8")}
	}
	return t
}

// mapType returns the list of entries that stands for a map.
func mapType(r *syntax.Reporter, key, value *pgquery.TypeName, location int32) (Type, error) {
	if err := syntax.RequireGate(r, compat.NestedFileTypes, location, "the type MAP"); err != nil {
		return Type{}, err
	}
	field := func(name string, t *pgquery.TypeName) *pgquery.Node {
		cast := &pgquery.TypeCast{Arg: pgquery.MakeAConstStrNode(name, location), TypeName: t}
		return &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: cast}}
	}
	entry, err := structOfFields(r, &pgquery.TypeName{Typmods: []*pgquery.Node{field("key", key), field("value", value)}, Location: location})
	if err != nil {
		return Type{}, err
	}
	return Type{DataType: coltype.ArrayOf(entry.DataType, 1)}, nil
}

// MapsOf returns the shape that has the maps within the name of a type. t may be nil.
func MapsOf(t *pgquery.TypeName) (shape arrowtype.Shape) {
	if key, value, isMap := mapParts(t); isMap {
		shape = arrowtype.MapOf(MapsOf(key), MapsOf(value))
	} else {
		var fields []arrowtype.Shape
		for _, n := range t.GetTypmods() {
			fields = append(fields, MapsOf(n.GetTypeCast().GetTypeName()))
		}
		shape = arrowtype.Nested(fields...)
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

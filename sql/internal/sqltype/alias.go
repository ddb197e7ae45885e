package sqltype

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/internal/syntax"
)

// ResolveValue is Resolve for a cast or a parameter, which may also have an alias type of package
// pgtypes. references allows types such as regclass.
func ResolveValue(r *syntax.Reporter, t *pgquery.TypeName, references bool) (Type, error) {
	parts := syntax.Strings(t.Names)
	if len(parts) == 2 && parts[0] == "information_schema" && standardDomain(parts[1]) != nil {
		return Type{DataType: coltype.ArrayOf(standardDomain(parts[1]), len(t.ArrayBounds))}, nil
	}
	dt := pgtypes.Alias(parts[len(parts)-1])
	switch {
	case references && slices.Contains([]string{"varchar", "bpchar"}, parts[len(parts)-1]): // A parameter may have trailing spaces.
		resolved, err := Resolve(r, t)
		if resolved.Declared.Text != "" {
			resolved.DataType = coltype.ArrayOf(pgtypes.Varchar, len(t.ArrayBounds))
		}
		return resolved, err
	case dt == nil, dt == pgtypes.Varchar, len(t.Typmods) > 0, pgtypes.IsReference(dt) && !references,
		len(parts) > 2, len(parts) == 2 && parts[0] != "pg_catalog", pgtypes.IsVector(dt) && len(t.ArrayBounds) > 0:
		return Resolve(r, t)
	case len(parts) == 1 && r.FindType != nil: // A user's type of that name keeps its meaning.
		if own, err := r.FindType(parts, t.Location); own != nil || err != nil {
			return Resolve(r, t)
		}
	}
	return Type{DataType: coltype.ArrayOf(dt, len(t.ArrayBounds))}, nil
}

// standardDomain returns the base type of a domain of information_schema, or nil.
func standardDomain(name string) arrow.DataType {
	switch name {
	case "sql_identifier":
		return pgtypes.Name
	case "character_data", "yes_or_no":
		return pgtypes.Varchar
	case "cardinal_number":
		return catalog.Integer
	}
	return nil
}

// SameAlias reports whether two types are the same alias type, or neither is one.
func SameAlias(a, b arrow.DataType) bool {
	if a == b {
		return true
	}
	x, _, _ := pgtypes.Of(a)
	y, _, _ := pgtypes.Of(b)
	return x.OID == y.OID && SameCharacters(a, b) && pgtypes.FromZero(a) == pgtypes.FromZero(b)
}

// SameCharacters reports whether two types, with their elements and fields, are CHAR in the same places and of the same lengths.
func SameCharacters(a, b arrow.DataType) bool {
	if coltype.IsNested(a) && arrow.TypeEqual(a, b) {
		return slices.EqualFunc(coltype.Parts(a), coltype.Parts(b), SameCharacters)
	}
	m, x := pgtypes.CharacterLength(a)
	n, y := pgtypes.CharacterLength(b)
	return m == n && x == y
}

// commonAlias is Common for two types of one representation.
func commonAlias(a, b arrow.DataType) arrow.DataType {
	switch {
	case SameAlias(a, b):
		return a
	case pgtypes.IsCharacter(a) && pgtypes.IsCharacter(b):
		_, dims := coltype.Leaf(a)
		return coltype.ArrayOf(pgtypes.Character(0), dims)
	case coltype.IsNested(a) && !SameCharacters(a, b):
		common, _ := coltype.CommonParts(a, b, Common)
		return common
	case a.ID() == arrow.INT64 && pgtypes.IsAlias(a) && pgtypes.IsAlias(b):
		return pgtypes.OID
	}
	return pgtypes.Plain(a)
}

// AliasName is catalog.TypeName that also knows the alias types.
func AliasName(dt arrow.DataType) string {
	switch t, array, ok := pgtypes.Of(dt); {
	case ok && array:
		return t.SQLName + "[]"
	case ok:
		return t.SQLName
	}
	return catalog.TypeName(dt)
}

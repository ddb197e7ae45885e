package sqltype

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/internal/syntax"
)

// ResolveStored is ResolveWithDomains for a column or the base of a domain, which may also be an oid.
func ResolveStored(r *syntax.Reporter, t *pgquery.TypeName) (Type, error) {
	if strings.TrimPrefix(strings.Join(syntax.Strings(t.Names), "."), "pg_catalog.") != "oid" {
		return ResolveWithDomains(r, t)
	}
	if value, err := ResolveValue(r, t, false); err != nil || !pgtypes.IsAlias(value.DataType) { // A user's type has the name.
		return ResolveWithDomains(r, t)
	}
	stored := Type{DataType: coltype.ArrayOf(catalog.BigInt, len(t.ArrayBounds)), Declared: catalog.Declared{OID: true}}
	return stored, syntax.RequireGate(r, compat.OIDColumns, t.Location, "a column of type oid")
}

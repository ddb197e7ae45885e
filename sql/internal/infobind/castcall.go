package infobind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// isCastFunction reports whether a function casts to the type of its name. Catalog queries write some casts that way.
func isCastFunction(name string) bool {
	switch name {
	case "bool", "bpchar", "float4", "float8", "int2", "int4", "int8", "name", "oid", "regclass", "regtype", "text":
		return true
	}
	return false
}

// castCall binds a call such as text(x).
func castCall(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if err := b.plainCall(name, f, 1); err != nil {
		return nil, err
	}
	args, err := b.operands.Exprs(f.Args)
	if err != nil {
		return nil, err
	}
	if args[0].Type().ID() == arrow.STRUCT { // In PostgreSQL, name(r) is the field of that name.
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s(record) does not exist", name).WithHint("Write a cast, or (r).%s for a field.", name)
	}
	typeName := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode(name)}, Typemod: -1, Location: f.Location}
	target, err := sqltype.ResolveValue(b.Reporter, typeName, b.caller.PostgresCatalog && b.env.Info.Objects != nil)
	if err != nil {
		return nil, err
	}
	return b.types.ExplicitCast(args[0], target, f.Location)
}

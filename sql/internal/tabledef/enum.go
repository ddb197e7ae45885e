package tabledef

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/exec/eval"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// markEnums prepares a bound expression for storage. It adds the schemas to the names of enum types,
// and casts the constants of those types, so that ALTER TYPE finds both.
func (b *Binder) markEnums(n *pgquery.Node) {
	qualified := func(e *coltype.EnumType) []*pgquery.Node {
		return []*pgquery.Node{pgquery.MakeStrNode(e.Schema), pgquery.MakeStrNode(e.TypeName)}
	}
	for _, name := range parse.FindAll[*pgquery.TypeName](n) {
		if t, err := sqltype.Resolve(b.Reporter, name); err == nil { // Names such as regclass do not resolve to a type here.
			for _, e := range coltype.Enums(t.DataType) {
				name.Names = qualified(e)
			}
		}
	}
	isCast := map[*pgquery.Node]bool{}
	for _, cast := range parse.FindAll[*pgquery.TypeCast](n) {
		isCast[cast.Arg] = true
	}
	for _, part := range parse.FindAll[*pgquery.Node](n) {
		if part.GetAConst().GetSval() == nil || isCast[part] {
			continue
		}
		if e, dims := b.EnumConstant(b.Statement().Offset(part.GetAConst().Location)); e != nil {
			name := &pgquery.TypeName{Names: qualified(e), Typemod: -1, ArrayBounds: slices.Repeat([]*pgquery.Node{pgquery.MakeIntNode(-1)}, dims)}
			part.Node = &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: &pgquery.Node{Node: part.Node}, TypeName: name}}
		}
	}
}

// ignoresLabels refuses an expression whose stored results ALTER TYPE would make wrong.
func (b *Binder) ignoresLabels(n *pgquery.Node, e planner.Expr, what string) error {
	lists := slices.ContainsFunc(parse.FindAll[*pgquery.FuncCall](n), func(f *pgquery.FuncCall) bool {
		return strings.HasPrefix(f.Funcname[len(f.Funcname)-1].GetString_().GetSval(), "enum_")
	})
	if lists || planner.ContainsExpr(e, convertsLabels) {
		return b.ErrorAt(sqlstate.InvalidObjectDefinition, syntax.Location(n), "the expression of %s is not immutable, because it reads the labels of an enum type", what).
			WithHint("Use the enum value itself, and cast constants, as in 'ok'::mood.")
	}
	return nil
}

func convertsLabels(e planner.Expr) bool {
	var from planner.Expr
	if cast, ok := e.(*planner.Cast); ok {
		from = cast.Arg
	} else if call, ok := e.(*planner.Call); ok && call.Func == eval.TryCast {
		from = call.Args[0]
	}
	return from != nil && len(coltype.Enums(from.Type())) != len(coltype.Enums(e.Type()))
}

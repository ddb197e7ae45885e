package opbind

import (
	"slices"
	"strings"
	"unicode"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// like binds LIKE and ILIKE with an optional ESCAPE.
func (b *Binder) like(e *pgquery.A_Expr) (planner.Expr, error) {
	symbol, err := b.operatorName(e)
	if err != nil {
		return nil, err
	}
	name := "like"
	if e.Kind == pgquery.A_Expr_Kind_AEXPR_ILIKE {
		name = "ilike"
	}
	nodes := []*pgquery.Node{e.Lexpr, e.Rexpr}
	if f := e.Rexpr.GetFuncCall(); f != nil && isLikeEscape(f) {
		nodes = append(nodes[:1], f.Args...)
	}
	if name == "ilike" && slices.ContainsFunc(nodes, sqltype.CasesASCII) {
		if len(nodes) == 3 && !isCaseless(nodes[2]) {
			return nil, b.Unsupported(e.Location, "a letter or a computed value as the ESCAPE of ILIKE in this collation")
		}
		name, nodes[0], nodes[1] = "like", sqltype.InASCIICase(nodes[0], false, e.Location), sqltype.InASCIICase(nodes[1], false, e.Location)
	}
	if strings.HasPrefix(symbol, "!") {
		name = "not " + name
	}
	args, err := b.operands.Exprs(nodes)
	if err != nil {
		return nil, err
	}
	if args[0].Type().ID() == arrow.BINARY || args[1].Type().ID() == arrow.BINARY {
		return b.types.Call(name, args, e.Location)
	}
	if len(args) == 2 {
		args[0] = typecheck.PaddedForPattern(args[0], args[1])
	} else {
		args[0] = typecheck.Padded(args[0])
	}
	for i, a := range args {
		if _, isEnum := a.Type().(*coltype.EnumType); isEnum && b.FollowsDuckDB() && b.FollowsVersion(compat.Functions7) {
			a = b.types.Cast(a, catalog.Text, e.Location)
		}
		if isText := typecheck.IsUntyped(a) || sqltype.IsText(a.Type()); !isText && (a.Type() != catalog.JSON || !b.FollowsDuckDB()) {
			return nil, b.types.Operators.UndefinedOperator(strings.ToUpper(name), args[0].Type(), args[1].Type(), e.Location)
		}
		args[i], err = b.types.Convert(a, catalog.Text)
		if err != nil {
			return nil, err
		}
	}
	if len(args) == 2 {
		args[1], err = duckbind.At(b.Reporter, b.types, e.Location).LikePattern(args[1])
		if err != nil {
			return nil, err
		}
	}
	return b.types.Call(name, args, e.Location)
}

// isCaseless reports whether a node is a text constant without letters.
func isCaseless(n *pgquery.Node) bool {
	text := n.GetAConst().GetSval()
	return text != nil && !strings.ContainsFunc(text.Sval, unicode.IsLetter)
}

// isLikeEscape recognizes the call into which the grammar turns LIKE ... ESCAPE.
func isLikeEscape(f *pgquery.FuncCall) bool {
	parts := syntax.Strings(f.Funcname)
	return len(parts) == 2 && parts[0] == "pg_catalog" && parts[1] == "like_escape" && len(f.Args) == 2
}

// similarTo binds [NOT] SIMILAR TO. The grammar wraps the pattern in similar_to_escape.
func (b *Binder) similarTo(e *pgquery.A_Expr) (planner.Expr, error) {
	if written := e.Rexpr.GetFuncCall().GetArgs(); len(written) == 1 && b.Follows(semantics.WholeMatches) {
		name := []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode("regexp_full_match")}
		match := pgquery.MakeFuncCallNode(name, []*pgquery.Node{e.Lexpr, written[0]}, e.Location)
		if syntax.Strings(e.Name)[0] != "~" {
			match = pgquery.MakeBoolExprNode(pgquery.BoolExprType_NOT_EXPR, []*pgquery.Node{match}, e.Location)
		}
		return b.operands.Expr(match)
	}
	text, pattern, err := b.pair(e)
	if err == nil {
		text, err = b.types.DefaultToText(text)
	}
	if err != nil {
		return nil, err
	}
	if !sqltype.IsText(text.Type()) {
		return nil, b.types.Operators.UndefinedOperator("SIMILAR TO", text.Type(), pattern.Type(), e.Location)
	}
	match, err := b.build.Predicate(b.types.PatternFunction("similar to", []planner.Expr{text, pattern}), e.Location, text.Nullable() || pattern.Nullable(), typecheck.Padded(text), pattern)
	if err != nil || syntax.Strings(e.Name)[0] == "~" {
		return match, err
	}
	return b.build.Predicate("not", e.Location, match.Nullable(), match)
}

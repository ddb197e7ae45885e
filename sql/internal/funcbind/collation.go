package funcbind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
)

// foldings has, for two collations of DuckDB, the function whose results they compare.
var foldings = map[string]string{"nocase": "lower", "noaccent": "strip_accents"}

// foldingsOf returns the functions for the COLLATE clause of an operand. It returns nil if there is no such clause, or if
// it names another collation.
func foldingsOf(n *pgquery.Node) (functions []string) {
	for _, name := range syntax.Strings(n.GetCollateClause().GetCollname()) {
		if foldings[name] == "" {
			return nil
		}
		functions = append(functions, foldings[name])
	}
	return functions
}

// fold applies some functions to an operand, or to each one of a list, in place of its own COLLATE clause.
func fold(n *pgquery.Node, functions []string) *pgquery.Node {
	if list := n.GetList(); list != nil {
		items := make([]*pgquery.Node, len(list.Items))
		for i, item := range list.Items {
			items[i] = fold(item, functions)
		}
		return pgquery.MakeListNode(items)
	}
	at := &pgquery.FuncCall{Location: syntax.Location(n)}
	if slices.Equal(foldingsOf(n), functions) {
		n = n.GetCollateClause().Arg
	}
	for _, function := range functions {
		n = call(with(at, function, n))
	}
	return n
}

// FoldedKey returns the value by which a sort key with COLLATE NOCASE or NOACCENT is sorted, or nil for another key.
func FoldedKey(n *pgquery.Node) *pgquery.Node {
	functions := foldingsOf(n)
	if functions == nil {
		return nil
	}
	return fold(n, functions)
}

// FoldedComparison is FoldedKey for both sides of a comparison, of which one has such a clause.
func FoldedComparison(e *pgquery.A_Expr) *pgquery.A_Expr {
	functions := foldingsOf(e.Lexpr)
	if functions == nil {
		functions = foldingsOf(e.Rexpr)
	}
	if functions == nil || e.Lexpr == nil || !compares(e) {
		return nil
	}
	return &pgquery.A_Expr{Kind: e.Kind, Name: e.Name, Lexpr: fold(e.Lexpr, functions), Rexpr: fold(e.Rexpr, functions), Location: e.Location}
}

func compares(e *pgquery.A_Expr) bool {
	switch e.Kind {
	case pgquery.A_Expr_Kind_AEXPR_OP:
		return slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, e.Name[len(e.Name)-1].GetString_().GetSval())
	case pgquery.A_Expr_Kind_AEXPR_LIKE:
		return e.Rexpr.GetFuncCall() == nil // ESCAPE is a call.
	case pgquery.A_Expr_Kind_AEXPR_IN, pgquery.A_Expr_Kind_AEXPR_BETWEEN, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN,
		pgquery.A_Expr_Kind_AEXPR_DISTINCT, pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		return true
	}
	return false
}

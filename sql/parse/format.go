package parse

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// FormatExpr returns SQL that parses to the same expression.
func FormatExpr(n *pgquery.Node) (string, error) {
	want := withoutLocations(proto.CloneOf(n))
	for _, cast := range FindAll[*pgquery.TypeCast](want) { // libpg_query would print 't'::boolean as true
		if text := cast.Arg.GetAConst().GetSval(); text != nil && cast.TypeName.Names[len(cast.TypeName.Names)-1].GetString_().GetSval() == "bool" {
			text.Sval = strings.ToUpper(text.Sval)
		}
	}
	query, _, _, err := guardedParse("SELECT 1")
	if err != nil {
		return "", err
	}
	// libpg_query omits some necessary parentheses, so its text is parsed again and compared.
	for _, tree := range []*pgquery.Node{want, parenthesized(proto.CloneOf(want))} {
		query.Stmts[0].Stmt.GetSelectStmt().TargetList[0].GetResTarget().Val = tree
		text, err := deparse(query)
		if err != nil {
			continue
		}
		if again, err := Parse(text); err == nil && len(again) == 1 {
			targets := again[0].Tree.GetSelectStmt().GetTargetList()
			if len(targets) == 1 && proto.Equal(withoutLocations(targets[0].GetResTarget().Val), want) {
				return strings.TrimPrefix(text, "SELECT "), nil
			}
		}
	}
	return "", sqlstate.New(sqlstate.FeatureNotSupported, "this syntax is not supported in a table's definition").
		WithHint("Write the expression with plain function calls.")
}

func withoutLocations(n *pgquery.Node) *pgquery.Node {
	for _, m := range FindAll[proto.Message](n) {
		if f := m.ProtoReflect().Descriptor().Fields().ByName("location"); f != nil {
			m.ProtoReflect().Clear(f)
		}
	}
	return n
}

// parenthesized wraps each operation inside an expression in a row of one value, which is printed as a pair of
// parentheses. It also quotes the names of arguments, which libpg_query does not.
func parenthesized(n *pgquery.Node) *pgquery.Node {
	for _, named := range FindAll[*pgquery.NamedArgExpr](n) {
		named.Name = sqllex.QuoteName(named.Name)
	}
	for _, inner := range FindAll[*pgquery.Node](n)[1:] {
		switch inner.Node.(type) {
		case *pgquery.Node_AExpr, *pgquery.Node_BoolExpr, *pgquery.Node_NullTest, *pgquery.Node_BooleanTest,
			*pgquery.Node_AArrayExpr, *pgquery.Node_CaseExpr, *pgquery.Node_CoalesceExpr, *pgquery.Node_JsonIsPredicate:
		default:
			if inner.GetFuncCall().GetFuncformat() != pgquery.CoercionForm_COERCE_SQL_SYNTAX {
				continue
			}
		}
		row := &pgquery.RowExpr{Args: []*pgquery.Node{{Node: inner.Node}}, RowFormat: pgquery.CoercionForm_COERCE_IMPLICIT_CAST}
		inner.Node = &pgquery.Node_RowExpr{RowExpr: row}
	}
	return n
}

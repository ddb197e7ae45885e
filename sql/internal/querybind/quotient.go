package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// ExplicitQuotients applies RewriteQuotients to an expression that is about to be stored. It fails if a function that
// the expression calls would need that rewrite too.
func (b *ExprBinder) ExplicitQuotients(n *pgquery.Node) error {
	for site := range b.types.Quotients.Corrected {
		if site.Statement != b.Statement() {
			return b.Unsupported(-1, "in a table's definition, a function whose // has an operand that is an integer in only one of Skein and DuckDB").
				WithHint("Cast the operands to bigint or to double precision in the function.")
		}
	}
	b.RewriteQuotients(n)
	return nil
}

// RewriteQuotients adds casts to each // in a bound expression of a table's definition, where BindStored would
// otherwise compute a different quotient. n must be a copy.
func (b *ExprBinder) RewriteQuotients(n *pgquery.Node) {
	for _, part := range parse.FindAll[*pgquery.Node](n) {
		e := part.GetAExpr()
		if e == nil || lastName(e.Name) != "//" {
			continue
		}
		truncates, found := b.types.Quotients.Corrected[typecheck.QuotientSite{Statement: b.Statement(), Location: e.Location}]
		if !found {
			continue
		}
		cast := func(arg *pgquery.Node, to string) *pgquery.Node {
			name := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode(to)}, Typemod: -1, Location: e.Location}
			return &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: arg, TypeName: name, Location: e.Location}}}
		}
		if !truncates {
			e.Lexpr = cast(e.Lexpr, "float8")
			continue
		}
		for _, operand := range []**pgquery.Node{&e.Lexpr, &e.Rexpr} {
			whole := pgquery.MakeFuncCallNode([]*pgquery.Node{pgquery.MakeStrNode("trunc")}, []*pgquery.Node{*operand}, e.Location)
			*operand = cast(whole, "int8")
		}
		part.Node = cast(&pgquery.Node{Node: part.Node}, "float8").Node
	}
}

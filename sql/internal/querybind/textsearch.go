package querybind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/syntax"
)

// searchedDocuments returns the documents of an expression for full-text search, which consists of to_tsvector,
// setweight and ||. It returns nil for any other expression.
func searchedDocuments(n *pgquery.Node) []*pgquery.Node {
	if e := n.GetAExpr(); e != nil && slices.Equal(syntax.Strings(e.Name), []string{"||"}) {
		if left, right := searchedDocuments(e.Lexpr), searchedDocuments(e.Rexpr); left != nil && right != nil {
			return slices.Concat(left, right)
		}
	}
	if f := n.GetFuncCall(); len(f.GetArgs()) == 2 {
		switch strings.TrimPrefix(strings.Join(syntax.Strings(f.Funcname), "."), "pg_catalog.") {
		case "to_tsvector":
			return f.Args[1:]
		case "setweight":
			return searchedDocuments(f.Args[0])
		}
	}
	return nil
}

// IndexPart is IndexExpr for an expression of x. A keyless index may have one for full-text search, which nothing ever
// computes. Its documents are checked, and it binds to a NULL of no type.
func (b *ExprBinder) IndexPart(n *pgquery.Node, t *catalog.Table, x catalog.Index, predicate bool) (planner.Expr, error) {
	documents := searchedDocuments(n)
	if predicate || !x.Keyless() || documents == nil {
		return b.IndexExpr(n, t, predicate)
	}
	for _, document := range documents {
		if _, err := b.IndexExpr(document, t, false); err != nil {
			return nil, err
		}
	}
	return &planner.Literal{DataType: catalog.Null}, nil
}

package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
)

// prepareStoredQuery readies a checker for the query of a view or of a policy.
func prepareStoredQuery(b *binder, query *pgquery.SelectStmt) error {
	b.Scalar.FunctionKeywords = querybind.FunctionKeywords(b.Statement(), query)
	return syntax.GateNewerSyntax(b.Reporter, b.Statement())
}

package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// prepareStoredQuery readies a checker for the query of a view or of a policy.
func prepareStoredQuery(b *binder, query *pgquery.SelectStmt) error {
	b.Scalar.FunctionKeywords = functionKeywords(b.Statement(), query)
	return syntax.GateNewerSyntax(b.Reporter, b.Statement())
}

// functionKeywords returns the words that do not mean columns in such a query, if they are keywords. Those are the names
// that it also writes with quotes or a qualifier, since "user" = user would be true for every row. In a policy, they
// are also the words that can only be meant as the role.
func functionKeywords(stmt *parse.Statement, query *pgquery.SelectStmt) (words []string) {
	if stmt.Tree.GetCreatePolicyStmt() != nil || stmt.Tree.GetAlterPolicyStmt() != nil {
		words = []string{"current_user", "session_user", "system_user", "current_role"}
	}
	unquoted := stmt.KeywordNames()
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: query}}) {
		if len(ref.Fields) > 1 || unquoted[stmt.Offset(ref.Location)] == "" {
			words = append(words, strings.ToLower(ref.Fields[len(ref.Fields)-1].GetString_().GetSval()))
		}
	}
	return words
}

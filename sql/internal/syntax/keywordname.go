package syntax

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/sql/parse"
	"skein/sqlstate"
)

// ValueKeyword returns the word of a function without parentheses, such as user or current_date, in lower case. It
// returns "" for other nodes.
func ValueKeyword(n *pgquery.Node) string {
	if f := n.GetFuncCall(); f.GetFuncformat() == pgquery.CoercionForm_COERCE_SQL_SYNTAX && ColumnName(n) == "system_user" {
		return "system_user"
	}
	f := n.GetSqlvalueFunction()
	if f == nil || strings.HasSuffix(f.Op.String(), "_N") { // It has a precision.
		return ""
	}
	return strings.ToLower(strings.TrimPrefix(f.Op.String(), "SVFOP_"))
}

// ValueKeywords returns the nodes in n that have a ValueKeyword.
func ValueKeywords(n *pgquery.Node) (found []*pgquery.Node) {
	for _, part := range parse.FindAll[*pgquery.Node](n) {
		if ValueKeyword(part) != "" {
			found = append(found, part)
		}
	}
	return found
}

// AsName records that a keyword stands for a name, and returns the reference to that name.
func AsName(r *Reporter, keyword *pgquery.Node, name string) *pgquery.Node {
	if r.Notes.Names == nil {
		r.Notes.Names = map[int]string{}
	}
	r.Notes.Names[r.stmt.Offset(Location(keyword))] = name
	return pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(name)}, Location(keyword))
}

// WithNames returns a bound expression with column references in place of the keywords that stood for names.
func WithNames(r *Reporter, n *pgquery.Node) *pgquery.Node {
	if len(r.Notes.Names) == 0 {
		return n
	}
	n = proto.CloneOf(n)
	for _, keyword := range ValueKeywords(n) {
		if name := r.Notes.Names[r.stmt.Offset(Location(keyword))]; name != "" {
			keyword.Node = AsName(r, keyword, name).Node
		}
	}
	return n
}

// RefuseKeywordNames fails if the statement has a keyword where PostgreSQL's grammar needs a name.
func RefuseKeywordNames(r *Reporter) error {
	word, position := r.stmt.FirstKeywordName()
	if word == "" {
		return nil
	}
	return sqlstate.New(sqlstate.SyntaxError, "syntax error at or near %q", word).At(position).
		WithHint("The word is reserved. As a name it needs double quotes, or SET skein.dialect = duckdb.")
}

package parse

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// Keyword is a keyword of PostgreSQL's grammar.
type Keyword struct {
	Word string
	Kind pgquery.KeywordKind
	// BareLabel says that the word can name an output column without AS.
	BareLabel bool
}

// Keywords lists the keywords in alphabetical order. It parses three statements for each, because
// the build without cgo has no scanner to ask.
func Keywords() (list []Keyword) {
	parsed := func(text string) *pgquery.SelectStmt {
		if tree, _, _, err := parseTree(text); tree != nil && err == nil {
			return tree.Stmts[0].Stmt.GetSelectStmt()
		}
		return nil
	}
	for token := pgquery.Token_ABORT_P; token <= pgquery.Token_ZONE; token++ {
		k := Keyword{Word: strings.TrimSuffix(strings.ToLower(token.String()), "_p"), Kind: pgquery.KeywordKind_RESERVED_KEYWORD}
		switch column, function := parsed("SELECT FROM t AS "+k.Word) != nil, parsed("SELECT f("+k.Word+" => 1)") != nil; {
		case column && function:
			k.Kind = pgquery.KeywordKind_UNRESERVED_KEYWORD
		case column:
			k.Kind = pgquery.KeywordKind_COL_NAME_KEYWORD
		case function:
			k.Kind = pgquery.KeywordKind_TYPE_FUNC_NAME_KEYWORD
		}
		labelled := parsed("SELECT 1 " + k.Word)
		k.BareLabel = labelled != nil && labelled.TargetList[0].GetResTarget().Name == k.Word
		list = append(list, k)
	}
	slices.SortFunc(list, func(a, b Keyword) int { return strings.Compare(a.Word, b.Word) })
	return list
}

// IsKeyword reports whether a word is a keyword of any kind, in any case.
func IsKeyword(word string) bool {
	word = strings.ToUpper(word)
	token := pgquery.Token(max(pgquery.Token_value[word], pgquery.Token_value[word+"_P"]))
	return pgquery.Token_ABORT_P <= token && token <= pgquery.Token_ZONE && !strings.HasSuffix(word, "_P")
}

package parse

import (
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
	"skein/sqlstate"
)

// In FROM a ANTI JOIN b, PostgreSQL's grammar reads ANTI as an alias of a, and so did the releases
// before 0.5. In a client's statement, such a bare word is DuckDB's keyword unless the statement uses
// it as a name. Stored SQL keeps the earlier reading, so that a view means the same to every release.
// ForStorage and FromStorage translate between the two.

// withBareKeywords parses a client's text that may have such words.
func (s *scanner) withBareKeywords() ([]*Statement, error) {
	words := dialect.BareKeywords(s.text, s.placeholders)
	statements, err := s.parse(words)
	if len(words) == 0 {
		return statements, err
	}
	if err != nil { // Some word is a name in an expression.
		return s.parse(nil)
	}
	var keywords []dialect.BareKeyword
	for _, statement := range statements {
		used := statement.usedAliases()
		for _, w := range words {
			switch {
			case w.Offset < statement.Start || w.Offset >= statement.End:
			case w.AfterAsOf && !used["asof"]:
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "ASOF %s JOIN is not supported", strings.ToUpper(w.Word)).
					At(characters(s.text, w.Offset)).WithHint("Omit ASOF, and write the inequality in ON. For an alias, write AS asof.")
			case !used[w.Word]:
				keywords = append(keywords, w)
			}
		}
	}
	if len(keywords) < len(words) {
		return s.parse(keywords)
	}
	return statements, nil
}

// usedAliases returns the names with which column references and locking clauses begin. It omits a name that refers to
// a FROM entry which has that name regardless of the keyword.
func (s *Statement) usedAliases() map[string]bool {
	used := map[string]bool{}
	eachReference(s.Tree.ProtoReflect(), nil, nil, func(ref *pgquery.ColumnRef, visible []string) {
		name := ref.Fields[0].GetString_().GetSval()
		for _, entry := range slices.Backward(visible) {
			if entry == name {
				return
			}
			if entry == keywordEntry(name) {
				break
			}
		}
		used[name] = true
	})
	for _, lock := range FindAll[*pgquery.LockingClause](s.Tree) {
		for _, n := range lock.LockedRels {
			used[n.GetRangeVar().GetRelname()] = true
		}
	}
	return used
}

// keywordEntry stands, among the names of FROM entries, for the alias that a keyword would be. No name has a NUL.
func keywordEntry(word string) string { return "\x00" + word }

// appendKeywordEntries adds the keywordEntry of each SEMI and ANTI JOIN.
func appendKeywordEntries(names []string, from ...*pgquery.Node) []string {
	for _, n := range from {
		if j := n.GetJoinExpr(); j != nil {
			for word, kind := range semiJoins {
				if j.Jointype == kind {
					names = append(names, keywordEntry(strings.ToLower(word)))
				}
			}
			names = appendKeywordEntries(names, j.Larg, j.Rarg)
		}
	}
	return names
}

// keywordJoin is a join whose keyword is at an offset of the text.
type keywordJoin struct {
	*pgquery.JoinExpr
	offset int
}

// ForStorage rewrites a query so that Stored parses the result as Parse parses the original.
func ForStorage(query string) string {
	statement, joins, others := ambiguities(query)
	var edits []dialect.Edit
	for _, w := range others {
		edits = append(edits, w.Edit)
	}
	for i, j := range joins {
		// Fill the position of the alias, so that the keyword cannot be read as one.
		text := fmt.Sprintf("CROSS JOIN (SELECT) AS unnamed_%d", i+1)
		switch last := j.Larg; {
		case last.GetRangeSubselect() != nil:
			text = fmt.Sprintf("AS unnamed_%d", i+1)
		case last.GetRangeVar() != nil && (last.GetRangeVar().Schemaname == "" || countEntries(statement, last.GetRangeVar().Relname) == 1) && !hasLongReference(statement):
			text = "AS " + sqllex.QuoteIfNeeded(last.GetRangeVar().Relname)
		}
		edits = append(edits, dialect.Edit{From: j.offset, To: j.offset, Text: text})
	}
	return dialect.Rewritten{SQL: query}.Apply(edits).SQL
}

// FromStorage rewrites a query so that Parse parses the result as Stored parses the original.
func FromStorage(query string) string {
	_, joins, others := ambiguities(query)
	var edits []dialect.Edit
	for _, w := range others {
		edits = append(edits, dialect.Edit{From: w.Offset, To: w.Offset, Text: "AS"})
	}
	for _, j := range joins {
		edits = append(edits, dialect.Edit{From: j.offset, To: j.offset, Text: "AS"})
	}
	return dialect.Rewritten{SQL: query}.Apply(edits).SQL
}

// ambiguities returns the keywords of a query that are aliases in stored SQL. It returns none for invalid SQL.
func ambiguities(query string) (statement *Statement, joins []keywordJoin, others []dialect.BareKeyword) {
	if s, err := scan(query, true); err != nil || !s.asOf && !s.bareWords {
		return nil, nil, nil
	}
	statements, err := Parse(query)
	if err != nil || len(statements) != 1 {
		return nil, nil, nil
	}
	statement = statements[0]
	var settled []keywordJoin
	if stored, err := Stored(query); err == nil {
		settled = stored[0].joins
	}
	for _, j := range statement.joins {
		if !slices.ContainsFunc(settled, func(k keywordJoin) bool { return k.offset == j.offset }) && !namesLeftTable(statement, j.JoinExpr) {
			joins = append(joins, j)
		}
	}
	return statement, joins, slices.DeleteFunc(slices.Clone(statement.keywords), func(w dialect.BareKeyword) bool { return w.Word != "qualify" })
}

// namesLeftTable reports whether the condition of a SEMI or ANTI JOIN would be invalid if the keyword
// were an alias. The binder then reads the keyword in stored SQL too.
func namesLeftTable(s *Statement, j *pgquery.JoinExpr) bool {
	name := j.Larg.GetRangeVar().GetRelname()
	if at, _ := AsOfWord(j); at != 0 || j.Quals == nil || j.Rarg.GetRangeVar() == nil || name == "" || countEntries(s, name) != 1 {
		return false
	}
	return slices.ContainsFunc(FindOwn[*pgquery.ColumnRef](j.Quals), func(ref *pgquery.ColumnRef) bool {
		return len(ref.Fields) == 2 && ref.Fields[0].GetString_().GetSval() == name
	})
}

// countEntries counts the entries of FROM in a statement that have a name.
func countEntries(s *Statement, name string) (n int) {
	for _, r := range FindAll[*pgquery.RangeVar](s.Tree) {
		if r.Alias == nil && r.Relname == name {
			n++
		}
	}
	for _, alias := range FindAll[*pgquery.Alias](s.Tree) {
		if alias.Aliasname == name {
			n++
		}
	}
	return n
}

// hasLongReference reports whether a column reference may begin with a schema, which an alias would hide.
func hasLongReference(s *Statement) bool {
	return slices.ContainsFunc(FindAll[*pgquery.ColumnRef](s.Tree), func(ref *pgquery.ColumnRef) bool { return len(ref.Fields) > 2 })
}

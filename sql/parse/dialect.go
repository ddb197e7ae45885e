package parse

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
)

// FileFormat returns the format that a table function reads, or "" if the function reads
// no files.
func FileFormat(function string) string { return dialect.FileFormat(function) }

// addDialect adds the edits of the dialect's clauses and reports whether there are any.
func (s *scanner) addDialect() bool {
	more := dialect.Clauses(s.text)
	s.edits = append(s.edits, more...)
	return len(more) > 0
}

// asWritten makes a syntax error name the client's token where the grammar saw an edit. It also
// returns the hint of that edit.
func (s *scanner) asWritten(message string, at int) (written, hint string) {
	const near = "syntax error at or near "
	i := slices.IndexFunc(s.edits, func(e dialect.Edit) bool { return e.From == at })
	if !strings.HasPrefix(message, near) || i < 0 {
		return message, ""
	}
	lexer := sqllex.New(s.text[at:])
	if t := lexer.Next(); t.Kind != sqllex.EOF {
		return near + `"` + t.Text + `"`, s.edits[i].Hint
	}
	return "syntax error at end of input", ""
}

// WordAt returns, in lower case, the token that the client wrote at a location of the tree.
func (s *Statement) WordAt(location int32) string {
	lexer := sqllex.New(s.Text[s.Offset(location):])
	return lower(lexer.Next())
}

func lower(t sqllex.Token) string { return strings.ToLower(t.Text) }

// Undrop returns the names in UNDROP TABLE table [AS as]. Both are nil for another statement.
func (s *Statement) Undrop() (table, as *pgquery.RangeVar) {
	if s.Verb != Undrop {
		return nil, nil
	}
	if alter := s.Tree.GetAlterTableStmt(); alter != nil {
		return alter.Relation, alter.Cmds[0].GetAlterTableCmd().GetDef().GetRangeVar()
	}
	return s.Tree.GetReindexStmt().GetRelation(), nil
}

// AsOf takes apart a FROM entry with AS OF SYSTEM TIME. It returns the time, and the TABLESAMPLE
// clause that follows it, if any. The time is nil if the entry is a plain TABLESAMPLE.
func (s *Statement) AsOf(entry *pgquery.RangeTableSample) (time *pgquery.Node, sample *pgquery.RangeTableSample) {
	if len(entry.GetMethod()) != 1 || entry.Method[0].GetString_().GetSval() != dialect.AsOfMethod || s.WordAt(entry.Location) != "as" {
		return nil, entry
	}
	if len(entry.Args) > 1 || entry.Repeatable != nil {
		call := entry.Args[len(entry.Args)-1].GetFuncCall()
		sample = &pgquery.RangeTableSample{Relation: entry.Relation, Method: call.GetFuncname(), Args: call.GetArgs(),
			Repeatable: entry.Repeatable, Location: max(call.GetLocation(), entry.Location)}
	}
	return entry.Args[0], sample
}

package parse

import (
	"sort"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/errtext"
	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
)

// FileFormat returns the format that a table function reads, or "" if the function reads
// no files.
func FileFormat(function string) string { return dialect.FileFormat(function) }

// AsOfArgument names the argument that stands for AS OF SYSTEM TIME after a call that reads a lake table.
const AsOfArgument = dialect.AsOfMethod

// withDialect rewrites the clauses of the statements that the grammar refuses.
func (s *scanner) withDialect(plain dialect.Rewritten) dialect.Rewritten {
	accepted := map[int]bool{} // by the offset of the statement
	return dialect.Clauses(plain, func(at int) bool {
		start := s.opening(at).offset
		if _, known := accepted[start]; !known && len(s.openings) > 1 {
			from := sort.Search(len(plain.SQL), func(i int) bool { return plain.Original(i) >= start })
			to := sort.Search(len(plain.SQL), func(i int) bool { return s.opening(plain.Original(i)).offset > start })
			_, message, _, _ := guardedParse(plain.SQL[from:to])
			accepted[start] = message == ""
		}
		return accepted[start]
	})
}

// asWritten makes a syntax error quote the client's token where the grammar saw an edit. It also returns the hint of
// that edit.
func (s *scanner) asWritten(message string, at int, edit *dialect.Edit) (written, hint string) {
	if !errtext.IsNearToken(message) || edit == nil {
		return message, ""
	}
	lexer := sqllex.New(s.text[at:])
	if t := lexer.Next(); t.Kind != sqllex.EOF {
		return `syntax error at or near "` + t.Text + `"`, edit.Hint
	}
	return "syntax error at end of input", ""
}

// Added reports whether the token at a location of the tree comes from a rewrite.
func (s *Statement) Added(location int32) bool {
	if location >= inRun {
		return location >= addedInRun
	}
	at, edit := s.rewritten.Trace(int(location))
	return edit != nil && !s.quotesKeyword(at, edit)
}

// NeedsNewerParser reports whether the statement has syntax that release 0.5 cannot parse, such as [1, 2].len().
func (s *Statement) NeedsNewerParser() bool { return s.rewritten.HasNewer(s.Start, s.End) }

// NeedsNewestParser is NeedsNewerParser for release 0.6.
func (s *Statement) NeedsNewestParser() bool { return s.rewritten.HasNewest(s.Start, s.End) }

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

// HasNewSyntax returns false.
//
// Deprecated: It marked syntax that release 0.3 lacks, and no node of that release can join a cluster of this release.
func (s *Statement) HasNewSyntax() bool { return false }

// restoreOperators gives // and ** their own names. The grammar has seen operators of the same precedence.
func (s *Statement) restoreOperators() {
	for _, e := range FindAll[*pgquery.A_Expr](s.Tree) {
		name, written := e.Name[0].GetString_(), s.Text[s.Offset(e.Location):]
		if s.Added(e.Location) && (name.Sval == "/" && strings.HasPrefix(written, "//") || name.Sval == "^" && strings.HasPrefix(written, "**")) {
			name.Sval = written[:2]
		}
	}
}

// semiJoins has the kind of join that each marker of the dialect stands for.
var semiJoins = map[string]pgquery.JoinType{"SEMI": pgquery.JoinType_JOIN_SEMI, "ANTI": pgquery.JoinType_JOIN_ANTI}

// resolveSemiJoins removes those markers, and sets the kind of the join that follows each.
func (s *Statement) resolveSemiJoins() {
	for _, j := range FindAll[*pgquery.JoinExpr](s.Tree) {
		cross := j.Larg.GetJoinExpr()
		marker := cross.GetRarg().GetRangeVar()
		if kind, ok := semiJoins[marker.GetRelname()]; ok && s.Added(marker.Location) {
			j.Larg, j.Jointype = cross.Larg, kind
			s.joins = append(s.joins, keywordJoin{j, s.Offset(marker.Location)})
		}
	}
}

// restoreGlobs gives GLOB its own operators. The grammar has seen LIKE, which has the same precedence.
func (s *Statement) restoreGlobs() {
	for _, e := range FindAll[*pgquery.A_Expr](s.Tree) {
		if _, edit := s.rewritten.Trace(int(e.Location)); e.Kind == pgquery.A_Expr_Kind_AEXPR_LIKE && edit != nil && edit.Newer {
			e.Kind = pgquery.A_Expr_Kind_AEXPR_OP
			e.Name[0].GetString_().Sval += "~" // ~~ and !~~ become ~~~ and !~~~.
		}
	}
}

// resolvePositionalJoins removes the markers of POSITIONAL, and makes each such join a full one without a condition.
func (s *Statement) resolvePositionalJoins() {
	for _, j := range FindAll[*pgquery.JoinExpr](s.Tree) {
		cross := j.Larg.GetJoinExpr()
		if marker := cross.GetRarg().GetRangeVar(); marker.GetRelname() == dialect.PositionalMarker && s.Added(marker.Location) {
			j.Larg, j.Jointype = cross.Larg, pgquery.JoinType_JOIN_FULL
		}
	}
}

// IsPositional reports whether a join is a POSITIONAL JOIN. The grammar itself accepts no full join without a condition.
func IsPositional(j *pgquery.JoinExpr) bool {
	return j.Jointype == pgquery.JoinType_JOIN_FULL && j.Quals == nil && len(j.UsingClause) == 0 && !j.IsNatural
}

// MayCallColumns reports false if the statement has no call of COLUMNS, which saves a search of its tree.
func (s *Statement) MayCallColumns() bool { return s.columns }

// Sample returns the size of the USING SAMPLE that an entry of FROM stands for, or nil.
func (s *Statement) Sample(entry *pgquery.Node) (size *pgquery.Node, percent bool) {
	alias, list := entry.GetRangeSubselect().GetAlias().GetAliasname(), entry.GetRangeSubselect().GetSubquery().GetSelectStmt().GetTargetList()
	if alias != dialect.SampleRows && alias != dialect.SamplePercent || len(list) == 0 || !s.Added(list[0].GetResTarget().Location) {
		return nil, false
	}
	return list[0].GetResTarget().Val, alias == dialect.SamplePercent
}

// SampleSeed returns the seed of an entry for which Sample returns a size, or nil.
func SampleSeed(entry *pgquery.Node) *pgquery.Node {
	list := entry.GetRangeSubselect().GetSubquery().GetSelectStmt().GetTargetList()
	if len(list) < 2 {
		return nil
	}
	return list[1].GetResTarget().Val
}

// WithoutSemiAlias reads the alias in t SEMI JOIN u or t ANTI JOIN u as that keyword. It returns the kind
// of the join and the name of t, or "" if the left input does not end in a table with such an alias.
func WithoutSemiAlias(j *pgquery.JoinExpr) (pgquery.JoinType, string) {
	alias, name := lastEntry(j.Larg)
	if alias == nil || len((*alias).GetColnames()) > 0 || j.Jointype != pgquery.JoinType_JOIN_INNER {
		return 0, ""
	}
	if kind, ok := semiJoins[strings.ToUpper((*alias).GetAliasname())]; ok {
		return kind, name
	}
	return 0, ""
}

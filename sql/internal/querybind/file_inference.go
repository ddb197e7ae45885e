package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/sql/parse"
)

// FileInference says how a statement in DuckDB's dialect infers the types of text files.
type FileInference struct {
	// Times, unless nil, makes columns with times of day a TIME. All binders of the statement share it.
	Times *FileTimes
	// PreviewRows is the result of the function PreviewRows.
	PreviewRows int

	filenames bool // see WithFilenames
}

// FileTimes records the columns of the type TIME in the text files of a statement.
type FileTimes struct {
	Found bool
	// Irregular says that no single format gives back the texts of some column.
	Irregular bool
}

// WithInference returns a copy of a session with a FileInference.
func WithInference(s Session, inference FileInference) Session {
	inference.filenames = s.inference.filenames
	s.inference = inference
	return s
}

// noteTimes adds the columns of some files to Times.
func (i FileInference) noteTimes(o OpenedFiles) {
	if !o.request.Times || o.set.RowGroups {
		return
	}
	for _, f := range o.schema.Fields() {
		i.Times.Found = i.Times.Found || f.Type.ID() == arrow.TIME64
		i.Times.Irregular = i.Times.Irregular || f.Metadata.FindKey("irregular_times") >= 0
	}
}

// maxPreviewRows bounds the rows of a query that counts as a look at a file.
const maxPreviewRows = 10_000

// PreviewRows returns how many rows a statement reads, if it only returns columns of the first rows of a file. Otherwise it
// returns 0. Nothing is computed from such rows or stored, so their types need not fit the rest of the file.
// LIMIT 0 does not count, because programs use it to ask for the types. Neither does the query of a PostgreSQL client,
// whose driver may prepare it and keep its types.
func PreviewRows(stmt *parse.Statement, s Session) int {
	if stmt.Describes != parse.Nothing || stmt.Verb != "" || s.Semantics().Has(semantics.PostgresResults) {
		return 0
	}
	rows, _ := leadingRows(stmt.Tree.GetSelectStmt())
	return rows
}

// leadingRows reports whether a query passes on the rows of a file unchanged and in their order. It returns the rows that
// the innermost LIMIT needs, or 0 if there is none.
func leadingRows(s *pgquery.SelectStmt) (rows int, unchanged bool) {
	if s == nil || !onlyListsColumns(s) {
		return 0, false
	}
	limit, offset := s.LimitCount.GetAConst().GetIval(), s.LimitOffset.GetAConst().GetIval()
	if s.LimitCount != nil && limit == nil || s.LimitOffset != nil && offset == nil {
		return 0, false
	}
	if from := s.FromClause[0]; fileCall(from.GetRangeFunction()) == nil {
		if rows, unchanged = leadingRows(from.GetRangeSubselect().GetSubquery().GetSelectStmt()); rows > 0 || !unchanged {
			return rows, unchanged
		}
	}
	if limit == nil && offset == nil {
		return 0, true
	}
	if rows = int(limit.GetIval()) + int(offset.GetIval()); limit.GetIval() <= 0 || offset.GetIval() < 0 || rows > maxPreviewRows {
		return 0, false
	}
	return rows, true
}

// onlyListsColumns reports whether a query has nothing but plain columns, one FROM entry, LIMIT and OFFSET.
func onlyListsColumns(s *pgquery.SelectStmt) bool {
	selects := s.WhereClause != nil || s.HavingClause != nil || len(s.DistinctClause) > 0 || len(s.GroupClause) > 0
	orders := len(s.SortClause) > 0 || len(s.WindowClause) > 0
	hasOtherClauses := s.IntoClause != nil || s.WithClause != nil || len(s.LockingClause) > 0
	computes := slices.ContainsFunc(s.TargetList, func(n *pgquery.Node) bool { return n.GetResTarget().GetVal().GetColumnRef() == nil })
	return len(s.FromClause) == 1 && !selects && !orders && !hasOtherClauses && !computes
}

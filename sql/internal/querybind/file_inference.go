package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/sqltype"
	"skein/sql/parse"
)

// FileInference says how a statement in DuckDB's dialect infers the types of text files.
type FileInference struct {
	// Times, unless nil, makes columns with times of day a TIME. All binders of the statement share it.
	Times *FileTimes
	// Nested may be nil. All binders of one attempt share it.
	Nested *NestedValues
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

// NestedValues records the columns of a statement's files that release 0.6 gives other types, or reads without their maps.
type NestedValues struct {
	// WithoutTimes leaves the dates and times inside JSON values text. WithoutLists asks for all types of release 0.6.
	WithoutTimes, WithoutLists bool
	// Found says that there is such a column, and FoundTimes that it has dates or times.
	Found, FoundTimes bool
}

// WithNested returns a copy of a session with another FileInference.Nested.
func WithNested(s Session, nested *NestedValues) Session {
	s.inference.Nested = nested
	return s
}

// NestedOf returns the FileInference.Nested of a session.
func NestedOf(s Session) *NestedValues { return s.inference.Nested }

// request asks for the types that n allows. n may be nil.
func (n *NestedValues) request(r *bindenv.FileRequest) {
	r.NestedLists = n == nil || !n.WithoutLists
	r.NestedTimes = r.NestedLists && r.Times && (n == nil || !n.WithoutTimes)
}

// note adds a column with its catalog.Column.ArrowType.
func (n *NestedValues) note(f arrow.Field, arrowType string) {
	if n == nil || !coltype.IsNested(f.Type) {
		return
	}
	shape := arrowtype.ShapeOf(arrowType)
	n.Found = n.Found || !shape.IsZero()
	n.FoundTimes = n.FoundTimes || shape.Has(arrowtype.Shape.HasFormat)
}

// declaredMaps returns the catalog.Column.ArrowType of a column to which an option gives a type with a map, or "".
func declaredMaps(r bindenv.FileRequest, f arrow.Field) string {
	for _, option := range r.Options {
		for i, name := range option.Keys {
			if !strings.EqualFold(name, f.Name) {
				continue
			}
			if maps := sqltype.ParseMaps(option.Values[i]); !maps.IsZero() {
				return maps.Remembered()
			}
		}
	}
	return ""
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

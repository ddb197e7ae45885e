package syntax

import (
	"fmt"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Reporter creates errors that point into the text of one statement. It also records the
// location of each bound expression. A location is a byte offset from the syntax tree,
// or -1 if unknown.
type Reporter struct {
	// FindType returns the user-defined type that a name in the statement means, or nil.
	// The function itself is nil where no such types are known.
	FindType func(name []string, location int32) (arrow.DataType, error)
	// Inspect, unless nil, gets each expression that is given a location.
	Inspect func(e planner.Expr, location int32)
	// Open, unless nil, reports whether a gate of the cluster is open.
	Open func(compat.Gate) bool
	// OnNewForm, unless nil, is called by NoteNewForm.
	OnNewForm func()

	// Semantics has the behaviors of the text and of the client. See also Follows.
	Semantics semantics.Set
	// InIndex says that an expression of an index is being bound, which must not depend on the time zone.
	InIndex bool
	// Notes describe the text that has been bound so far. Entered has the notes of the statement of the last Enter,
	// after that statement has been left.
	Notes, Entered Notes

	stmt  *parse.Statement
	loc   map[planner.Expr]int32
	spare map[planner.Expr]int32 // empty, for LocateApart; it may be nil
	// constants has the types of strings by their offsets, or is nil.
	constants map[int]arrow.DataType
}

// NewReporter returns a Reporter for stmt.
func NewReporter(stmt *parse.Statement) *Reporter {
	return &Reporter{
		stmt: stmt, loc: make(map[planner.Expr]int32), Semantics: semantics.Marked(stmt.Text),
		Notes: Notes{Needed: semantics.Skein.With(semantics.PreserveNames, stmt.Respelled()), Names: stmt.KeywordNames()},
	}
}

// Statement returns the statement that locations refer to.
func (r *Reporter) Statement() *parse.Statement { return r.stmt }

// Enter makes locations refer to another statement until leave is called. The statement has the behaviors and the version
// that its comment names, and the present numeric rules.
func (r *Reporter) Enter(stmt *parse.Statement) (leave func()) {
	outer := *r
	*r = *NewReporter(stmt)
	r.Semantics = outer.Semantics.WithPart(semantics.Text, r.Semantics).WithNumerics(outer.Semantics.Numerics()) &^ semantics.KeywordColumns
	r.Semantics = r.Semantics.WithVersion(semantics.VersionOf(stmt.Text))
	r.FindType, r.Inspect, r.OnNewForm, r.Open = outer.FindType, outer.Inspect, outer.OnNewForm, outer.Open
	return func() {
		outer.Entered = r.Notes
		*r = outer
	}
}

// ErrorAt returns an error at a location.
func (r *Reporter) ErrorAt(code sqlstate.Code, location int32, format string, args ...any) *sqlstate.Error {
	return sqlstate.New(code, format, args...).At(r.stmt.Position(location))
}

// Unsupported returns the FeatureNotSupported error for the construct that format names.
func (r *Reporter) Unsupported(location int32, format string, args ...any) *sqlstate.Error {
	construct := fmt.Sprintf(format, args...)
	err := r.ErrorAt(sqlstate.FeatureNotSupported, location, "%s is not supported", construct)
	if hint := alternativeTo(construct); hint != "" {
		return err.WithHint("%s", hint)
	}
	return err
}

// At records the location of e, unless it has one, and returns e.
func (r *Reporter) At(e planner.Expr, location int32) planner.Expr {
	if _, known := r.loc[e]; !known {
		r.loc[e] = location
		if r.Inspect != nil {
			r.Inspect(e, location)
		}
	}
	return e
}

// LocateApart sets the recorded locations aside, except for those of known. restore brings them back, and drops the
// locations that have been recorded meanwhile.
func (r *Reporter) LocateApart(known ...planner.Expr) (restore func()) {
	outer, own := r.loc, r.spare
	r.spare = nil
	if own == nil {
		own = map[planner.Expr]int32{}
	}
	for _, e := range known {
		own[e] = r.LocationOf(e)
	}
	r.loc = own
	return func() {
		clear(own)
		r.loc, r.spare = outer, own
	}
}

// LocationOf returns the recorded location of e, or -1.
func (r *Reporter) LocationOf(e planner.Expr) int32 {
	if location, ok := r.loc[e]; ok {
		return location
	}
	return -1
}

// WithLocation adds a location to a *sqlstate.Error that has none. It returns other
// errors unchanged.
func (r *Reporter) WithLocation(err error, location int32) error {
	if e, ok := err.(*sqlstate.Error); ok && e.Position == 0 {
		return e.At(r.stmt.Position(location))
	}
	return err
}

// Suggest returns the candidate closest to a misspelt name, or "" if none is close.
func Suggest(name string, candidates []string) string {
	best, distance := "", min(max(len(name)/3, 1)+1, len(name))
	for _, c := range candidates {
		if d := levenshtein.ComputeDistance(strings.ToLower(name), strings.ToLower(c)); d < distance {
			best, distance = c, d
		}
	}
	return best
}

// ReplacesTable reports whether the statement is a CREATE OR REPLACE TABLE.
func (r *Reporter) ReplacesTable() bool { return r.stmt.ReplacesTable }

// NoteNewForm records that a call was bound as one of DuckDB's forms, such as max(x, n).
// A user's function that fits the same arguments takes precedence over such a form.
func (r *Reporter) NoteNewForm() {
	if r.OnNewForm != nil {
		r.OnNewForm()
	}
}

// RequireGate refuses a feature while its gate is closed. Otherwise it makes a definition record the gate's version.
func RequireGate(r *Reporter, gate compat.Gate, location int32, feature string) error {
	if r.IsOpen(gate) {
		r.noteVersion(gate)
		return nil
	}
	return r.ErrorAt(sqlstate.ObjectNotInState, location, "%s is not available while the cluster's upgrade is not finalized", feature).
		WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
}

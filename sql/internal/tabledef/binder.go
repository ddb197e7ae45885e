package tabledef

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// SequenceFinder returns the sequence with a dotted name, or an error if there is none.
type SequenceFinder func(name []string) (*catalog.Sequence, error)

// Binder binds the definitions in one statement.
type Binder struct {
	*syntax.Reporter
	lookup   *querybind.Binder // finds the relations that a definition names
	session  querybind.Session
	scalar   *querybind.ExprBinder
	types    *typecheck.Checker
	sequence SequenceFinder
}

// New returns a Binder for the statement that b binds.
func New(b *querybind.Binder, sequence SequenceFinder) *Binder {
	return &Binder{Reporter: b.Reporter, lookup: b, session: b.Session, scalar: b.Scalar, types: b.Types, sequence: sequence}
}

// Ordinal resolves the name of a column of t. An unquoted name may differ from it in case.
func (b *Binder) Ordinal(t *catalog.Table, name string, location int32) (int, error) {
	return (&creation{Binder: b, table: t}).ordinal(name, location)
}

// Default checks the default of a function's parameter, and returns its stored form.
func (b *Binder) Default(n *pgquery.Node, param *catalog.Column) (string, error) {
	d, err := b.defaultSQL(n, param)
	if d.calls != nil && d.calls.Named == nil {
		return "", b.Unsupported(syntax.Location(n), "current_setting in the default of a parameter").WithHint("Read the setting in the body.")
	}
	if d.calls != nil {
		return "", b.Unsupported(syntax.Location(n), "user-defined %s in the default of a parameter", d.calls.Named[0]).WithHint("Write its expression in place of the call.")
	}
	return d.text, err
}

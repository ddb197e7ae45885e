package bind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/sql/internal/querybind"
)

// withFileTimes calls bind with a new binder, whose session has times. DuckDB's dialect reads the times of day in a text file
// as TIME, whereas release 0.5 read them as text. typecheck.FileTimes restores that text where an expression needs it.
// If that does not suffice, the statement is bound again with the files' own text, and gets a notice.
func (b *binder) withFileTimes(times *querybind.FileTimes, params []arrow.DataType, bind func(*binder) (*Bound, error)) (*Bound, error) {
	stmt, session, tables := b.Statement(), b.Session, b.Env.Catalog
	bound, err := bind(b)
	changesText := times.Irregular && b.Types.FileTimes.Printed
	if !times.Found || err == nil && !changesText {
		return bound, err
	}
	second := newBinder(b.Ctx, stmt, querybind.WithInference(session, querybind.FileInference{Nested: new(querybind.NestedValues)}), tables, params)
	asText, secondErr := bind(second)
	if secondErr != nil {
		return bound, err
	}
	querybind.Notice(second.Resolver, "the times of day in the file stay text, because the statement uses them as text; "+
		"cast them to TIME where it compares or sorts them")
	return asText, nil
}

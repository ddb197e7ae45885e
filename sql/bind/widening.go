package bind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
)

// bindWidening is bindStatement for a binder whose session has w. A statement that was written for release 0.6 may be
// invalid with wider types, like one that adds a shared column to a date. It is bound again without them, and gets a notice.
func bindWidening(b *binder, w *typecheck.Widening, params []arrow.DataType) (*Bound, error) {
	stmt, session, tables := b.Statement(), b.Session, b.Env.Catalog
	bound, err := b.bindStatement(stmt, params)
	if err == nil || !w.Used {
		return bound, err
	}
	second := newBinder(b.Ctx, stmt, querybind.WithWidening(session, &typecheck.Widening{Off: true}), tables, params)
	narrow, secondErr := second.bindStatement(stmt, params)
	if secondErr != nil {
		return nil, err
	}
	querybind.Notice(second.Resolver, "the statement is valid only with the types of release 0.6, so a column of USING has the type of one side, "+
		"and the year of an infinite date is NULL; to get PostgreSQL's types, correct this: "+err.Error())
	return narrow, nil
}

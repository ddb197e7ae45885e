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

// withoutWidening returns the statement with the types of release 0.6, if only those give the used columns their types.
// Otherwise it returns nil.
func (r *replacement) withoutWidening(b *binder, params []arrow.DataType) *Bound {
	if w := b.Types.Widening; w == nil || !w.Used || r.fits(KeepNumerics(r.old, r.create.Table, r.used)) {
		return nil
	}
	session := querybind.WithWidening(b.Session, &typecheck.Widening{Off: true})
	bound, err := newBinder(b.Ctx, b.Statement(), session, b.Env.Catalog, params).bindStatement(b.Statement(), params)
	if err != nil {
		return nil
	}
	if create, _ := newTableOf(bound.Statement); !r.fits(create.Table) {
		return nil
	}
	querybind.Notice(b.Resolver, "a column of USING or a year has the type of release 0.6, because other objects need the types of the table's columns; drop them to change that")
	return bound
}

package statement

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sqlstate"
)

// EXECUTE has no handler, because it binds to the statement that it names.
func init() {
	register(handler[*bind.Prepare]{kind: setKind, exec: prepare})
	register(handler[*bind.Deallocate]{kind: setKind, exec: deallocate})
	register(handler[*bind.Discard]{kind: setKind, exec: discardState})
}

func prepare(ctx context.Context, _ *txn.Transaction, e *Executor, b *bind.Prepare) error {
	s, err := e.sessions.Require(ctx, "PREPARE")
	if err != nil {
		return err
	}
	return s.Prepare(b)
}

func deallocate(ctx context.Context, _ *txn.Transaction, e *Executor, b *bind.Deallocate) error {
	s, err := e.sessions.Session(ctx)
	if err != nil {
		return err
	}
	return s.Deallocate(b.Name)
}

func discardState(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.Discard) error {
	if b.All && tx != nil {
		return sqlstate.New(sqlstate.ActiveTransaction, "DISCARD ALL cannot run inside a transaction").
			WithHint("Commit or roll back first, or turn autocommit on.")
	}
	s, err := e.sessions.Session(ctx)
	if s == nil {
		return err
	}
	if b.Temporary {
		if err := discardTemporary(ctx, tx, e, s); err != nil {
			return err
		}
	}
	if b.Sequences {
		s.WithDrawn(func(d *session.Drawn) { clear(d.Values); d.Last = 0 })
	}
	if !b.All {
		return nil
	}
	s.CloseCursors()
	own, err := e.backends.Of(ctx, s)
	if err == nil {
		err = own.Locks.UnlockAll(ctx)
	}
	if err != nil {
		return err
	}
	_, err = e.sessions.Change(ctx, tx, s, sessionctx.Change{Name: "role"})
	return cmp.Or(err, s.Deallocate(""), e.sessions.ResetAll(ctx, tx, s))
}

// discardTemporary drops the temporary objects of a session. In a transaction it drops them as DROP does. That case
// arises when a connection pool sends several statements in one request.
func discardTemporary(ctx context.Context, tx *txn.Transaction, e *Executor, s *session.Session) error {
	owner := e.sessions.TemporaryOwner(ctx)
	if tx == nil || owner == nil {
		return e.sessions.DropTemporary(ctx, s)
	}
	meta, request := e.txns.Catalog(tx), metastore.DropRelations{Cascade: true}
	own := func(mark *catalog.Temporary) bool { return mark != nil && *mark == *owner }
	for _, t := range slices.Concat(metastore.TablesIn(meta, owner.TempSchema()), metastore.ViewsIn(meta, owner.TempSchema())) {
		if own(t.Temporary) {
			request.IDs = append(request.IDs, t.ID)
		}
	}
	for _, o := range meta.Objects {
		if own(o.Temporary) {
			request.Objects = append(request.Objects, o.ID)
		}
	}
	drops := len(request.IDs)+len(request.Objects) > 0
	var sequences metastore.DropSequences
	for _, q := range metastore.SequencesIn(meta, owner.TempSchema()) {
		if own(q.Temporary) && q.OwnerTable == 0 {
			sequences.IDs = append(sequences.IDs, q.ID)
		}
	}
	if !drops && sequences.IDs == nil {
		return nil
	}
	return tx.Write(ctx, e.state, func(ctx context.Context) (err error) {
		if drops {
			err = tx.Catalog.Define(ctx, metastore.CatalogChange{Drop: &request})
		}
		if err == nil && sequences.IDs != nil {
			err = e.ddl.CheckAllKinds(tx)
		}
		if err != nil || sequences.IDs == nil {
			return err
		}
		return tx.Catalog.Define(ctx, metastore.CatalogChange{DropSequences: &sequences})
	})
}

package define

import (
	"context"
	"slices"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// DefineSequence runs CREATE or ALTER SEQUENCE.
func (e *Executor) DefineSequence(ctx context.Context, env txn.Env, b *bind.DefineSequence) error {
	if b.Sequence == nil {
		return nil
	}
	q := *b.Sequence
	place := catalog.Table{Schema: q.Schema, Temporary: q.Temporary}
	owner, err := e.sessions.AssignOwner(ctx, &place, b.Temporary)
	if err != nil {
		return err
	}
	q.Schema, q.Temporary = place.Schema, place.Temporary
	request := metastore.DefineSequence{Sequence: q, Restart: b.Restart}
	if err := e.sessions.Check(ctx, env, func(a metastore.Access) error {
		request.Owner = a.Name
		return mayDefineSequence(a, e.txns.Catalog(env.Tx), &q)
	}); err != nil {
		return err
	}
	var x txn.Exclusion
	if old := e.txns.Catalog(env.Tx).SequenceByID(q.ID); old != nil && (old.QualifiedName() != q.QualifiedName() || old.SequenceOptions != q.SequenceOptions) {
		x.Related = tablesDrawingFrom(e.txns.Catalog(env.Tx), q.ID)
	}
	err = e.untilLocked(ctx, env, func() (bool, error) {
		return false, e.ddl.Exclusively(ctx, env, x, func() error { return e.ddl.DefineSequence(ctx, env.Tx, request) })
	})
	if err != nil && (!b.IfNotExists || sqlstate.CodeOf(err) != sqlstate.DuplicateTable) {
		return err
	}
	return e.sessions.CheckOwner(owner)
}

// mayDefineSequence checks that the role owns the sequence and its owning table, and may create it under a new name.
func mayDefineSequence(a metastore.Access, meta *metastore.MetaSnapshot, q *catalog.Sequence) error {
	if t, ok := meta.Table(q.OwnerTable); ok {
		if err := a.OwnTable(t); err != nil {
			return err
		}
	}
	if old := meta.SequenceByID(q.ID); old != nil {
		if err := a.Own("sequence "+old.QualifiedName(), old.ACL); err != nil || old.Schema == q.Schema && old.Name == q.Name {
			return err
		}
	}
	if q.Temporary != nil {
		return a.Database(privilege.Temporary)
	}
	return a.Schema(q.Schema, privilege.Create)
}

// DropSequences runs DROP SEQUENCE.
func (e *Executor) DropSequences(ctx context.Context, env txn.Env, b *bind.DropSequence) error {
	for _, id := range b.IDs {
		if q := e.txns.Catalog(env.Tx).SequenceByID(id); q != nil {
			if err := e.sessions.Check(ctx, env, func(a metastore.Access) error { return mayDrop(a, "sequence "+q.QualifiedName(), q.Schema, q.ACL) }); err != nil {
				return err
			}
		}
	}
	var x txn.Exclusion
	if b.Cascade {
		x.Related = tablesDrawingFrom(e.txns.Catalog(env.Tx), b.IDs...)
	}
	return e.untilLocked(ctx, env, func() (bool, error) {
		return false, e.ddl.Exclusively(ctx, env, x, func() error {
			return e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{DropSequences: &metastore.DropSequences{IDs: b.IDs, Cascade: b.Cascade}})
		})
	})
}

// tablesDrawingFrom returns the tables whose defaults name any of the sequences. A change of such a sequence changes
// the tables' definitions, which would fail their open writers.
func tablesDrawingFrom(meta *metastore.MetaSnapshot, sequences ...catalog.SequenceID) (ids []catalog.TableID) {
	for _, id := range sequences {
		q := meta.SequenceByID(id)
		if q == nil {
			continue
		}
		reference := q.Reference()
		for _, t := range meta.Tables {
			if ddl.HasWriters(t) && slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return strings.Contains(c.Default, reference) }) {
				ids = append(ids, t.ID)
			}
		}
	}
	return ids
}

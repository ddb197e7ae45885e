package define

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sqlstate"
)

// CreateTable runs CREATE TABLE.
func (e *Executor) CreateTable(ctx context.Context, env txn.Env, b *bind.CreateTable) error {
	mayHideTable := env.Tx == nil && compiler.IsBeneathMacro(e.txns.Catalog(nil), b.Table.Name) // on the search path of a macro
	// createHidden checks the name first, so IF NOT EXISTS does not lock parents needlessly.
	if b.Replace || b.DropOnCommit || env.Tx != nil || len(b.Table.ForeignKeys) > 0 || mayHideTable {
		create := func(ctx context.Context) error {
			return e.createHidden(ctx, env, b, func(*catalog.Table) error { return nil })
		}
		var err error
		if env.Tx != nil {
			err = env.Tx.Write(ctx, env.State, create) // A failed attempt leaves no sequence.
		} else {
			err = create(ctx)
		}
		if b.IfNotExists && sqlstate.CodeOf(err) == sqlstate.DuplicateTable {
			return nil
		}
		return err
	}
	definition, owner, err := e.tableDefinition(ctx, env, b)
	if err != nil {
		return err
	}
	_, err = e.ddl.CreateTable(ctx, env, definition, false)
	if b.IfNotExists && sqlstate.CodeOf(err) == sqlstate.DuplicateTable {
		return nil
	}
	if err == nil {
		err = e.sessions.CheckOwner(owner)
	}
	return err
}

// tableDefinition returns a new table in the form that the meta group needs, and its session if it is temporary.
func (e *Executor) tableDefinition(ctx context.Context, env txn.Env, b *bind.CreateTable) (*catalog.Table, *session.Session, error) {
	if err := e.gateMaintained(b.Table); err != nil {
		return nil, nil, err
	}
	definition := *b.Table
	tablets, err := tabletBounds(b)
	if err != nil {
		return nil, nil, err
	}
	definition.Tablets, definition.Replicas = tablets, b.Replicas
	owner, err := e.sessions.AssignOwner(ctx, &definition, b.Temporary)
	if err == nil {
		err = e.authorizeCreate(ctx, env, &definition, b.Replace)
	}
	if err == nil {
		err = e.assignMirror(ctx, env, &definition, b.Replace)
	}
	return &definition, owner, err
}

// tabletBounds divides a new table into tablets.
func tabletBounds(b *bind.CreateTable) ([]catalog.Tablet, error) {
	tablets := make([]catalog.Tablet, max(1, b.Tablets))
	switch b.Table.Partitioning.Kind {
	case catalog.Hash, catalog.Tenant:
		ranges, err := catalog.BucketRanges(b.Buckets, len(tablets))
		if err != nil {
			return nil, err
		}
		for i, r := range ranges {
			tablets[i].BucketLow, tablets[i].BucketHigh = r.Low, r.High
		}
	case catalog.Range, catalog.TimeRange:
		column := b.Table.Columns[b.Table.Partitioning.Columns[0]]
		for i, split := range b.Splits {
			key, err := catalog.AppendKeyValue(nil, column.Type, split.Value)
			if err != nil {
				return nil, err
			}
			tablets[i].KeyHigh, tablets[i+1].KeyLow = key, key
		}
	}
	return tablets, nil
}

// inheritLayout marks the tablets of a new table as added and not declared, if there are several and the source's
// tablets have changed since its creation. The table therefore keeps spreading like its source. Metadata version 1 is
// older than every plan. It returns t.
func inheritLayout(t, source *catalog.Table) *catalog.Table {
	if source.Layout != 0 && len(t.Tablets) > 1 {
		t.Layout = 1
		for i := range t.Tablets {
			t.Tablets[i].Added = 1
		}
	}
	return t
}

// DropTables runs DROP TABLE and DROP VIEW.
func (e *Executor) DropTables(ctx context.Context, env txn.Env, b *bind.DropTable) error {
	dropped := subject{cascade: b.Cascade}
	for _, name := range b.Names {
		dropped.names = append(dropped.names, name.Name)
	}
	drop := func(ctx context.Context, env txn.Env) error { return e.dropNamed(ctx, env, b) }
	return e.untilLocked(ctx, env, func() (bool, error) { return false, e.keepingMacroCallers(ctx, env, dropped, drop) })
}

// dropNamed looks the names up, and drops those relations.
func (e *Executor) dropNamed(ctx context.Context, env txn.Env, b *bind.DropTable) error {
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return err
	}
	var tables []*catalog.Table
	request := metastore.DropRelations{IfExists: b.IfExists, Cascade: b.Cascade, Mirror: in.Mirror}
	for _, name := range b.Names {
		t, err := e.relation(ctx, env, name, cmp.Or(b.Views, catalog.KindTable), b.IfExists)
		if err != nil {
			return err
		}
		if t == nil {
			continue
		}
		if err := e.sessions.Check(ctx, env, func(a metastore.Access) error {
			return cmp.Or(checkReadOnlyRelation(env.State, t), mayDrop(a, string(t.Kind())+" "+t.QualifiedName(), t.Schema, t.ACL), in.MayChange(e.cluster.Current(), t))
		}); err != nil {
			return err
		}
		tables, request.IDs = append(tables, t), append(request.IDs, t.ID)
	}
	drop := func(ctx context.Context, env txn.Env) error {
		return e.ddl.ExclusivelyToDrop(ctx, env, tables, b.Cascade, func() error { return e.dropFound(ctx, env, tables, request) })
	}
	if b.Cascade {
		return drop(ctx, env)
	}
	above, err := e.viewsAbove(ctx, env, request.IDs...)
	if err != nil {
		return err
	}
	return above.around(ctx, env, drop)
}

func (e *Executor) dropFound(ctx context.Context, env txn.Env, tables []*catalog.Table, request metastore.DropRelations) error {
	switch {
	case len(tables) == 0:
		return nil
	case env.Tx != nil:
		if err := env.Tx.Deferred.Settle(ctx, "drop", tables...); err != nil {
			return err
		}
		return env.Tx.Catalog.Define(ctx, metastore.CatalogChange{Drop: &request})
	}
	return e.cluster.Apply(ctx, request)
}

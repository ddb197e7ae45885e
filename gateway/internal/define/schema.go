package define

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/sql/bind"
	"skein/sqlstate"
)

// CreateSchema runs CREATE SCHEMA.
func (e *Executor) CreateSchema(ctx context.Context, env txn.Env, b *bind.CreateSchema) error {
	access, err := e.sessions.Access(ctx, env)
	if err != nil {
		return err
	}
	meta, owner := e.txns.Catalog(env.Tx), access.Name
	if b.IfNotExists && meta.HasSchema(b.Name) { // Tools send this whether or not they may create.
		return nil
	}
	if b.Owner != "" {
		if owner, err = ownerNamed(meta, b.Owner); err != nil {
			return err
		}
	}
	if err := cmp.Or(access.Database(privilege.Create), access.Member(owner)); err != nil {
		return err
	}
	err = e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{Schema: &metastore.CreateSchema{Name: b.Name, Owner: owner}})
	if b.IfNotExists && sqlstate.CodeOf(err) == sqlstate.DuplicateSchema {
		return nil
	}
	return err
}

// RenameSchema runs ALTER SCHEMA ... RENAME TO. Like the rename of a table, it waits for open writers, whose commits would fail.
func (e *Executor) RenameSchema(ctx context.Context, env txn.Env, b *bind.RenameSchema) error {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return err
	}
	if err := e.cluster.RequireGate(compat.SchemaRenames, "renaming a schema"); err != nil {
		return err
	}
	return e.untilLocked(ctx, env, func() (bool, error) {
		meta := e.txns.Catalog(env.Tx)
		if err := e.mayRenameSchema(ctx, env, meta, b); err != nil {
			return false, err
		}
		request := metastore.RenameSchema{Name: b.Name, NewName: b.NewName}
		if id := meta.SchemaID(b.Name); id == e.cluster.Current().Meta.SchemaID(b.Name) { // A schema that the transaction has created has no final id yet.
			request.ID = id
		}
		var x txn.Exclusion
		for _, t := range metastore.TablesIn(meta, b.Name) {
			if ddl.HasWriters(t) {
				x.Named = append(x.Named, t)
			}
		}
		return false, e.keepingMacroCallers(ctx, env, named(b.Name, b.NewName), func(ctx context.Context, env txn.Env) error {
			return e.ddl.Exclusively(ctx, env, x, func() error { return e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{RenameSchema: &request}) })
		})
	})
}

// mayRenameSchema checks a rename before it waits for any lock.
func (e *Executor) mayRenameSchema(ctx context.Context, env txn.Env, meta *metastore.MetaSnapshot, b *bind.RenameSchema) error {
	_, hasMirrorState := meta.TableNamed(b.Name, catalog.MirrorsTable)
	switch {
	case slices.Contains(system.Schemas(), b.Name):
		return sqlstate.New(sqlstate.InsufficientPrivilege, "schema %q cannot be renamed: it belongs to the system", b.Name)
	case !meta.HasSchema(b.Name):
		return sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", b.Name)
	case meta.HasSchema(b.NewName):
		return sqlstate.New(sqlstate.DuplicateSchema, "schema %q already exists", b.NewName)
	case hasMirrorState:
		return sqlstate.New(sqlstate.ObjectNotInState, "schema %q cannot be renamed, because skein mirror finds its table %s by that name", b.Name, catalog.MirrorsTable).
			WithHint("Remove the mirrors and that table first.")
	case staging.IsSchema(b.Name) || staging.IsSchema(b.NewName): // The cluster drops such a schema once no restore uses it.
		return sqlstate.New(sqlstate.ReservedName, "schema %q cannot be renamed to %q, because one of the names belongs to a restore", b.Name, b.NewName)
	}
	return e.sessions.Check(ctx, env, func(a metastore.Access) error { return cmp.Or(a.OwnSchema(b.Name), a.Database(privilege.Create)) })
}

// DropSchemas runs DROP SCHEMA.
func (e *Executor) DropSchemas(ctx context.Context, env txn.Env, b *bind.DropSchema) error {
	drop := func(ctx context.Context, env txn.Env) error { return e.dropSchemas(ctx, env, b) }
	return e.keepingMacroCallers(ctx, env, subject{names: b.Names, cascade: b.Cascade}, drop)
}

func (e *Executor) dropSchemas(ctx context.Context, env txn.Env, b *bind.DropSchema) error {
	var requests []metastore.DropSchema
	for _, name := range b.Names {
		if !e.txns.Catalog(env.Tx).HasSchema(name) { // Another gateway may have just created it.
			if _, err := e.cluster.Fresh(ctx); err != nil {
				return err
			}
		}
		switch meta := e.txns.Catalog(env.Tx); {
		case name == catalog.DefaultSchema && !meta.Compatibility.Open(compat.DroppedDefaultSchema):
			return sqlstate.New(sqlstate.ObjectNotInState, "schema %q cannot be dropped while the cluster's upgrade is not finalized", name).
				WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
		case meta.HasSchema(name) || slices.Contains(system.Schemas(), name):
			if err := e.ownSchema(ctx, env, name); err != nil {
				return err
			}
			request := metastore.DropSchema{Name: name, Cascade: b.Cascade}
			if id := meta.SchemaID(name); env.Tx != nil && id == e.cluster.Current().Meta.SchemaID(name) { // A schema that the transaction has created has no final id yet.
				request.ID = id
			}
			requests = append(requests, request)
		case !b.IfExists:
			return sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", name)
		}
	}
	for _, request := range requests {
		err := e.untilLocked(ctx, env, func() (bool, error) {
			var tables []*catalog.Table
			if b.Cascade {
				tables = metastore.TablesIn(e.txns.Catalog(env.Tx), request.Name)
			}
			return false, e.ddl.ExclusivelyToDrop(ctx, env, tables, true, func() error { return e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{DropSchema: &request}) })
		})
		if b.IfExists && sqlstate.CodeOf(err) == sqlstate.InvalidSchemaName { // A concurrent statement has dropped it.
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

package define

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// CreateIndex runs CREATE INDEX.
func (e *Executor) CreateIndex(ctx context.Context, env txn.Env, b *bind.CreateIndex) error {
	t, err := e.alteredTable(ctx, env, b.Alter)
	switch {
	case err != nil:
		return err
	case len(metastore.TablesWithIndex(e.txns.Catalog(env.Tx), t.Schema, b.Name)) == 0:
		return e.AlterTable(ctx, env, b.Alter)
	case b.IfNotExists:
		return nil
	}
	return sqlstate.New(sqlstate.DuplicateTable, "index %q already exists", b.Name)
}

// indexedTable returns the table that has an index, if the session may alter it. With ifExists,
// it returns nil for an unknown index.
func (e *Executor) indexedTable(ctx context.Context, env txn.Env, name bind.TableName, ifExists bool) (*catalog.Table, error) {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	in, err := e.scopeOf(ctx, env, name, ifExists)
	if err != nil {
		return nil, err
	}
	var tables []*catalog.Table
	for _, schema := range in.Schemas(name.Schema) {
		if tables = slices.DeleteFunc(metastore.TablesWithIndex(e.txns.Catalog(env.Tx), schema, name.Name), func(t *catalog.Table) bool { return !in.Visible(t) }); len(tables) > 0 {
			break
		}
	}
	switch {
	case len(tables) == 0 && ifExists:
		return nil, nil
	case len(tables) == 0:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "index %q does not exist", name.Name).WithHint("pg_indexes lists the indexes.")
	case len(tables) > 1:
		return nil, sqlstate.New(sqlstate.AmbiguousAlias, "tables %s and %s both have an index %q", tables[0].QualifiedName(), tables[1].QualifiedName(), name.Name).
			WithHint("Use ALTER TABLE ... DROP CONSTRAINT or RENAME CONSTRAINT.")
	}
	return tables[0], e.mayAlter(ctx, env, tables[0])
}

// RenameIndex runs ALTER INDEX ... RENAME.
func (e *Executor) RenameIndex(ctx context.Context, env txn.Env, b *bind.RenameIndex) error {
	t, err := e.indexedTable(ctx, env, b.Name, b.IfExists)
	if t == nil || err != nil {
		return err
	}
	if len(metastore.TablesWithIndex(e.txns.Catalog(env.Tx), t.Schema, b.NewName)) > 0 {
		return sqlstate.New(sqlstate.DuplicateTable, "index %q already exists", b.NewName)
	}
	return e.AlterTable(ctx, env, b.Of(t))
}

// AlterIndex runs ALTER INDEX with SET, RESET or ALTER COLUMN.
func (e *Executor) AlterIndex(ctx context.Context, env txn.Env, b *bind.AlterIndex) error {
	t, err := e.indexAsRelation(ctx, env, b.Name, b.IfExists)
	if t == nil || err != nil {
		return err
	}
	for _, owner := range b.Owners {
		if privilege.IsPredefined(owner) || owner == privilege.System {
			continue
		}
		if _, err := ownerNamed(e.txns.Catalog(env.Tx), owner); err != nil {
			return err
		}
	}
	return e.AlterTable(ctx, env, b.Of(t))
}

// indexAsRelation is indexedTable with the errors of the statements for which PostgreSQL looks up any relation.
func (e *Executor) indexAsRelation(ctx context.Context, env txn.Env, name bind.TableName, ifExists bool) (*catalog.Table, error) {
	t, err := e.indexedTable(ctx, env, name, true)
	if t != nil || err != nil {
		return t, err
	}
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	if other, err := e.compiler.LookupRelation(ctx, in, name.Schema, name.Name); err == nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not an index", other.QualifiedName(), other.Kind())
	}
	if ifExists {
		return nil, nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "index %q does not exist", name.Name).WithHint("pg_indexes lists the indexes.")
}

// DropIndexes finds all indexes before it drops the first.
func (e *Executor) DropIndexes(ctx context.Context, env txn.Env, b *bind.DropIndex) error {
	var drops []*bind.AlterTable
	for _, name := range b.Names {
		t, err := e.indexedTable(ctx, env, name, b.IfExists)
		if err != nil {
			return err
		}
		if t == nil {
			continue
		}
		drop, err := b.From(t, name.Name)
		if err != nil {
			return err
		}
		drops = append(drops, drop)
	}
	for _, drop := range drops {
		if err := e.AlterTable(ctx, env, drop); err != nil {
			return err
		}
	}
	return nil
}

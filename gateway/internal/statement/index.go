package statement

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.CreateIndex]{kind: "ddl", transactional: true, exec: createIndex})
	register(handler[*bind.DropIndex]{kind: "ddl", transactional: true, exec: dropIndexes})
	register(handler[*bind.RenameIndex]{kind: "ddl", transactional: true, exec: renameIndex})
}

func createIndex(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.CreateIndex) error {
	t, err := alteredTable(ctx, tx, e, b.Alter)
	switch {
	case err != nil:
		return err
	case len(metastore.TablesWithIndex(e.txns.Catalog(tx), t.Schema, b.Name)) == 0:
		return alterTable(ctx, tx, e, b.Alter)
	case b.IfNotExists:
		return nil
	}
	return sqlstate.New(sqlstate.DuplicateTable, "index %q already exists", b.Name)
}

// indexedTable returns the table that has an index, if the session may alter it. With ifExists,
// it returns nil for an unknown index.
func indexedTable(ctx context.Context, tx *txn.Transaction, e *Executor, name bind.TableName, ifExists bool) (*catalog.Table, error) {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	in, err := e.sessions.Scope(ctx, e.state, tx)
	if err != nil {
		return nil, err
	}
	var tables []*catalog.Table
	for _, schema := range in.Schemas(name.Schema) {
		if tables = slices.DeleteFunc(metastore.TablesWithIndex(e.txns.Catalog(tx), schema, name.Name), func(t *catalog.Table) bool { return !in.Visible(t) }); len(tables) > 0 {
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
	return tables[0], e.mayAlter(ctx, tx, tables[0])
}

func renameIndex(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.RenameIndex) error {
	t, err := indexedTable(ctx, tx, e, b.Name, b.IfExists)
	if t == nil || err != nil {
		return err
	}
	if len(metastore.TablesWithIndex(e.txns.Catalog(tx), t.Schema, b.NewName)) > 0 {
		return sqlstate.New(sqlstate.DuplicateTable, "index %q already exists", b.NewName)
	}
	return alterTable(ctx, tx, e, b.Of(t))
}

// dropIndexes finds all indexes before it drops the first.
func dropIndexes(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.DropIndex) error {
	var drops []*bind.AlterTable
	for _, name := range b.Names {
		t, err := indexedTable(ctx, tx, e, name, b.IfExists)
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
		if err := alterTable(ctx, tx, e, drop); err != nil {
			return err
		}
	}
	return nil
}

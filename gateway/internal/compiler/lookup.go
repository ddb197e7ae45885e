package compiler

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/notice"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

func (c relationCatalog) Table(ctx context.Context, schema, name string) (*catalog.Table, error) {
	if c.sources.former != nil {
		if t, ok := c.in.Find(c.sources.former, schema, name); ok {
			return t, nil
		}
		return nil, UndefinedTable(schema, name)
	}
	t, err := c.compiler.lookup(ctx, c.in, schema, name)
	c.resolved(schema, name, t)
	return t, err
}

func (c sessionCatalog) ForFlight() bind.Catalog {
	in := *c.in
	in.PostgreSQL = false
	return c.compiler.catalog(&in, c.sources)
}

// NoteBackup implements bind.BackupCatalog.
func (c historyCatalog) NoteBackup() { c.sources.backup = true }

// Notice adds a notice of the binder to the statement.
func (c sessionCatalog) Notice(text string) {
	if !c.sources.bound {
		c.sources.notices = new(notice.List).Add(append(c.sources.notices, text)...)
	}
}

func (c relationCatalog) TableNames(_ context.Context, schema string) []string {
	schemas := c.in.Schemas(schema)
	var names []string
	meta := c.in.Catalog(c.snapshot())
	for _, t := range slices.Concat(system.TablesOf(c.in.PostgreSQL), meta.Tables, meta.Views) {
		if slices.Contains(schemas, t.Schema) && c.in.Visible(t) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// lookup finds a table that a session sees. A missing table may have just been created through another gateway, so
// lookup refreshes the metadata before it reports an error.
func (c *Compiler) lookup(ctx context.Context, in *sessionctx.Scope, schema, name string) (*catalog.Table, error) {
	if t, ok := in.Find(c.cluster.Current(), schema, name); ok {
		return t, nil
	}
	snap, err := c.cluster.Fresh(ctx)
	if err != nil {
		return nil, err
	}
	if t, ok := in.Find(snap, schema, name); ok {
		return t, nil
	}
	if err := in.Access(snap).Schema(schema, privilege.Usage); err != nil {
		return nil, err
	}
	return nil, UndefinedTable(schema, name)
}

// LookupTarget finds a table that a statement is about to change. It refuses
// system tables and views, and waits while ALTER TABLE has locked the table.
func (c *Compiler) LookupTarget(ctx context.Context, state stmtstate.State, tx *txn.Transaction, in *sessionctx.Scope, schema, name string) (*catalog.Table, error) {
	t, err := c.LookupRelation(ctx, in, schema, name)
	for err == nil && t.Lock != nil {
		if err = c.cluster.AwaitUnlocked(ctx, state, tx, t.ID); err == nil {
			t, err = c.LookupRelation(ctx, in, schema, name)
		}
	}
	if err == nil && t.View != nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a table", t.QualifiedName(), t.Kind())
	}
	return t, err
}

// LookupRelation is LookupTarget that also finds views.
func (c *Compiler) LookupRelation(ctx context.Context, in *sessionctx.Scope, schema, name string) (*catalog.Table, error) {
	t, err := c.lookup(ctx, in, schema, name)
	if err == nil && t.System && !slices.Contains(system.Schemas(), t.Schema) {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is a sequence", t.QualifiedName()).WithHint("Use ALTER SEQUENCE or DROP SEQUENCE.")
	}
	if err == nil && t.System {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is a system table: it can only be read", t.QualifiedName())
	}
	return t, err
}

// UndefinedTable returns the error for a table that does not exist.
func UndefinedTable(schema, name string) error {
	return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", cluster.DisplayName(schema, name))
}

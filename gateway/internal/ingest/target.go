package ingest

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/internal/privilege"
	"skein/internal/schema/sortkey"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

// ingestTarget is what an ingest writes to and what happens when it ends.
type ingestTarget struct {
	table   *catalog.Table
	created bool // hidden until published
	replace bool // publishing drops the table of that name
	// owner is the session of a temporary table that is created.
	owner *session.Session
	// inDoubt says that the outcome of an earlier attempt of a named write is not known.
	inDoubt bool
	// supplied are the ordinals of the columns that the stream has.
	supplied []int
	ingestSettings
}

// ingestTarget checks the request and finds or creates its table.
func (l *Loader) ingestTarget(ctx context.Context, env txn.Env, name *ingestName, cmd Request, settings ingestSettings, r Reader) (*ingestTarget, error) {
	table, err := l.compiler.LookupTarget(ctx, env, name.scope, name.schema, cmd.Table)
	switch {
	case err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable:
		return nil, err
	case err != nil && cmd.IfMissing == FailIfMissing:
		return nil, err
	case err == nil && cmd.IfExists == FailIfExists:
		return nil, sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", cmd.Table).
			WithHint("Use the append, replace or create_append mode.")
	case err == nil && cmd.IfExists == AppendIfExists:
		return &ingestTarget{table: table}, nil
	}
	replace := err == nil
	sent, err := sentSchema(r)
	if err != nil {
		return nil, err
	}
	definition := name.created
	if replace { // The replacement gets the schema and the spelling of the replaced table.
		definition.Schema, definition.Name, definition.Temporary = table.Schema, table.Name, table.Temporary
	}
	if err := env.Settings.CheckWrite(); err != nil && definition.Temporary == nil {
		return nil, err
	}
	access := name.scope.Access(l.cluster.Current())
	if err := access.Create(definition, replace); err != nil {
		return nil, err
	}
	if replace {
		if err := name.scope.MayChange(l.cluster.Current(), table); err != nil {
			return nil, err
		}
		definition.Mirror = table.Mirror
	}
	definition.ACL = privilege.OwnedBy(access.Name)
	if err := define(definition, sent, settings); err != nil {
		return nil, err
	}
	if replace && bind.RetypedColumns(table, definition) != nil {
		definition = bind.KeepNumerics(table, definition, compiler.UsedColumns(name.scope.Catalog(l.cluster.Current()), table))
	}
	if slices.ContainsFunc(definition.Columns, func(c catalog.Column) bool { return coltype.HasNetwork(c.Type) }) {
		if err := l.cluster.RequireGate(compat.NetworkTypes, "a column of type inet or cidr"); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(definition.Columns, func(c catalog.Column) bool { return coltype.HasTimeTZ(c.Type) }) {
		if err := l.cluster.RequireGate(compat.TimesWithZone, "a column of type timetz"); err != nil {
			return nil, err
		}
	}
	if err := declareCategories(definition, sent, l.cluster.Current().Meta.Compatibility); err != nil {
		return nil, err
	}
	if settings.sortKey != "" {
		definition.SortKey, err = sortkey.Bind(definition, settings.sortKey)
		if err = cmp.Or(err, l.cluster.RequireGate(compat.SortKeys, "a sort key")); err != nil {
			return nil, err
		}
	}
	created, err := l.ddl.CreateTable(ctx, env, definition, true)
	if err != nil {
		return nil, err
	}
	return &ingestTarget{table: created, created: true, replace: replace, owner: name.owner}, nil
}

// ingestName is what an ingest calls its table.
type ingestName struct {
	scope  *sessionctx.Scope
	schema string // where to look for it, as for Scope.Find
	// created is the table to be made if there is none, without columns.
	created *catalog.Table
	owner   *session.Session // of a temporary one
}

func (l *Loader) ingestName(ctx context.Context, env txn.Env, cmd Request) (*ingestName, error) {
	switch {
	case cmd.Catalog != "" && cmd.Catalog != system.Catalog:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "catalog %q does not exist", cmd.Catalog).WithHint("The catalog is %q.", system.Catalog)
	case cmd.Table == "":
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "the ingest names no table")
	}
	temporary := cmd.Temporary || cmd.Schema == sessionctx.TempSchema
	if temporary && cmd.Schema != "" && cmd.Schema != sessionctx.TempSchema {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "cannot create a temporary table in schema %q", cmd.Schema)
	}
	out := &ingestName{schema: cmd.Schema, created: &catalog.Table{Name: cmd.Table}}
	var err error
	out.owner, err = l.sessions.AssignOwner(ctx, out.created, temporary)
	if err != nil {
		return nil, err
	}
	out.scope, err = l.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	switch schema := cmp.Or(cmd.Schema, out.scope.CreateIn, catalog.DefaultSchema); {
	case temporary:
		out.schema = sessionctx.TempSchema
	case schema == sessionctx.TempSchema: // The search path begins with it.
		out.owner, err = l.sessions.AssignOwner(ctx, out.created, true)
	default:
		out.created.Schema = schema
	}
	return out, err
}

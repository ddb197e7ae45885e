package querybind

import (
	"cmp"
	"context"
	"path"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// Resolver finds the relations, functions and types that a statement names, and checks the privileges
// on them. In a stored view or function, a name means what it meant when the text was stored. For a new
// one, the Resolver records what each name means.
type Resolver struct {
	*syntax.Reporter
	Ctx context.Context
	Env *bindenv.Env
	// Explaining says that the statement is bound for EXPLAIN.
	Explaining bool
	// HidesStatistics says that EXPLAIN reads a relation on which only a function's owner has SELECT.
	HidesStatistics bool

	view *ViewScope // nil outside the query of a view or function
	// caller is the materialized view or the SECURITY DEFINER function whose query is being bound, or nil. Its owner
	// counts as the caller.
	caller          *catalog.Table
	definer         *definer // the innermost one, or nil
	readsNoSettings bool     // see OnlyCheck
	// resolving says that the binder only finds the names of an unresolved body. Its call checks the privileges.
	resolving bool
	// target is the table that is being changed.
	target *catalog.Table
	// Volatile has the tables that volatile functions read.
	Volatile VolatileReads
	// targetAlias is the name by which expressions refer to the table that is being changed.
	targetAlias string
	columns     columnReads
}

// Table looks a table up.
func (b *Resolver) Table(r *pgquery.RangeVar) (*catalog.Table, error) {
	schema := r.Schemaname
	t, err := b.Env.Catalog.Table(b.Ctx, schema, r.Relname)
	if err == nil && t != nil {
		if b.definer != nil && b.inMacro() && !b.macroTrusts(t.ACL) {
			return nil, b.ErrorAt(sqlstate.InsufficientPrivilege, r.Location,
				"a macro beneath a SECURITY DEFINER function cannot read %s of another role", t.QualifiedName()).
				WithHint("Write a function with types.")
		}
		if !t.System && b.distrusts(t.ACL) {
			return nil, b.ErrorAt(sqlstate.InsufficientPrivilege, r.Location, "an unresolved view cannot come to read %s of another role", t.QualifiedName()).
				WithHint("If the view should read it, run CREATE OR REPLACE VIEW.")
		}
		if t.Name != r.Relname {
			b.Follows(semantics.PreserveNames) // A definition must store the setting.
		}
		return t, nil
	}
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable {
		return nil, err
	}
	shown := r.Relname
	if r.Schemaname != "" {
		shown = r.Schemaname + "." + r.Relname
	}
	missing := b.ErrorAt(sqlstate.UndefinedTable, r.Location, "table %q does not exist", shown)
	if near := syntax.Suggest(r.Relname, b.Env.Catalog.TableNames(b.Ctx, schema)); near != "" {
		missing = missing.WithHint("Perhaps you meant %q.", near)
	} else if schema == "main" {
		missing = missing.WithHint("The default schema is public.")
	} else if ending := path.Ext(shown); ending == ".csv" || ending == ".parquet" || ending == ".json" {
		missing = missing.WithHint("Write the path of a file in single quotes.")
	}
	return nil, missing
}

// TargetTable looks up a table that the statement changes.
func (b *Resolver) TargetTable(r *pgquery.RangeVar) (*catalog.Table, error) {
	b.targetAlias = cmp.Or(r.Alias.GetAliasname(), r.Relname)
	t, err := b.Table(r)
	b.target = t
	if err == nil && t.Kind() == catalog.KindView {
		return nil, b.Unsupported(r.Location, "writing to view %s", t.QualifiedName()).WithHint("Write to the table that it reads.")
	}
	if err == nil && t.View != nil {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, r.Location, "cannot change materialized view %s", t.QualifiedName())
	}
	if err == nil && t.System {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, r.Location, "%s is a system table: it can only be read", t.QualifiedName())
	}
	return t, err
}

// resolve finds the relation of a FROM entry. In a stored view it also returns what the
// entry meant when the view was created.
func (b *Resolver) resolve(r *pgquery.RangeVar) (t *catalog.Table, pinned *catalog.ViewSource, err error) {
	view, offset := b.view, b.Statement().Offset(r.Location)
	if view == nil || view.Defining {
		if t, err = b.Table(r); err == nil && t.System {
			t = b.inLastRelease(t)
			if b.lastReleaseLacks(t) {
				return nil, nil, b.ErrorAt(sqlstate.UndefinedTable, r.Location, "table %q does not exist", t.Name)
			}
		}
		if err == nil && view != nil {
			if t.System && (!catalog.ReservedSchema(t.Schema) || t.Temporary != nil) {
				return nil, nil, b.Unsupported(r.Location, "reading a sequence in a %s", view.kind())
			}
			view.record(t, offset, r.Alias != nil)
			err = b.checkDefinerRead(t, r.Location)
		}
		return t, nil, err
	}
	switch pinned = view.source(offset); {
	case pinned == nil:
	case pinned.Table == 0:
		t, err = b.Env.Catalog.Table(b.Ctx, pinned.Schema, pinned.Name)
	default:
		t = b.RelationByID(pinned.Table)
	}
	if t == nil && err == nil {
		err = b.ErrorAt(sqlstate.UndefinedTable, r.Location, "relation %q was dropped or replaced", r.Relname)
	} else if err == nil {
		outdated := b.checkSource(r, t, pinned)
		if outdated != nil && b.resolvesAgain() {
			t, err = b.presentSource(r, pinned)
			return t, nil, err
		}
		err = cmp.Or(outdated, b.checkDefinerRead(t, r.Location))
		t = b.noteVolatileRead(t, pinned)
	}
	return t, pinned, err
}

// RelationByID returns a table or view, or nil.
func (b *Resolver) RelationByID(id catalog.TableID) *catalog.Table {
	if views := b.Env.Relations.ByID; views != nil {
		return views.Relation(id)
	}
	return nil
}

// ObjectByID returns a function or type, or nil.
func (b *Resolver) ObjectByID(id catalog.ObjectID) *catalog.Object {
	if b.Env.Relations.Objects == nil {
		return nil
	}
	return b.Env.Relations.Objects.Object(id)
}

// ApplyAlias renames a relation and, with a column list, its columns.
func (b *Resolver) ApplyAlias(rel *Relation, alias *pgquery.Alias) error {
	if alias == nil {
		return nil
	}
	rel.Alias, rel.Schema = alias.Aliasname, ""
	return b.renameColumns(rel, syntax.Strings(alias.Colnames))
}

func (b *Resolver) renameColumns(rel *Relation, names []string) error {
	if len(names) > len(rel.Columns) {
		return b.ErrorAt(sqlstate.InvalidColumnReference, rel.Location,
			"%q has %d columns, but %d names are given", rel.Alias, len(rel.Columns), len(names))
	}
	for i, name := range names {
		rel.Columns[i].Name = name
	}
	return nil
}

package compiler

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/internal/semantics"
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

func (c relationCatalog) TableNames(_ context.Context, schema string) []string {
	schemas := c.in.Schemas(schema)
	var names []string
	meta := c.in.Catalog(c.snapshot())
	relations := system.TablesOf(c.in.Has(semantics.PostgresCatalog))
	for _, in := range schemas {
		relations = slices.Concat(relations, metastore.TablesIn(meta, in), metastore.ViewsIn(meta, in))
	}
	for _, t := range relations {
		if slices.Contains(schemas, t.Schema) && c.in.Visible(t) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (c relationCatalog) StoredName(schema, name string) string {
	if c.in.Has(semantics.PreserveNames) {
		if t, ok := c.in.Find(c.snapshot(), schema, name); ok {
			return t.Name
		}
	}
	return name
}

func (c relationCatalog) KeepsOrder() bool { return c.snapshot().KeepsOrder() }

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
	if found := in.FindInAnyCase(snap, schema, name); len(found) > 1 {
		return nil, sqlstate.New(sqlstate.AmbiguousAlias, "the name %q matches both %q and %q", name, found[0].Name, found[1].Name).
			WithHint("Write the exact name in double quotes.")
	}
	if err := in.Access(snap).Schema(schema, privilege.Usage); err != nil {
		return nil, err
	}
	return nil, UndefinedTable(schema, name)
}

// LookupTarget finds a table that a statement is about to change. It refuses
// system tables and views, and waits while ALTER TABLE has locked the table.
func (c *Compiler) LookupTarget(ctx context.Context, env txn.Env, in *sessionctx.Scope, schema, name string) (*catalog.Table, error) {
	t, err := c.LookupRelation(ctx, in, schema, name)
	for err == nil && t.Lock != nil {
		if err = c.cluster.AwaitUnlocked(ctx, env.State, env.Tx, t.ID); err == nil {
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

// Sequence reads fresh metadata, because a definition is derived from its result.
func (c relationCatalog) Sequence(ctx context.Context, schema, name string) (*catalog.Sequence, error) {
	if _, err := c.compiler.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	q, err := c.compiler.LookupSequence(ctx, c.in, schema, name)
	if err != nil {
		return nil, err
	}
	return &q.Sequence, nil
}

// LookupSequence finds a sequence that a session sees.
func (c *Compiler) LookupSequence(ctx context.Context, in *sessionctx.Scope, schema, name string) (*metastore.SequenceState, error) {
	t, err := c.lookup(ctx, in, schema, name)
	if err != nil {
		return nil, err
	}
	q := in.Catalog(c.cluster.Current()).SequenceNamed(t.Schema, t.Name)
	if q == nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not a sequence", t.QualifiedName())
	}
	return q, nil
}

// LookupAny finds a relation of any kind that a session sees.
func (c *Compiler) LookupAny(ctx context.Context, in *sessionctx.Scope, schema, name string) (*catalog.Table, error) {
	return c.lookup(ctx, in, schema, name)
}

func (c *binding) ObjectsNamed(kind privilege.Kind, schema, name string) (found []*catalog.Object, _ error) {
	meta := c.in.Catalog(c.snapshot())
	for _, in := range c.in.Schemas(schema) {
		for _, o := range metastore.ObjectsNamed(meta, in, name) {
			if !staging.IsSchema(in) { // A restore knows a staged routine by the names in its backup.
				o = o.WithCurrentRowTypes(meta.Relation)
			}
			if o.Kind() != kind || !c.in.Visible(&catalog.Table{Temporary: o.Temporary}) || slices.ContainsFunc(found, o.SameSignature) {
				continue
			}
			if c.in.IsDefiner && o.IsMacro() { // The caller could replace a function with it.
				continue
			}
			if err := meta.AccessOf(c.in.Role).Schema(in, privilege.Usage); err == nil {
				found = append(found, o)
			} else if schema != "" {
				return nil, err
			}
		}
	}
	return found, nil
}

func (c relationCatalog) Object(id catalog.ObjectID) *catalog.Object {
	return c.in.Catalog(c.snapshot()).Object(id)
}

func (c relationCatalog) RequireObject(o *catalog.Object, wanted privilege.Set, view *catalog.Table) error {
	if !c.sources.bound && !slices.Contains(c.sources.relations, resolution{object: o}) {
		c.sources.relations = append(c.sources.relations, resolution{object: o})
	}
	if c.in.Role == privilege.System && view == nil || wanted == 0 {
		return nil
	}
	need := privilege.Need{Object: privilege.Object{Kind: o.Kind(), ID: uint64(o.ID)}, Privileges: wanted, Role: c.in.Role}
	if view != nil {
		need.View = uint64(view.ID)
	}
	return c.need(need)
}

func (c relationCatalog) Relation(id catalog.TableID) *catalog.Table {
	t := c.in.Catalog(c.snapshot()).Relation(id)
	c.resolved("", "", t)
	return t
}

func (c relationCatalog) ReferencesTo(id catalog.TableID) []catalog.Reference {
	return c.in.Catalog(c.snapshot()).ReferencesTo(id)
}

func (c relationCatalog) UsedColumns(schema, name string) (used []catalog.Column) {
	t, ok := c.in.Find(c.snapshot(), schema, name)
	if !ok {
		return nil
	}
	for _, r := range readersIn(c.in.Catalog(c.snapshot())) {
		for _, source := range r.Old.Sources {
			for i := 0; source.Table == t.ID && i < len(source.Columns); i++ {
				if at := source.Columns[i].Ordinal(t); at >= 0 && source.Columns[i].Used() {
					used = append(used, t.Columns[at])
				}
			}
		}
	}
	return used
}

// PinnedColumns leaves out what only views use, if DuckDB's dialect defines all of them again.
func (c relationCatalog) PinnedColumns(t *catalog.Table) []string {
	meta := c.in.Catalog(c.snapshot())
	if !c.in.Has(semantics.ReplaceAnyView) || !meta.Compatibility.Open(compat.NewerForms) {
		return UsedColumns(meta, t)
	}
	access := meta.AccessOf(c.in.Role)
	mayRedefine := func(v *catalog.Table) bool { return c.in.Visible(v) && access.OwnTable(v) == nil }
	views := DependentViews(meta, []catalog.TableID{t.ID}, c.in.Role, mayRedefine)
	if slices.ContainsFunc(views, func(v DependentView) bool { return v.Needed }) {
		return UsedColumns(meta, t)
	}
	isRedefined := func(r *reader) bool {
		return slices.ContainsFunc(views, func(v DependentView) bool { return v.ID == r.Relation })
	}
	return columnsUsedBy(slices.DeleteFunc(readersIn(meta), isRedefined), t)
}

func (c relationCatalog) IndexElsewhere(t *catalog.Table, name string) bool {
	return slices.ContainsFunc(metastore.TablesWithIndex(c.in.Catalog(c.snapshot()), t.Schema, name), func(other *catalog.Table) bool {
		return other.Name != t.Name && other.IndexNamed(name) >= 0
	})
}

func (c relationCatalog) NamesIndex(ctx context.Context, schema, name string) bool {
	meta := c.in.Catalog(c.snapshot())
	hasIndex := func(in string) bool {
		return slices.ContainsFunc(metastore.TablesWithIndex(meta, in, name), c.in.Visible)
	}
	if !slices.ContainsFunc(c.in.Schemas(schema), hasIndex) {
		return false
	}
	_, err := c.Table(ctx, schema, name)
	return err != nil && sqlstate.CodeOf(err) == sqlstate.UndefinedTable
}

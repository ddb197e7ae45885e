package compiler

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/session"
	"skein/gateway/system"
	"skein/sql/bind"
	"skein/sqlstate"
)

func (c relationCatalog) Relation(id catalog.TableID) *catalog.Table {
	t := c.in.Catalog(c.snapshot()).Relation(id)
	c.resolved("", "", t)
	return t
}

func (c relationCatalog) ReferencesTo(id catalog.TableID) []catalog.Reference {
	return c.in.Catalog(c.snapshot()).ReferencesTo(id)
}

func (c relationCatalog) IndexElsewhere(t *catalog.Table, name string) bool {
	return slices.ContainsFunc(c.in.Catalog(c.snapshot()).Tables, func(other *catalog.Table) bool {
		return other.Schema == t.Schema && other.Name != t.Name && other.IndexNamed(name) >= 0
	})
}

func (c infoCatalog) RelationOID(ctx context.Context, schema, name string) (int64, error) {
	t, err := relationCatalog(c).Table(ctx, schema, name)
	if err != nil {
		return 0, err
	}
	state := c.state()
	return state.RelationOID(t), nil
}

func (c infoCatalog) SchemaOID(name string) (int64, error) {
	if !c.in.Catalog(c.snapshot()).HasSchema(name) && !slices.Contains(system.Schemas(), name) {
		return 0, sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", name)
	}
	state := c.state()
	return state.SchemaOID(name), nil
}

func (c sessionCatalog) NoteSetConfig() { c.sources.setConfig = true }

func (c sessionCatalog) SetsConfig() bool { return c.sources.setConfig }

func (sessionCatalog) IsCustomSetting(name string) bool { return session.IsCustom(name) }

func (c sessionCatalog) Setting(ctx context.Context, name string) (string, error) {
	c.sources.settings, c.sources.custom = true, c.sources.custom || session.IsCustom(name)
	settings, err := c.compiler.sessions.Settings(ctx, c.sources.tx)
	if err != nil {
		return "", err
	}
	one, err := settings.Show(name)
	return one.Value, err
}

func (c infoCatalog) Comments() []bind.ObjectText { return system.Comments(c.describedState()) }

func (c infoCatalog) ViewQueries() []bind.ObjectText { return system.ViewQueries(c.describedState()) }

func (c infoCatalog) ViewQuery(oid int64) []bind.ObjectText {
	return system.ViewQuery(c.describedState(), oid)
}

func (c infoCatalog) RuleDefinitions() []bind.ObjectText {
	return system.RuleDefinitions(c.describedState())
}

func (c infoCatalog) HiddenFunctions() []int64 { return system.HiddenFunctions(c.state()) }

func (c infoCatalog) StructTypes() map[int64]string { return system.StructTypes(c.describedState()) }

func (c infoCatalog) ConstraintClauses() []bind.ObjectText {
	return system.ConstraintClauses(c.describedState())
}

func (c infoCatalog) IndexDefinitions() []bind.ObjectText {
	return system.IndexDefinitions(c.describedState())
}

func (c infoCatalog) PartitionKeys() []bind.ObjectText {
	return system.PartitionKeys(c.describedState())
}

func (c infoCatalog) VisibleRelations() []int64 {
	return system.VisibleRelations(c.state(), c.SearchPath(true))
}

func (c *binding) SearchPath(implicit bool) []string {
	return c.in.UsablePath(c.in.Catalog(c.snapshot()), implicit)
}

func (c *binding) state() system.State {
	return system.State{Meta: c.in.Catalog(c.snapshot()), Path: c.SearchPath(true),
		Temporary: c.in.Temporary(), User: cmp.Or(c.in.User, sessionctx.AnonymousUser), Role: c.in.Role, PostgreSQL: c.in.PostgreSQL}
}

// describedState returns the state from which functions such as pg_get_viewdef take their definitions.
func (c *binding) describedState() system.State {
	state := c.state()
	state.Meta = c.in.Definitions(state.Meta)
	return state
}

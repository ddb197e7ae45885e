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

var (
	_ bind.ViewCatalog       = bindCatalog{}
	_ bind.ObjectCatalog     = bindCatalog{}
	_ bind.ReferenceCatalog  = bindCatalog{}
	_ bind.IndexCatalog      = bindCatalog{}
	_ bind.SettingCatalog    = bindCatalog{}
	_ bind.SetConfigCatalog  = bindCatalog{}
	_ bind.DefinitionCatalog = bindCatalog{}
	_ bind.FileCatalog       = bindCatalog{}
	_ bind.PostgresCatalog   = bindCatalog{}
)

func (c bindCatalog) Relation(id catalog.TableID) *catalog.Table {
	t := c.in.Catalog(c.snapshot()).Relation(id)
	c.resolved("", "", t)
	return t
}

func (c bindCatalog) ReferencesTo(id catalog.TableID) []catalog.Reference {
	return c.in.Catalog(c.snapshot()).ReferencesTo(id)
}

func (c bindCatalog) IndexElsewhere(t *catalog.Table, name string) bool {
	return slices.ContainsFunc(c.in.Catalog(c.snapshot()).Tables, func(other *catalog.Table) bool {
		return other.Schema == t.Schema && other.Name != t.Name && other.IndexNamed(name) >= 0
	})
}

func (c bindCatalog) RelationOID(ctx context.Context, schema, name string) (int64, error) {
	t, err := c.Table(ctx, schema, name)
	if err != nil {
		return 0, err
	}
	state := c.state()
	return state.RelationOID(t), nil
}

func (c bindCatalog) SchemaOID(name string) (int64, error) {
	if !c.in.Catalog(c.snapshot()).HasSchema(name) && !slices.Contains(system.Schemas(), name) {
		return 0, sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", name)
	}
	state := c.state()
	return state.SchemaOID(name), nil
}

func (s *sources) NoteSetConfig() { s.setConfig = true }

func (s *sources) SetsConfig() bool { return s.setConfig }

func (*sources) IsCustomSetting(name string) bool { return session.IsCustom(name) }

func (c bindCatalog) Setting(ctx context.Context, name string) (string, error) {
	c.sources.settings, c.sources.custom = true, c.sources.custom || session.IsCustom(name)
	settings, err := c.compiler.sessions.Settings(ctx, c.sources.tx)
	if err != nil {
		return "", err
	}
	one, err := settings.Show(name)
	return one.Value, err
}

func (c bindCatalog) Comments() []bind.ObjectText { return system.Comments(describedState(c)) }

func (c bindCatalog) ViewQueries() []bind.ObjectText { return system.ViewQueries(describedState(c)) }

func (c bindCatalog) ViewQuery(oid int64) []bind.ObjectText {
	return system.ViewQuery(describedState(c), oid)
}

func (c bindCatalog) RuleDefinitions() []bind.ObjectText {
	return system.RuleDefinitions(describedState(c))
}

func (c bindCatalog) HiddenFunctions() []int64 { return system.HiddenFunctions(c.state()) }

func (c bindCatalog) StructTypes() map[int64]string { return system.StructTypes(describedState(c)) }

func (c bindCatalog) ConstraintClauses() []bind.ObjectText {
	return system.ConstraintClauses(describedState(c))
}

func (c bindCatalog) IndexDefinitions() []bind.ObjectText {
	return system.IndexDefinitions(describedState(c))
}

func (c bindCatalog) PartitionKeys() []bind.ObjectText {
	return system.PartitionKeys(describedState(c))
}

func (c bindCatalog) VisibleRelations() []int64 {
	return system.VisibleRelations(c.state(), c.SearchPath(true))
}

func (c bindCatalog) SearchPath(implicit bool) []string {
	return c.in.UsablePath(c.in.Catalog(c.snapshot()), implicit)
}

func (c bindCatalog) state() system.State {
	return system.State{Meta: c.in.Catalog(c.snapshot()), Path: c.SearchPath(true),
		Temporary: c.in.Temporary(), User: cmp.Or(c.in.User, sessionctx.AnonymousUser), Role: c.in.Role, PostgreSQL: c.in.PostgreSQL}
}

// describedState is the state whose definitions the catalog's functions describe.
func describedState(c bindCatalog) system.State {
	state := c.state()
	state.Meta = c.in.Definitions(state.Meta)
	return state
}

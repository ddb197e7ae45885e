package compiler

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/system"
	"skein/internal/base/rules"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/sql/bind"
	"skein/sqlstate"
)

func (c infoCatalog) FunctionOID(o *catalog.Object) int64 {
	state := c.state()
	return state.FunctionOID(o)
}

func (c infoCatalog) FunctionTexts(describer string) []bind.ObjectText {
	return system.FunctionTexts(c.describedState(), describer)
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

func (c infoCatalog) Comments() []bind.ObjectText { return system.Comments(c.describedState()) }

func (c infoCatalog) Identities() ([]bind.ObjectIdentity, error) {
	return system.Identities(c.describedState(), c.in.Schemas(""))
}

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
	return c.stateOf(c.in.Catalog(c.snapshot()))
}

func (c *binding) stateOf(meta *metastore.MetaSnapshot) system.State {
	return system.About(system.State{Meta: meta, Indexes: &c.compiler.Indexes, Path: c.SearchPath(true), Reader: &c.in.Session,
		Temporary: c.in.Temporary(), User: cmp.Or(c.in.User, sessionctx.AnonymousUser), Role: c.in.Role, PostgreSQL: c.in.Has(semantics.PostgresCatalog)}, c.sources.asked)
}

// describedState returns the state from which functions such as pg_get_viewdef take their definitions.
func (c *binding) describedState() system.State {
	return c.stateOf(c.in.Definitions(c.in.Catalog(c.snapshot())))
}

func (c infoCatalog) LooksUp() bool { return c.in.Rules.On(rules.SystemLookup) }

// Pin needs no refresh, because a scope's metadata has every acknowledged change.
func (c infoCatalog) Pin() bind.PinnedCatalog {
	compiler, in, snap := c.compiler, c.in, &cluster.Snapshot{Meta: c.snapshot().Meta}
	var directories map[string]*objectfn.Lazy
	if !c.sources.bound {
		c.sources.pinned = len(snap.Meta.Tables) + len(snap.Meta.Views) + len(snap.Meta.Retired)
		if own := in.Definitions(in.Catalog(snap)); own != snap.Meta { // The scope keeps a transaction's catalog too.
			c.sources.pinned += len(own.Tables) + len(own.Views)
		}
		if c.sources.directories == nil {
			c.sources.directories = map[string]*objectfn.Lazy{}
		}
		directories = c.sources.directories
	}
	return bind.PinnedCatalog{
		Scope: fmt.Sprintf("%t %q %q", in.Has(semantics.PostgresCatalog), in.Role, in.Schemas("")), Directories: directories,
		About: func(keys *objectfn.Keys) bind.Catalog {
			return compiler.catalog(in, &sources{former: snap, asked: keys, bound: true})
		},
	}
}

// Directory keeps the statement out of the plan cache, which does not account for the list.
func (c infoCatalog) Directory(_ context.Context, class objectfn.Class) (objectfn.Directory, error) {
	if !c.sources.bound {
		c.sources.directory = true
	}
	switch class { // A dump names functions and types through these two classes.
	case objectfn.Signature:
		return system.Signatures(c.describedState(), c.in.Schemas(""))
	case objectfn.Type:
		return system.Directory(c.describedState(), class, c.in.Schemas(""))
	}
	return system.Directory(c.state(), class, c.in.Schemas(""))
}

// Sizes polls the workers once for each statement.
func (c infoCatalog) Sizes(ctx context.Context) (own, indexes map[int64]int64) {
	state := asOwner(ctx, c.state())
	state.Status = c.sources.status
	if state.Status == nil {
		state.Status = c.compiler.cluster.Monitor.Opened(ctx, c.compiler.cluster.Monitor.Polled(ctx)).Status()
	}
	if !c.sources.bound {
		c.sources.status, c.sources.directory = state.Status, true
	}
	return system.Sizes(state)
}

func (c infoCatalog) EnumNames() []catalog.EnumName {
	return system.EnumNames(c.state(), func(o *catalog.Object) bool {
		found, _ := c.ObjectsNamed(privilege.Type, "", o.Name) // The lookup can fail only if it names a schema.
		return len(found) > 0 && found[0].ID == o.ID
	})
}

func (c infoCatalog) RoleNames() []bind.ObjectText { return system.RoleNames(c.state()) }

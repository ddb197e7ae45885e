package querybind

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/parse"
	"skein/sqlstate"
)

// StoredCatalog looks up the objects that stored SQL refers to. It checks no privileges.
type StoredCatalog struct {
	Relation func(catalog.TableID) *catalog.Table
	Object   func(catalog.ObjectID) *catalog.Object
	System   func(schema, name string) (*catalog.Table, bool)
	// Version is the cluster's active version, or 0 if it is unknown.
	Version int
}

// NewTrial returns a Binder for stored SQL that is only inspected. It reads no rows, files or settings.
func NewTrial(stmt *parse.Statement, session Session, c StoredCatalog) *Binder {
	b := New(context.Background(), stmt, session, trialCatalog{c}, nil)
	b.ReadsNoRows, b.Resolver.readsNoSettings = true, true
	return b
}

// TrialQuery binds a stored query, which is the body of function unless that is nil. It returns the plan and the columns.
func TrialQuery(b *Binder, query *catalog.View, function *catalog.Object) (planner.Node, []arrow.Field, error) {
	scope := &ViewScope{Sources: query.Sources, Objects: query.Objects, Lakes: query.Lakes}
	if function.IsMacro() {
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "the body of %s has no meaning without arguments", function)
	}
	if function != nil {
		scope.call = trialCall(function)
		node, err := b.Scalar.inliner.rows(scope, -1)
		if err != nil {
			return nil, nil, err
		}
		return b.Build.WithCTEs(node), nil, nil
	}
	scope.View = &catalog.Table{View: query}
	out, err := b.ViewQuery(query.Query, scope)
	if err != nil {
		return nil, nil, err
	}
	return b.Build.WithCTEs(out.Node), out.Fields, nil
}

// TrialLiveDefault prepares the binder for a default whose calls are live.
func TrialLiveDefault(b *Binder, calls *catalog.Calls) *ExprBinder {
	b.Env.Relations.Objects = liveFunctions{b.Env.Relations.Objects, calls}
	return b.Scalar
}

type trialCatalog struct{ stored StoredCatalog }

func (c trialCatalog) Relation(id catalog.TableID) *catalog.Table { return c.stored.Relation(id) }

func (c trialCatalog) Table(_ context.Context, schema, name string) (t *catalog.Table, _ error) {
	if c.stored.System != nil {
		t, _ = c.stored.System(schema, name)
	}
	return t, nil
}

func (c trialCatalog) Object(id catalog.ObjectID) *catalog.Object { return c.stored.Object(id) }

func (trialCatalog) TableNames(context.Context, string) []string { return nil }

func (trialCatalog) ObjectsNamed(privilege.Kind, string, string) ([]*catalog.Object, error) {
	return nil, nil
}

func (trialCatalog) RequireObject(*catalog.Object, privilege.Set, *catalog.Table) error { return nil }

func (trialCatalog) Compatibility() compat.Cluster { return compat.Cluster{Active: compat.Version} }

func (trialCatalog) Setting(_ context.Context, name string) (string, error) {
	return "", sqlstate.New(sqlstate.FeatureNotSupported, "the setting %s has no value without a session", name)
}

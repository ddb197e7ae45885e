package compiler

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

// RebindReaders rebinds the views, policies and functions that use a column whose type has changed in an altered table,
// directly or through views. Functions keep the types of their results, and so do materialized views until their refresh.
func (c *Compiler) RebindReaders(ctx context.Context, env txn.Env, altered *catalog.Table) (rebound []metastore.Rebound, _ error) {
	scope, err := c.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	in, snap := scope.ForStoredSQL(), c.cluster.Current()
	env.State = c.withClock(ctx, env)
	tables := alteredCatalog{c.catalog(in, &sources{env: env, lakes: new(fileset.Lakes)}), withFormerKey(snap.Meta, altered)}
	readers := readersIn(in.Catalog(snap))
	for queue := []*catalog.Table{altered}; len(queue) > 0; queue = queue[1:] {
		for _, r := range readers {
			query := r.New.Retyped(queue[0])
			if query == nil {
				continue
			}
			r.New = *query
			if r.bound { // Binding expands views, so it has seen all new types.
				continue
			}
			if err := r.bind(ctx, env.State, tables); err != nil {
				return nil, r.explain(altered, err)
			}
			if r.Columns != nil {
				queue = append(queue, &catalog.Table{ID: r.Relation, Columns: r.Columns})
			}
		}
	}
	for _, r := range readers {
		if r.bound {
			r.New.SourcesRetyped = r.New.Materialized && snap.Meta.Compatibility.Open(compat.DashboardViews)
			rebound = append(rebound, r.Rebound)
		}
	}
	return rebound, nil
}

// withFormerKey gives a table without a primary key its committed one. A mirror drops the key while it
// changes types, and the GROUP BY of a view may rely on it.
func withFormerKey(committed *metastore.MetaSnapshot, t *catalog.Table) *catalog.Table {
	if old, ok := committed.TableNamed(t.Schema, t.Name); ok && len(t.PrimaryKey) == 0 {
		if key := t.SameColumns(old, old.PrimaryKey); !slices.Contains(key, -1) {
			t = new(*t)
			t.PrimaryKey = key
		}
	}
	return t
}

// reader is the stored query of a view, a policy or a function.
type reader struct {
	metastore.Rebound
	relation *catalog.Table
	function *catalog.Object
	bound    bool
}

func readersIn(meta *metastore.MetaSnapshot) (all []*reader) {
	add := func(query *catalog.View, r metastore.Rebound, t *catalog.Table, o *catalog.Object) {
		if query != nil {
			r.Old, r.New = *query, *query
			all = append(all, &reader{Rebound: r, relation: t, function: o})
		}
	}
	for _, t := range slices.Concat(meta.Views, meta.Tables) {
		add(t.View, metastore.Rebound{Relation: t.ID}, t, nil)
		for _, p := range t.RowSecurity.OrEmpty().Policies {
			add(p.Using, metastore.Rebound{Relation: t.ID, Policy: p.Name}, t, nil)
			add(p.Check, metastore.Rebound{Relation: t.ID, Policy: p.Name, Check: true}, t, nil)
		}
	}
	for _, o := range meta.Objects {
		if o.Function != nil {
			add(&o.Function.Body, metastore.Rebound{Function: o.ID}, nil, o)
		}
	}
	return all
}

// UsedColumns returns the names of a table's columns that a view, a function or a policy uses.
func UsedColumns(meta *metastore.MetaSnapshot, t *catalog.Table) []string {
	return columnsUsedBy(readersIn(meta), t)
}

func columnsUsedBy(readers []*reader, t *catalog.Table) (names []string) {
	for _, r := range readers {
		for _, source := range r.Old.Sources {
			if source.Table != t.ID {
				continue
			}
			for _, c := range source.Columns {
				if at := c.Ordinal(t); at >= 0 && c.Used() && !slices.Contains(names, t.Columns[at].Name) {
					names = append(names, t.Columns[at].Name)
				}
			}
		}
	}
	return names
}

func (r *reader) bind(ctx context.Context, state stmtstate.State, tables bind.Catalog) error {
	r.bound = true
	columns, err := bind.Rebind(state.Context(ctx), tables, &r.New, r.relation, r.function)
	if err == nil && r.function == nil && r.relation.HasFrozenPeriods() {
		return CheckExact(r.relation.Columns, columns)
	}
	if err != nil || r.function != nil || r.relation.Kind() != catalog.KindView {
		return err
	}
	if len(columns) != len(r.relation.Columns) {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "its query would return %d columns", len(columns))
	}
	for i := range columns {
		columns[i].ID = r.relation.ColumnID(i)
	}
	r.Columns = columns
	return nil
}

// CheckExact refuses new column types that would round the frozen values of a rollup.
func CheckExact(stored, wanted []catalog.Column) error {
	for i := range min(len(stored), len(wanted)) {
		if rounds(stored[i].Type, wanted[i].Type) {
			return sqlstate.New(sqlstate.DependentObjects, "double precision would round the frozen values of column %q, unlike numeric", stored[i].Name)
		}
	}
	return nil
}

// rounds reports whether a conversion makes a double of a number with more digits, at any depth.
func rounds(from, to arrow.DataType) (found bool) {
	if coltype.IsNested(from) {
		coltype.PartsMatch(from, to, func(from, to arrow.DataType) bool {
			found = rounds(from, to)
			return !found
		})
		return found
	}
	fitsDouble := []arrow.Type{arrow.INT8, arrow.INT16, arrow.INT32, arrow.FLOAT32, arrow.FLOAT64}
	return to.ID() == arrow.FLOAT64 && !slices.Contains(fitsDouble, from.ID())
}

// explain names the reader in an error of its query.
func (r *reader) explain(altered *catalog.Table, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}
	var name string
	switch {
	case r.function != nil:
		name = r.function.String()
	case r.Policy != "":
		name = fmt.Sprintf("policy %q on table %s", r.Policy, r.relation.QualifiedName())
	default:
		name = fmt.Sprintf("%s %s", r.relation.Kind(), r.relation.QualifiedName())
	}
	code := cause.Code
	if blamesStatement(err) {
		code = sqlstate.DependentObjects
	}
	return sqlstate.New(code, "cannot change the column types of table %s, because %s would fail: %s", altered.QualifiedName(), name, cause.Message).
		WithHint("Change or drop %s in Skein.", name)
}

// alteredCatalog is a bindCatalog with the new definition of one table. The queries that are bound with it do not run,
// so it checks no privileges except the one on files, because binding itself reads files.
type alteredCatalog struct {
	*bindCatalog
	altered *catalog.Table
}

func (c alteredCatalog) Relation(id catalog.TableID) *catalog.Table {
	if id == c.altered.ID {
		return c.altered
	}
	return c.bindCatalog.Relation(id)
}

func (c alteredCatalog) Require(t *catalog.Table, wanted privilege.Set, view *catalog.Table) error {
	if t != nil {
		return nil
	}
	return c.bindCatalog.Require(nil, wanted, view)
}

func (alteredCatalog) RequireColumns(*catalog.Table, privilege.Set, *catalog.Table, []int) error {
	return nil
}

func (alteredCatalog) RequireObject(*catalog.Object, privilege.Set, *catalog.Table) error { return nil }

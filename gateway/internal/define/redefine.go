package define

import (
	"context"
	"errors"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/internal/semantics"
	"skein/sql/bind"
	"skein/sqlstate"
)

// DuckDB binds a view at each use, so a script can drop or replace whatever a view reads. Skein binds a view once. In DuckDB's
// dialect it therefore defines the views above such a change again, in the same transaction. A view whose query no longer
// fits stays unresolved, until a later statement creates what it lacks.
//
// A view that other roles or objects use, directly or through views, never gains a column in this way and is never left
// unresolved: the statement fails instead. A replacement that PostgreSQL's rules allow leaves the views as they are.

// redefinition is the work on the views above one change of the catalog.
type redefinition struct {
	*Executor
	before *metastore.MetaSnapshot
	role   string
	views  []compiler.DependentView
}

// redefinesViews reports whether a session has that behavior.
func (e *Executor) redefinesViews(in *sessionctx.Scope) bool {
	return in.Has(semantics.ReplaceAnyView) && e.cluster.Current().Meta.Compatibility.Open(compat.NewerForms)
}

// mayRedefine returns the test of whether the caller could run CREATE OR REPLACE on a view.
func mayRedefine(env txn.Env, in *sessionctx.Scope, meta *metastore.MetaSnapshot) func(*catalog.Table) bool {
	access := meta.AccessOf(in.Role)
	return func(v *catalog.Table) bool {
		return in.Visible(v) && access.OwnTable(v) == nil && checkReadOnlyRelation(env.State, v) == nil
	}
}

// viewsAbove prepares the redefinition of the views that read some relations or macros. It has no views in another dialect.
func (e *Executor) viewsAbove(ctx context.Context, env txn.Env, ids ...catalog.TableID) (*redefinition, error) {
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	r := &redefinition{Executor: e, before: e.txns.Catalog(env.Tx), role: in.Role}
	if len(ids) > 0 && e.redefinesViews(in) {
		r.views = compiler.DependentViews(r.before, ids, in.Role, mayRedefine(env, in, r.before))
	}
	return r, nil
}

// callsMacro reports whether one of the views calls a macro, whose result may change with any column.
func (r *redefinition) callsMacro() bool {
	isMacro := func(use catalog.ObjectUse) bool { return r.before.Object(use.ID).IsMacro() }
	return slices.ContainsFunc(r.views, func(v compiler.DependentView) bool { return slices.ContainsFunc(v.View.Objects, isMacro) })
}

// keepsUsedColumns reports whether next has each column that the views use of old, with the same type.
func (r *redefinition) keepsUsedColumns(old, next *catalog.Table) bool {
	isLost := func(c catalog.ViewColumn) bool {
		was := c.Ordinal(old)
		if !c.Used() || was < 0 {
			return false
		}
		at := next.Column(old.Columns[was].Name)
		return at < 0 || catalog.TypeName(next.Columns[at].Type) != c.Type
	}
	losesColumn := func(s catalog.ViewSource) bool { return s.Table == old.ID && slices.ContainsFunc(s.Columns, isLost) }
	return !slices.ContainsFunc(r.views, func(v compiler.DependentView) bool { return slices.ContainsFunc(v.View.Sources, losesColumn) })
}

// around runs a change while no view depends on what it changes, and then defines the views again.
func (r *redefinition) around(ctx context.Context, env txn.Env, change func(context.Context, txn.Env) error) error {
	if len(r.views) == 0 {
		return change(ctx, env)
	}
	return r.atomically(ctx, env, func(ctx context.Context, env txn.Env) error {
		unresolved := make([]*catalog.Table, len(r.views))
		for i, v := range slices.Backward(r.views) {
			unresolved[i] = bind.UnresolvedView(v.Table, r.query(v.Table, nil), ownersBeneath(r.before, v.Table), v.Needed)
			if err := r.reshape(ctx, env, v.Table, unresolved[i]); err != nil {
				return err
			}
		}
		if err := change(ctx, env); err != nil {
			return err
		}
		for i, v := range r.views {
			if err := r.redefine(ctx, env, v, unresolved[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

func (r *redefinition) query(v *catalog.Table, successor func(*catalog.Table) *catalog.Table) string {
	stored := bind.StoredCatalog{Relation: r.before.Relation, Object: r.before.Object, System: system.Lookup, Version: r.before.Compatibility.Active}
	return bind.Redefinition(stored, v, successor)
}

// redefine replaces the unresolved form of a view. Each star stands for the new columns. If that does not fit, or the view is
// protected, it stands for the former columns with their new types.
func (r *redefinition) redefine(ctx context.Context, env txn.Env, v compiler.DependentView, unresolved *catalog.Table) (err error) {
	now := r.txns.Catalog(env.Tx)
	successor := func(t *catalog.Table) *catalog.Table {
		if next, ok := now.TableNamed(t.Schema, t.Name); ok {
			return next
		}
		next, _ := now.ViewNamed(t.Schema, t.Name)
		return next
	}
	var view *catalog.Table
	misfit := true
	if v.Protected {
		err = r.checkUsedColumns(v.Table, successor)
	} else {
		view, misfit, err = r.compiler.RedefineView(ctx, env, unresolved, bind.UnresolvedQuery(unresolved))
	}
	if lostColumn := v.Protected && err != nil; misfit && !lostColumn {
		view, misfit, err = r.compiler.RedefineView(ctx, env, unresolved, r.query(v.Table, successor))
	}
	if err == nil && v.Protected && !sameColumnNames(v.Table, view) {
		misfit, err = true, sqlstate.New(sqlstate.InvalidObjectDefinition, "a macro would give it other columns")
	}
	if err == nil {
		if err := r.checkFunctions(now, v.Table, view); err != nil {
			return err
		}
		err = r.reshape(ctx, env, unresolved, view)
		misfit = sqlstate.CodeOf(err) == sqlstate.DependentObjects
	}
	switch {
	case !misfit:
		return err
	case v.Protected:
		cause, _ := errors.AsType[*sqlstate.Error](err)
		return sqlstate.New(sqlstate.DependentObjects, "view %s, which other roles or objects use, would fail: %s", v.QualifiedName(), cause.Message).
			WithHint("Use CREATE OR REPLACE and keep what the view reads, or change or drop the view first.")
	}
	return nil
}

func sameColumnNames(a, b *catalog.Table) bool {
	return slices.EqualFunc(a.Columns, b.Columns, func(x, y catalog.Column) bool { return x.Name == y.Name })
}

// checkUsedColumns fails if a source has lost a column that a view uses. In a subquery, its name could otherwise come to mean
// an outer column, which would void a filter.
func (r *redefinition) checkUsedColumns(v *catalog.Table, successor func(*catalog.Table) *catalog.Table) error {
	for _, source := range v.View.Sources {
		old := r.before.Relation(source.Table)
		if old == nil {
			continue
		}
		next := successor(old)
		for _, c := range source.Columns {
			if was := c.Ordinal(old); next != nil && c.Used() && was >= 0 && next.Column(old.Columns[was].Name) < 0 {
				return sqlstate.New(sqlstate.UndefinedColumn, "%s has no column %q", next.QualifiedName(), old.Columns[was].Name)
			}
		}
	}
	return nil
}

// checkFunctions refuses a definition that newly calls another role's function. That role could otherwise take over a call by
// adding an overload.
func (r *redefinition) checkFunctions(now *metastore.MetaSnapshot, old, view *catalog.Table) error {
	known := old.View.Uses(nil)
	for _, id := range view.View.Uses(nil) {
		o := now.Object(id)
		if o == nil || o.Function == nil || slices.Contains(known, id) {
			continue
		}
		if owner := o.ACL.OwnerName(); owner != old.ACL.OwnerName() && owner != r.role {
			return sqlstate.New(sqlstate.DependentObjects, "view %s would now call function %s of another role", old.QualifiedName(), o.QualifiedName()).
				WithHint("Drop that function, or change or drop the view first.")
		}
	}
	return nil
}

// ownersBeneath returns the other roles that own the relations, functions and types which a view names.
func ownersBeneath(meta *metastore.MetaSnapshot, v *catalog.Table) (roles []string) {
	for _, source := range v.View.Sources {
		if t := meta.Relation(source.Table); t != nil {
			roles = append(roles, t.ACL.OwnerName())
		}
	}
	for _, use := range v.View.Objects {
		if o := meta.Object(use.ID); o != nil {
			roles = append(roles, o.ACL.OwnerName())
		}
	}
	slices.Sort(roles)
	return slices.DeleteFunc(slices.Compact(roles), func(role string) bool { return role == v.ACL.OwnerName() })
}

// resolve defines an unresolved view again. misfit says that its query does not fit its sources or its readers, or that a name
// has come to mean an object of a role which the view does not trust.
func (e *Executor) resolve(ctx context.Context, env txn.Env, unresolved *catalog.Table) (misfit bool, _ error) {
	view, misfit, err := e.compiler.RedefineView(ctx, env, unresolved, bind.UnresolvedQuery(unresolved))
	if err != nil {
		return misfit, err
	}
	if bind.IsShared(unresolved) && !sameColumnNames(unresolved, view) { // Its grants were made for the columns that it shows.
		return true, nil
	}
	meta, trusted := e.txns.Catalog(env.Tx), bind.TrustedRoles(unresolved)
	if slices.ContainsFunc(ownersBeneath(meta, view), func(role string) bool { return !slices.Contains(trusted, role) }) {
		return true, nil
	}
	if slices.ContainsFunc(view.View.Objects, func(use catalog.ObjectUse) bool { return meta.Object(use.ID).IsMacro() }) {
		if _, err := e.compiler.Compile(ctx, env, "TABLE "+unresolved.QualifiedName()); err != nil { // A read checks the owners beneath macros.
			return true, err
		}
	}
	err = e.reshape(ctx, env, unresolved, view)
	return sqlstate.CodeOf(err) == sqlstate.DependentObjects, err
}

// reshape replaces a view by one with any columns.
func (e *Executor) reshape(ctx context.Context, env txn.Env, old, view *catalog.Table) error {
	view = new(*view)
	if err := e.authorizeCreate(ctx, env, view, true); err != nil {
		return err
	}
	request := metastore.CreateView{View: view, Replace: true, Reshapes: old.View.Query}
	if env.Tx == nil {
		return e.ddl.Define(ctx, nil, metastore.CatalogChange{View: &request})
	}
	return env.Tx.Write(ctx, env.State, func(ctx context.Context) error {
		return env.Tx.Catalog.Define(ctx, metastore.CatalogChange{View: &request})
	})
}

// ResolveViews defines the caller's unresolved views again, if their queries now fit. It follows a statement that has
// succeeded, so a failure is only a notice. Such a view can be read in any case.
func (e *Executor) ResolveViews(ctx context.Context, env txn.Env) {
	if err := e.resolveViews(ctx, env); err != nil {
		notice.From(ctx).Add("a view that had lost a table or a column could not be defined again: " + err.Error())
	}
}

func (e *Executor) resolveViews(ctx context.Context, env txn.Env) error {
	meta := e.txns.Catalog(env.Tx)
	var waiting []*catalog.Table
	for _, v := range meta.Views {
		if bind.UnresolvedQuery(v) != "" {
			waiting = append(waiting, v)
		}
	}
	if waiting == nil {
		return nil
	}
	in, err := e.sessions.Scope(ctx, env)
	if err != nil || !e.redefinesViews(in) {
		return err
	}
	eligible := mayRedefine(env, in, meta)
	waiting = slices.DeleteFunc(waiting, func(v *catalog.Table) bool { return v.ACL.OwnerName() != in.Role || !eligible(v) })
	for before := len(waiting) + 1; len(waiting) < before; { // A view may wait for a later one.
		before = len(waiting)
		var misfits []*catalog.Table
		for _, v := range waiting {
			if misfit, err := e.resolve(ctx, env, v); misfit {
				misfits = append(misfits, v)
			} else if err != nil {
				return err
			}
		}
		waiting = misfits
	}
	return nil
}

// publish makes a hidden table visible. If it replaces a table with other columns, the views above follow.
func (e *Executor) publish(ctx context.Context, env txn.Env, t *catalog.Table, replace bool) error {
	publish := func(ctx context.Context, env txn.Env) error { return e.publishBeneathViews(ctx, env, t, replace) }
	if old, ok := e.txns.Catalog(env.Tx).TableNamed(t.Schema, t.Name); ok && bind.SameColumns(old, t) {
		return publish(ctx, env)
	}
	return e.keepingMacroCallers(ctx, env, named(t.Name), publish)
}

func (e *Executor) publishBeneathViews(ctx context.Context, env txn.Env, t *catalog.Table, replace bool) error {
	publish := func(ctx context.Context, env txn.Env) error { return e.ddl.PublishTable(ctx, env, t, replace) }
	old, ok := e.txns.Catalog(env.Tx).TableNamed(t.Schema, t.Name)
	if !ok || !replace || t.View != nil || bind.SameColumns(old, t) {
		return publish(ctx, env)
	}
	above, err := e.viewsAbove(ctx, env, old.ID)
	if err != nil {
		return err
	}
	if above.keepsUsedColumns(old, t) && !above.callsMacro() {
		return publish(ctx, env)
	}
	return above.around(ctx, env, publish)
}

// reshapeView runs a CREATE OR REPLACE VIEW that changes the columns, in DuckDB's dialect. It reports false for any other.
func (e *Executor) reshapeView(ctx context.Context, env txn.Env, b *bind.CreateView) (done bool, _ error) {
	in, err := e.sessions.Scope(ctx, env)
	if err != nil || !b.Replace || !e.redefinesViews(in) {
		return false, err
	}
	view := *b.View
	if b.Temporary && in.Temporary() != nil {
		view.Temporary, view.Schema = in.Temporary(), in.Temporary().TempSchema()
	}
	old, ok := e.txns.Catalog(env.Tx).ViewNamed(view.Schema, view.Name)
	if !ok || bind.SameColumns(old, &view) {
		return false, nil
	}
	above, err := e.viewsAbove(ctx, env, old.ID)
	if err != nil {
		return false, err
	}
	closesCycle := func(s catalog.ViewSource) bool {
		return s.Table == old.ID || slices.ContainsFunc(above.views, func(v compiler.DependentView) bool { return v.ID == s.Table })
	}
	if slices.ContainsFunc(view.View.Sources, closesCycle) { // The meta group refuses that.
		return true, e.defineView(ctx, env, b)
	}
	onlyAppends := len(view.Columns) > len(old.Columns) && bind.SameColumns(old, &catalog.Table{Columns: view.Columns[:len(old.Columns)]})
	if onlyAppends && !above.callsMacro() {
		return false, nil
	}
	return true, above.around(ctx, env, func(ctx context.Context, env txn.Env) error { return e.reshape(ctx, env, old, &view) })
}

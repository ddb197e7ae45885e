package compiler

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/sql/bind"
	"skein/sqlstate"
)

// DependentView is a view that must be defined again after something beneath it has changed.
type DependentView struct {
	*catalog.Table
	// Needed says that a materialized view, a function, a policy or a view that is not defined again reads the view.
	Needed bool
	// Protected says that the view, or one above it, is needed, has grants or has another owner than the caller.
	Protected bool
}

// DependentViews returns the views that read some relations or macros, directly or through views and macros. Each view
// follows those that it reads. Only the views that eligible accepts count.
// Relations and macros draw their ids from one counter.
func DependentViews(meta *metastore.MetaSnapshot, roots []catalog.TableID, role string, eligible func(*catalog.Table) bool) (views []DependentView) {
	readersOf := map[catalog.TableID][]*reader{}
	for _, r := range readersIn(meta) {
		for _, source := range r.Old.Sources {
			readersOf[source.Table] = append(readersOf[source.Table], r)
		}
		for _, use := range r.Old.Objects {
			readersOf[catalog.TableID(use.ID)] = append(readersOf[catalog.TableID(use.ID)], r)
		}
		if r.function.IsMacro() && !staging.IsSchema(r.function.Schema) { // A restore has staged it to read what replaces the roots.
			relations, objects := system.MacroTargets(meta, r.function)
			for _, t := range relations {
				readersOf[t.ID] = append(readersOf[t.ID], r)
			}
			for _, o := range objects {
				readersOf[catalog.TableID(o.ID)] = append(readersOf[catalog.TableID(o.ID)], r)
			}
		}
	}
	type demand struct{ needed, protected bool } // what the readers of a view or macro ask of it
	seen := map[catalog.TableID]demand{}
	for _, id := range roots {
		seen[id] = demand{}
	}
	var visit func(id catalog.TableID) demand
	visit = func(id catalog.TableID) (all demand) {
		for _, r := range readersOf[id] {
			v, isMacro := r.relation, r.function.IsMacro()
			var readerID catalog.TableID
			if isMacro {
				readerID = catalog.TableID(r.function.ID)
			} else if v != nil {
				readerID = v.ID
			}
			above, isSeen := seen[readerID]
			switch {
			case isSeen && r.Policy == "":
			case isMacro:
				seen[readerID] = demand{}
				above = visit(readerID)
				seen[readerID] = above
			case v == nil || v.Kind() != catalog.KindView || !eligible(v):
				above = demand{needed: true, protected: true}
			default:
				seen[readerID] = demand{}
				own := visit(readerID) // It appends the readers of v first.
				above = demand{protected: own.protected || bind.IsShared(v) || v.ACL.OwnerName() != role}
				seen[readerID] = above
				views = append(views, DependentView{Table: v, Needed: own.needed, Protected: above.protected})
			}
			all = demand{needed: all.needed || above.needed, protected: all.protected || above.protected}
		}
		return all
	}
	for _, id := range roots {
		visit(id)
	}
	slices.Reverse(views)
	return views
}

// RedefineView is bind.RedefineView with the caller's catalog. It checks no privileges on tables, because each read of the
// view does. misfit says that the error is one of the query, as opposed to a failure of the cluster.
func (c *Compiler) RedefineView(ctx context.Context, env txn.Env, view *catalog.Table, query string) (_ *catalog.Table, misfit bool, _ error) {
	scope, err := c.sessions.Scope(ctx, env)
	if err != nil {
		return nil, false, err
	}
	env.State = c.withClock(ctx, env)
	tables := alteredCatalog{c.catalog(scope.ForRedefinition(view), &sources{env: env, lakes: new(fileset.Lakes)}), &catalog.Table{}}
	redefined, err := bind.RedefineView(env.State.Context(ctx), tables, view, query)
	return redefined, err != nil && isMisfit(err), err
}

// isMisfit also counts a file that is missing, or that the role may not read.
func isMisfit(err error) bool {
	code := sqlstate.CodeOf(err)
	return blamesStatement(err) || code == sqlstate.InsufficientPrivilege || code == sqlstate.UndefinedFile
}

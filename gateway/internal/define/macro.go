package define

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sqlstate"
)

// CreateMacro runs CREATE MACRO.
func (e *Executor) CreateMacro(ctx context.Context, env txn.Env, b *bind.CreateMacro) error {
	first := &b.Overloads[0]
	place := catalog.Table{Schema: first.Schema}
	owner, err := e.sessions.AssignOwner(ctx, &place, b.Temporary)
	if err != nil {
		return err
	}
	former := slices.DeleteFunc(slices.Clone(metastore.ObjectsNamed(e.txns.Catalog(env.Tx), place.Schema, first.Name)),
		func(o *catalog.Object) bool { return !o.IsMacro() })
	switch {
	case len(former) > 0 && b.IfNotExists:
		return nil
	case len(former) > 0 && !b.Replace:
		return sqlstate.New(sqlstate.DuplicateFunction, "macro %s already exists", former[0].QualifiedName()).WithHint("Use CREATE OR REPLACE MACRO.")
	}
	above, err := e.viewsAbove(ctx, env, idsOf(former)...)
	if err != nil {
		return err
	}
	change := func(ctx context.Context, env txn.Env) error {
		return e.replaceMacros(ctx, env, &place, former, b.Overloads)
	}
	err = e.keepingMacroCallers(ctx, env, named(first.Name), func(ctx context.Context, env txn.Env) error {
		return e.atomically(ctx, env, func(ctx context.Context, env txn.Env) error { return above.around(ctx, env, change) })
	})
	if err != nil {
		return err
	}
	return e.sessions.CheckOwner(owner)
}

// replaceMacros puts overloads into the schema of place. One that can replace a former overload keeps its grants and comment.
// The other former ones are dropped.
func (e *Executor) replaceMacros(ctx context.Context, env txn.Env, place *catalog.Table, former []*catalog.Object, overloads []catalog.Object) error {
	former, overloads = slices.Clone(former), slices.Clone(overloads)
	for i := range overloads {
		o := &overloads[i]
		o.Schema, o.Temporary = place.Schema, place.Temporary
		fits := func(old *catalog.Object) bool { return old.SameSignature(o) && old.Function.BrokenBy(o.Function) == "" }
		if at := slices.IndexFunc(former, fits); at >= 0 {
			o.ID, o.Revision, o.Comment = former[at].ID, former[at].Revision, former[at].Comment
			former = slices.Delete(former, at, at+1)
		}
	}
	if err := e.removeObjects(ctx, env, &bind.DropObjects{Objects: former}); err != nil {
		return err
	}
	for _, o := range overloads {
		if err := e.storeObject(ctx, env, metastore.DefineObject{Object: o}); err != nil {
			return err
		}
	}
	return nil
}

// idsOf returns the ids of objects, which are distinct from those of all relations.
func idsOf(objects []*catalog.Object) (ids []catalog.TableID) {
	for _, o := range objects {
		ids = append(ids, catalog.TableID(o.ID))
	}
	return ids
}

package define

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/schema/opclass"
	"skein/sql/bind"
)

// DefineObject runs CREATE or ALTER of a function or a type.
func (e *Executor) DefineObject(ctx context.Context, env txn.Env, b *bind.DefineObject) error {
	old, changed := e.txns.Catalog(env.Tx).Object(b.Object.ID), named(b.Object.Name)
	if err := checkNoMember(old); err != nil {
		return err
	}
	if old != nil {
		changed.names = append(changed.names, old.Name)
	}
	return e.keepingMacroCallers(ctx, env, changed, func(ctx context.Context, env txn.Env) error {
		return e.storeObject(ctx, env, metastore.DefineObject{Object: b.Object})
	})
}

// checkObjectKind refuses a kind of object that the previous release cannot read.
func (e *Executor) checkObjectKind(o *catalog.Object) error {
	switch {
	case o.IsRoutine():
		return e.cluster.RequireGate(compat.Routines, "a procedure or a PL/pgSQL function")
	case o.Domain != nil:
		return e.cluster.RequireGate(compat.Domains, "a domain")
	case opclass.IsExtension(o.ExtensionName()):
		return e.cluster.RequireGate(compat.IndexMethods, "the extension "+o.ExtensionName())
	case o.ExtensionName() != "":
		return e.cluster.RequireGate(compat.Extensions, "an extension")
	case o.IsMacro():
		return e.cluster.RequireGate(compat.NewerForms, "a macro")
	case o.Function != nil && o.Function.Unresolved:
		return e.cluster.RequireGate(compat.DefinitionSettings, "a function with an unresolved body")
	case o.IsDefiner():
		return e.cluster.RequireGate(compat.SecurityDefiner, "SECURITY DEFINER")
	}
	return nil
}

// storeObject checks the caller's privileges, and completes and sends a request.
func (e *Executor) storeObject(ctx context.Context, env txn.Env, request metastore.DefineObject) error {
	if err := e.checkObjectKind(&request.Object); err != nil {
		return err
	}
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return err
	}
	if request.Object.Enum != nil {
		request.Mirror = e.relabelingMirror(in, request.Object.ID)
	}
	if f := request.Object.Function; f != nil && f.Quoted && !e.cluster.Current().Meta.Compatibility.Open(compat.DefinitionSettings) {
		request.Object.Function = new(*f)
		request.Object.Function.Quoted = false
	}
	err = e.sessions.Check(ctx, env, func(a metastore.Access) error {
		o := &request.Object
		o.ACL = privilege.OwnedBy(a.Name)
		if old := e.txns.Catalog(env.Tx).Object(o.ID); old != nil { // If the object is gone, the meta group reports that.
			if err := a.OwnObject(old); err != nil || old.Schema == o.Schema && old.Name == o.Name {
				return err
			}
		}
		if o.Temporary != nil {
			return a.Database(privilege.Temporary)
		}
		return a.Schema(o.Schema, privilege.Create)
	})
	if err != nil {
		return err
	}
	return e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{Object: &request})
}

// DropObjects runs DROP of functions or types.
func (e *Executor) DropObjects(ctx context.Context, env txn.Env, b *bind.DropObjects) error {
	for _, o := range b.Objects {
		if err := checkNoMember(o); err != nil {
			return err
		}
	}
	drop := func(ctx context.Context, env txn.Env) error { return e.dropBeneathViews(ctx, env, b) }
	return e.keepingMacroCallers(ctx, env, subject{names: namesOf(b.Objects), cascade: b.Cascade}, drop)
}

func namesOf(objects []*catalog.Object) (names []string) {
	for _, o := range objects {
		names = append(names, o.Name)
	}
	return names
}

func (e *Executor) dropBeneathViews(ctx context.Context, env txn.Env, b *bind.DropObjects) error {
	if b.Cascade || slices.ContainsFunc(b.Objects, func(o *catalog.Object) bool { return !o.IsMacro() }) {
		return e.removeObjects(ctx, env, b)
	}
	above, err := e.viewsAbove(ctx, env, idsOf(b.Objects)...)
	if err != nil {
		return err
	}
	return above.around(ctx, env, func(ctx context.Context, env txn.Env) error { return e.removeObjects(ctx, env, b) })
}

func (e *Executor) removeObjects(ctx context.Context, env txn.Env, b *bind.DropObjects) error {
	request := metastore.DropRelations{IfExists: b.IfExists, Cascade: b.Cascade}
	for _, o := range b.Objects {
		if err := e.sessions.Check(ctx, env, func(a metastore.Access) error { return mayDrop(a, o.String(), o.Schema, o.ACL) }); err != nil {
			return err
		}
		request.Objects = append(request.Objects, o.ID)
	}
	statements, err := e.columnDrops(ctx, env, b)
	if err != nil {
		return err
	}
	if statements != nil {
		return e.dropWithColumns(ctx, env, statements, func(ctx context.Context, env txn.Env) error {
			return env.Tx.Catalog.Define(ctx, metastore.CatalogChange{Drop: &request})
		})
	}
	if len(b.Objects) == 0 {
		return nil
	}
	return e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{Drop: &request})
}

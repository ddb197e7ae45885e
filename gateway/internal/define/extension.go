package define

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/sql/bind"
	"skein/sqlstate"
)

// extensionMembers returns the functions of an extension. It fails if there are none, unless the extension is optional.
func (e *Executor) extensionMembers(ctx context.Context, env txn.Env, name string, optional bool) ([]*catalog.Object, error) {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	members := catalog.ExtensionMembers(e.txns.Catalog(env.Tx).Objects, name)
	if members == nil && !optional {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "extension %q does not exist", name)
	}
	return members, nil
}

// CreateExtension runs CREATE EXTENSION.
func (e *Executor) CreateExtension(ctx context.Context, env txn.Env, b *bind.CreateExtension) error {
	switch members, err := e.extensionMembers(ctx, env, b.Name, true); {
	case err != nil || members != nil && b.IfNotExists:
		return err
	case members != nil:
		return sqlstate.New(sqlstate.DuplicateObject, "extension %q already exists", b.Name)
	}
	if err := e.sessions.Check(ctx, env, func(a metastore.Access) error { return a.Database(privilege.Create) }); err != nil {
		return err
	}
	err := e.storeObjects(ctx, env, b.Functions)
	if err != nil && b.IfNotExists && env.Tx == nil { // Another session may have been faster.
		if _, missing := e.extensionMembers(ctx, env.In(nil), b.Name, false); missing == nil {
			return nil
		}
	}
	return err
}

// AlterExtension runs ALTER EXTENSION.
func (e *Executor) AlterExtension(ctx context.Context, env txn.Env, b *bind.AlterExtension) error {
	members, err := e.extensionMembers(ctx, env, b.Name, false)
	if err != nil {
		return err
	}
	var changed []catalog.Object
	for _, member := range members {
		o, f, x := *member, *member.Function, *member.Function.Extension
		if b.Comment != nil {
			x.Comment = *b.Comment
		}
		o.Schema, o.Function, f.Extension = cmp.Or(b.Schema, o.Schema), &f, &x
		changed = append(changed, o)
	}
	store := func(ctx context.Context, env txn.Env) error { return e.storeObjects(ctx, env, changed) }
	return e.keepingMacroCallers(ctx, env, named(namesOf(members)...), store)
}

func (e *Executor) storeObjects(ctx context.Context, env txn.Env, objects []catalog.Object) error {
	return e.atomically(ctx, env, func(ctx context.Context, env txn.Env) error {
		for _, o := range objects {
			if err := e.storeObject(ctx, env, metastore.DefineObject{Object: o}); err != nil {
				return err
			}
		}
		return nil
	})
}

// DropExtensions runs DROP EXTENSION.
func (e *Executor) DropExtensions(ctx context.Context, env txn.Env, b *bind.DropExtensions) error {
	drop := &bind.DropObjects{IfExists: b.IfExists, Cascade: b.Cascade}
	for _, name := range b.Names {
		members, err := e.extensionMembers(ctx, env, name, b.IfExists)
		if err != nil {
			return err
		}
		drop.Objects = append(drop.Objects, members...)
	}
	remove := func(ctx context.Context, env txn.Env) error { return e.removeObjects(ctx, env, drop) }
	return e.keepingMacroCallers(ctx, env, subject{names: namesOf(drop.Objects), cascade: b.Cascade}, remove)
}

// checkNoMember refuses to change or drop one function of an extension, except while a restore moves it into place. o may be nil.
func checkNoMember(o *catalog.Object) error {
	if o == nil || o.ExtensionName() == "" || staging.IsSchema(o.Schema) {
		return nil
	}
	return sqlstate.New(sqlstate.DependentObjects, "cannot change or drop %s because extension %q requires it", o, o.ExtensionName()).
		WithHint("Use ALTER EXTENSION or DROP EXTENSION.")
}

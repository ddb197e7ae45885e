package statement

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/staging"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.CreateExtension]{kind: "ddl", transactional: true, exec: createExtension})
	register(handler[*bind.AlterExtension]{kind: "ddl", transactional: true, exec: alterExtension})
	register(handler[*bind.DropExtensions]{kind: "ddl", transactional: true, exec: dropExtensions})
}

// extensionMembers returns the functions of an extension. It fails if there are none, unless the extension is optional.
func extensionMembers(ctx context.Context, tx *txn.Transaction, e *Executor, name string, optional bool) ([]*catalog.Object, error) {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	members := catalog.ExtensionMembers(e.txns.Catalog(tx).Objects, name)
	if members == nil && !optional {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "extension %q does not exist", name)
	}
	return members, nil
}

func createExtension(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.CreateExtension) error {
	switch members, err := extensionMembers(ctx, tx, e, b.Name, true); {
	case err != nil || members != nil && b.IfNotExists:
		return err
	case members != nil:
		return sqlstate.New(sqlstate.DuplicateObject, "extension %q already exists", b.Name)
	}
	if err := e.check(ctx, tx, func(a metastore.Access) error { return a.Database(privilege.Create) }); err != nil {
		return err
	}
	err := storeObjects(ctx, tx, e, b.Functions)
	if err != nil && b.IfNotExists && tx == nil { // Another session may have been faster.
		if _, missing := extensionMembers(ctx, nil, e, b.Name, false); missing == nil {
			return nil
		}
	}
	return err
}

func alterExtension(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.AlterExtension) error {
	members, err := extensionMembers(ctx, tx, e, b.Name, false)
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
	return storeObjects(ctx, tx, e, changed)
}

func storeObjects(ctx context.Context, tx *txn.Transaction, e *Executor, objects []catalog.Object) error {
	return atomically(ctx, tx, e, func(ctx context.Context, tx *txn.Transaction) error {
		for _, o := range objects {
			if err := storeObject(ctx, tx, e, metastore.DefineObject{Object: o}); err != nil {
				return err
			}
		}
		return nil
	})
}

func dropExtensions(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.DropExtensions) error {
	drop := &bind.DropObjects{IfExists: b.IfExists, Cascade: b.Cascade}
	for _, name := range b.Names {
		members, err := extensionMembers(ctx, tx, e, name, b.IfExists)
		if err != nil {
			return err
		}
		drop.Objects = append(drop.Objects, members...)
	}
	return removeObjects(ctx, tx, e, drop)
}

// checkNoMember refuses to change or drop one function of an extension, except while a restore moves it into place. o may be nil.
func checkNoMember(o *catalog.Object) error {
	if o == nil || o.ExtensionName() == "" || staging.IsSchema(o.Schema) {
		return nil
	}
	return sqlstate.New(sqlstate.DependentObjects, "cannot change or drop %s because extension %q requires it", o, o.ExtensionName()).
		WithHint("Use ALTER EXTENSION or DROP EXTENSION.")
}

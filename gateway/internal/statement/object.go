package statement

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.DefineObject]{kind: "ddl", transactional: true, exec: defineObject})
	register(handler[*bind.DropObjects]{kind: "ddl", transactional: true, exec: dropObjects})
}

func defineObject(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.DefineObject) error {
	if err := checkNoMember(e.txns.Catalog(tx).Object(b.Object.ID)); err != nil {
		return err
	}
	return storeObject(ctx, tx, e, metastore.DefineObject{Object: b.Object})
}

// checkObjectKind refuses a kind of object that the previous release cannot read.
func checkObjectKind(e *Executor, o *catalog.Object) error {
	switch {
	case o.Domain != nil:
		return requireGate(e, compat.Domains, "a domain")
	case o.ExtensionName() != "":
		return requireGate(e, compat.Extensions, "an extension")
	case o.Function != nil && o.Function.Unresolved:
		return requireGate(e, compat.DefinitionSettings, "a function with an unresolved body")
	case o.IsDefiner():
		return requireGate(e, compat.SecurityDefiner, "SECURITY DEFINER")
	}
	return nil
}

// storeObject checks the caller's privileges, and completes and sends a request.
func storeObject(ctx context.Context, tx *txn.Transaction, e *Executor, request metastore.DefineObject) error {
	if err := checkObjectKind(e, &request.Object); err != nil {
		return err
	}
	in, err := e.sessions.Scope(ctx, e.state, tx)
	if err != nil {
		return err
	}
	if request.Object.Enum != nil {
		request.Mirror = relabelingMirror(e, in, request.Object.ID)
	}
	if f := request.Object.Function; f != nil && f.Quoted && !e.cluster.Current().Meta.Compatibility.Open(compat.DefinitionSettings) {
		request.Object.Function = new(*f)
		request.Object.Function.Quoted = false
	}
	err = e.check(ctx, tx, func(a metastore.Access) error {
		o := &request.Object
		o.ACL = privilege.OwnedBy(a.Name)
		if old := e.txns.Catalog(tx).Object(o.ID); old != nil { // If the object is gone, the meta group reports that.
			if err := a.OwnObject(old); err != nil || old.Schema == o.Schema && old.Name == o.Name {
				return err
			}
		}
		return a.Schema(o.Schema, privilege.Create)
	})
	if err != nil {
		return err
	}
	return e.ddl.Define(ctx, tx, metastore.CatalogChange{Object: &request})
}

func dropObjects(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.DropObjects) error {
	for _, o := range b.Objects {
		if err := checkNoMember(o); err != nil {
			return err
		}
	}
	return removeObjects(ctx, tx, e, b)
}

func removeObjects(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.DropObjects) error {
	request := metastore.DropRelations{IfExists: b.IfExists, Cascade: b.Cascade}
	for _, o := range b.Objects {
		if err := e.check(ctx, tx, func(a metastore.Access) error { return e.mayDrop(a, o.String(), o.Schema, o.ACL) }); err != nil {
			return err
		}
		request.Objects = append(request.Objects, o.ID)
	}
	statements, err := columnDrops(ctx, tx, e, b)
	if err != nil {
		return err
	}
	if statements != nil {
		return dropWithColumns(ctx, tx, e, statements, func(ctx context.Context, tx *txn.Transaction) error {
			return tx.Catalog.Define(ctx, metastore.CatalogChange{Drop: &request})
		})
	}
	if len(b.Objects) == 0 {
		return nil
	}
	return e.ddl.Define(ctx, tx, metastore.CatalogChange{Drop: &request})
}

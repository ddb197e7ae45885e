package statement

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// requireSuperuser fails with SQLSTATE 42501 unless the caller's role is a superuser.
func (e *Executor) requireSuperuser(ctx context.Context, tx *txn.Transaction, what string) error {
	// An operator must not have to wait for the very workers that a procedure is meant to repair.
	access, err := e.sessions.CachedAccess(ctx, tx)
	if err != nil || access.Superuser {
		return err
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "user %q may not %s", access.Name, what).WithHint("A superuser may.")
}

// check calls f with the privileges of the caller's role.
func (e *Executor) check(ctx context.Context, tx *txn.Transaction, f func(metastore.Access) error) error {
	access, err := e.sessions.Access(ctx, e.state, tx)
	if err != nil {
		return err
	}
	return f(access)
}

// authorizeCreate checks that the caller may create a relation, and makes the caller's role its owner.
func (e *Executor) authorizeCreate(ctx context.Context, tx *txn.Transaction, t *catalog.Table, replace bool) error {
	return e.check(ctx, tx, func(a metastore.Access) error {
		t.ACL = privilege.OwnedBy(a.Name)
		return a.Create(t, replace)
	})
}

// mayAlter checks that the caller owns a relation, and has CREATE on the schema of its new name, if it gets one.
func (e *Executor) mayAlter(ctx context.Context, tx *txn.Transaction, t *catalog.Table, actions ...bind.AlterAction) error {
	if err := checkReadOnlyRelation(e, t); err != nil {
		return err
	}
	return e.check(ctx, tx, func(a metastore.Access) error {
		err := a.OwnTable(t)
		for _, action := range actions {
			switch {
			case err != nil:
			case action.Kind == bind.RenameTable:
				err = a.Schema(t.Schema, privilege.Create)
			case action.Kind == bind.SetSchema:
				err = a.Schema(action.NewName, privilege.Create)
			}
		}
		return err
	})
}

// mayDrop checks that the role owns an object or its schema.
func (e *Executor) mayDrop(a metastore.Access, what, schema string, acl *privilege.ACL) error {
	if a.OwnSchema(schema) == nil {
		return nil
	}
	return a.Own(what, acl)
}

func (e *Executor) ownSchema(ctx context.Context, tx *txn.Transaction, name string) error {
	return e.check(ctx, tx, func(a metastore.Access) error { return a.OwnSchema(name) })
}

// requireBackup fails with SQLSTATE 42501 unless the caller's role may take a backup.
func (e *Executor) requireBackup(ctx context.Context, tx *txn.Transaction, what string) error {
	return e.check(ctx, tx, func(a metastore.Access) error {
		if a.Is(privilege.Backup) {
			return nil
		}
		return sqlstate.New(sqlstate.InsufficientPrivilege, "user %q may not %s", a.Name, what).
			WithHint("A superuser may, and can allow backups with GRANT %s TO %s.", privilege.Backup, catalog.QuoteIdent(a.Name))
	})
}

package statement

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.SetConstraints]{kind: setKind, waits: true, exec: setConstraints})
}

// setConstraints only checks the names outside a transaction.
func setConstraints(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.SetConstraints) error {
	in, err := e.sessions.Scope(ctx, e.state, tx)
	if err != nil {
		return err
	}
	var named []txn.Constraint
	for _, name := range b.Names {
		tables, err := constrainedTables(in, e.txns.Catalog(tx), name)
		if err != nil {
			return err
		}
		for _, t := range tables {
			if deferral, _ := t.DeferralOf(name.Name); b.Deferred && !deferral.Deferrable() {
				return sqlstate.New(sqlstate.WrongObjectType, "constraint %q is not deferrable", name.Name).
					WithHint("Declare it DEFERRABLE, which is possible for foreign keys and UNIQUE constraints.")
			}
			named = append(named, txn.Constraint{Table: t.ID, Name: name.Name})
		}
	}
	if tx == nil {
		return nil
	}
	return tx.Deferred.Set(ctx, e.state, named, b.Deferred)
}

// constrainedTables returns the tables with a constraint of a name, from the first schema that has any.
func constrainedTables(in *sessionctx.Scope, meta *metastore.MetaSnapshot, name bind.TableName) ([]*catalog.Table, error) {
	schemas := in.Schemas(name.Schema)
	if name.Schema == "" {
		schemas = in.UsablePath(meta, true)
	} else if name.Schema != sessionctx.TempSchema && !catalog.ReservedSchema(name.Schema) && !meta.HasSchema(name.Schema) {
		return nil, sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", name.Schema)
	} else if err := meta.AccessOf(in.Role).Schema(name.Schema, privilege.Usage); err != nil {
		return nil, err
	}
	for _, schema := range schemas {
		if tables := slices.DeleteFunc(metastore.TablesWithConstraint(meta, schema, name.Name), func(t *catalog.Table) bool { return !in.Visible(t) }); len(tables) > 0 {
			return tables, nil
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "constraint %q does not exist", name.Name).
		WithHint("The view information_schema.table_constraints lists the constraints.")
}

// onlyNames reports whether some actions change nothing but names and policies. Deferred checks depend on neither.
func onlyNames(actions []bind.AlterAction) bool {
	kinds := []bind.AlterKind{
		bind.RenameTable, bind.RenameColumn, bind.RenameConstraint, bind.SetSchema,
		bind.CreatePolicy, bind.AlterPolicy, bind.RenamePolicy, bind.CommentPolicy, bind.DropPolicy,
	}
	return !slices.ContainsFunc(actions, func(a bind.AlterAction) bool { return !slices.Contains(kinds, a.Kind) })
}

// alterWithDeferred is alterInTransaction for a table that may have deferred checks, or modes from SET CONSTRAINTS.
func alterWithDeferred(ctx context.Context, e *Executor, tx *txn.Transaction, actions []bind.AlterAction, plan *bind.AlterPlan, t *catalog.Table) error {
	if !onlyNames(actions) {
		if err := tx.Deferred.Settle(ctx, "alter", t); err != nil {
			return err
		}
	}
	if err := alterInTransaction(ctx, e, tx, plan, t); err != nil {
		return err
	}
	renamed := map[string]string{}
	var dropped []string
	for _, a := range actions {
		if a.Kind == bind.RenameConstraint {
			renamed[a.Name] = a.NewName
		} else if a.DropsConstraint() {
			dropped = append(dropped, a.Name)
		}
	}
	tx.Deferred.Follow(t, renamed, dropped)
	return nil
}

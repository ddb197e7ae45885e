package statement

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/procedure"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.Call]{kind: "call", event: audit.Call, describe: describeCall, update: callProcedure})
}

func describeCall(call *bind.Call) (d compiler.Description, _ error) {
	if call.Procedure == bind.CheckConsistency {
		d.Result = procedure.ConsistencySchema
	}
	return d, nil
}

// callProcedure runs a procedure once per parameter set and counts what it affected.
func callProcedure(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
	var done dml.Result
	for _, set := range r.Sets {
		bound, err := r.Statement.Substitute(e.state, set)
		var n int64
		switch call, _ := bound.(*bind.Call); {
		case err != nil:
		case call.Procedure == bind.CheckConsistency:
			err = checkConsistency(ctx, tx, e, call, &done)
		default:
			n, err = e.call(ctx, tx, call)
		}
		done.Rows += n
		if err != nil {
			done.Returning.Close()
			return done, err
		}
	}
	return done, nil
}

// call runs a procedure. Every user may cancel queries, and a role that may take a backup may also record one or
// end an archive. Other procedures need a superuser.
func (e *Executor) call(ctx context.Context, tx *txn.Transaction, call *bind.Call) (_ int64, err error) {
	switch what := "call " + string(call.Procedure); call.Procedure {
	case bind.CancelQuery:
	case bind.RecordBackup:
		err = e.requireBackup(ctx, tx, what)
	case bind.EndArchive:
		err = cmp.Or(e.requireBackup(ctx, tx, what), e.cluster.RequireGate(compat.Archiving, "archiving"))
	default:
		err = e.sessions.RequireSuperuser(ctx, tx, what)
	}
	switch {
	case err != nil:
		return 0, err
	case call.Procedure == bind.StageTable, call.Procedure == bind.StageDefinition:
		return 0, e.definitions.Stage(ctx, e.env(tx), call)
	}
	return e.procedures.Call(ctx, e.state, call)
}

// requireBackup fails with SQLSTATE 42501 unless the caller's role may take a backup.
func (e *Executor) requireBackup(ctx context.Context, tx *txn.Transaction, what string) error {
	return e.sessions.Check(ctx, e.env(tx), func(a metastore.Access) error {
		if a.Is(privilege.Backup) {
			return nil
		}
		return sqlstate.New(sqlstate.InsufficientPrivilege, "user %q may not %s", a.Name, what).
			WithHint("A superuser may, and can allow backups with GRANT %s TO %s.", privilege.Backup, catalog.QuoteIdent(a.Name))
	})
}

package statement

import (
	"context"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/define"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.ChangeAccess]{
		kind: "ddl", event: audit.Grant, transactional: true,
		exec: byDefine((*define.Executor).ChangeAccess),
	})
	register(handler[*bind.AlterTable]{kind: "ddl", transactional: true, exec: resolvingViews(byDefine((*define.Executor).AlterTable))})
	register(handler[*bind.Comment]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).SetComment)})
	register(handler[*bind.CreateTableAs]{
		kind: "ddl", transactional: true, update: createTableAs,
		describe: func(b *bind.CreateTableAs) (compiler.Description, error) {
			return compiler.Description{Target: b.Create.Table}, nil
		},
		explain: func(b *bind.CreateTableAs) (string, planner.Node) {
			if b.Create.Replace && define.Maintains(b) { // Only a refresh that runs knows whether it can be incremental.
				return "FULL REFRESH", b.Source
			}
			return "CREATE TABLE AS", b.Source
		},
	})
	register(handler[*bind.AlterDomain]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).AlterDomain)})
	register(handler[*bind.CreateExtension]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).CreateExtension)})
	register(handler[*bind.AlterExtension]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).AlterExtension)})
	register(handler[*bind.DropExtensions]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).DropExtensions)})
	register(handler[*bind.CreateIndex]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).CreateIndex)})
	register(handler[*bind.DropIndex]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).DropIndexes)})
	register(handler[*bind.RenameIndex]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).RenameIndex)})
	register(handler[*bind.AlterIndex]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).AlterIndex)})
	register(handler[*bind.Ignored]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).CheckIgnored)})
	register(handler[*bind.LinkUser]{
		kind: "ddl", event: audit.Grant, anyKind: true, superuser: "link users to single sign-on",
		exec: byDefine((*define.Executor).LinkUser),
	})
	register(handler[*bind.LockTables]{kind: "lock_table", exec: byDefine((*define.Executor).LockTables)})
	register(handler[*bind.DefineObject]{kind: "ddl", transactional: true, exec: defineObject})
	register(handler[*bind.DropObjects]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).DropObjects)})
	register(handler[*bind.RestoreTables]{kind: "ddl", transactional: true, update: countedByDefine((*define.Executor).RestoreTables)})
	register(handler[*bind.SetForRole]{
		kind: "ddl", event: audit.Grant, transactional: true, exec: byDefine((*define.Executor).SetForRole),
		describe: func(b *bind.SetForRole) (compiler.Description, error) { return describeSet(&b.Set) },
	})
	register(handler[*bind.CreateSchema]{kind: "ddl", anyKind: true, exec: byDefine((*define.Executor).CreateSchema)})
	register(handler[*bind.DropSchema]{kind: "ddl", anyKind: true, exec: byDefine((*define.Executor).DropSchemas)})
	register(handler[*bind.DefineSequence]{kind: "ddl", anyKind: true, exec: byDefine((*define.Executor).DefineSequence)})
	register(handler[*bind.DropSequence]{kind: "ddl", anyKind: true, exec: byDefine((*define.Executor).DropSequences)})
	register(handler[*bind.CreateTable]{kind: "ddl", transactional: true, exec: resolvingViews(byDefine((*define.Executor).CreateTable))})
	register(handler[*bind.DropTable]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).DropTables)})
	register(handler[*bind.Truncate]{kind: "ddl", transactional: true, update: countedByDefine((*define.Executor).TruncateTables)})
	register(handler[*bind.UndropTable]{kind: "ddl", exec: byDefine((*define.Executor).UndropTable)})
	register(handler[*bind.CreateUser]{
		kind: "ddl", event: audit.Grant, anyKind: true, superuser: "create users", describe: define.DescribeCreateUser,
		exec: byDefine((*define.Executor).CreateUser),
	})
	register(handler[*bind.AlterUser]{
		kind: "ddl", event: audit.Grant, anyKind: true, describe: define.DescribeAlterUser,
		exec: byDefine((*define.Executor).AlterUser),
	})
	register(handler[*bind.DropUser]{
		kind: "ddl", event: audit.Grant, anyKind: true, superuser: "drop users",
		exec: byDefine((*define.Executor).DropUsers),
	})
	register(handler[*bind.Vacuum]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).Vacuum)})
	register(handler[*bind.CreateView]{kind: "ddl", transactional: true, exec: resolvingViews(byDefine((*define.Executor).CreateView))})
	register(handler[*bind.CreateMacro]{kind: "ddl", transactional: true, exec: resolvingViews(byDefine((*define.Executor).CreateMacro))})
	register(handler[*bind.AlterView]{kind: "ddl", transactional: true, exec: byDefine((*define.Executor).AlterView)})
}

// byDefine returns the exec of a handler that a method of define.Executor implements.
func byDefine[S bind.Statement](run func(*define.Executor, context.Context, txn.Env, S) error) execFunc[S] {
	return func(ctx context.Context, tx *txn.Transaction, e *Executor, b S) error {
		return run(e.definitions, ctx, e.env(tx), b)
	}
}

// resolvingViews wraps the exec of a statement that may create what an unresolved view lacks.
func resolvingViews[S bind.Statement](exec execFunc[S]) execFunc[S] {
	return func(ctx context.Context, tx *txn.Transaction, e *Executor, b S) error {
		err := exec(ctx, tx, e, b)
		if err == nil {
			e.definitions.ResolveViews(ctx, e.env(tx))
		}
		return err
	}
}

func createTableAs(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
	done, err := e.definitions.CreateTableAs(ctx, e.env(tx), r)
	if err == nil {
		e.definitions.ResolveViews(ctx, e.env(tx))
	}
	return done, err
}

// countedByDefine is byDefine for a statement with parameters or a row count.
func countedByDefine(run func(*define.Executor, context.Context, txn.Env, dml.Request) (dml.Result, error)) updateFunc {
	return func(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
		return run(e.definitions, ctx, e.env(tx), r)
	}
}

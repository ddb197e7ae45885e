package define

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
)

// subject says what a statement changes.
type subject struct {
	names   []string // of relations, objects and schemas
	cascade bool
}

func named(names ...string) subject { return subject{names: names} }

// keepingMacroCallers runs a change, and leaves no view or function behind that the change breaks through a macro. No dump could
// restore that. CASCADE drops such a caller, DuckDB's dialect defines it again, and otherwise the change fails.
func (e *Executor) keepingMacroCallers(ctx context.Context, env txn.Env, s subject, change func(context.Context, txn.Env) error) error {
	// A restore drops what its next statements put back.
	if isRestore(env) || !compiler.IsBeneathMacro(e.txns.Catalog(env.Tx), s.names...) {
		return change(ctx, env)
	}
	return e.atomically(ctx, env, func(ctx context.Context, env txn.Env) error {
		callers, err := e.compiler.BindMacroCallers(ctx, env)
		if err == nil {
			err = change(ctx, env)
		}
		for round := 0; err == nil; round++ {
			var broken []compiler.BrokenCaller
			switch broken, err = callers.Broken(ctx, env); {
			case err != nil || broken == nil:
				return err
			case s.cascade: // Another macro may read what this drops.
				err = e.dropCallers(ctx, env, broken)
			case round == 0:
				err = e.redefineCallers(ctx, env, broken)
			default:
				err = broken[0].Refusal()
			}
		}
		return err
	})
}

// dropCallers drops views and functions for CASCADE. The role must own them, because its own table may merely hide
// the one that their macro reads.
func (e *Executor) dropCallers(ctx context.Context, env txn.Env, broken []compiler.BrokenCaller) error {
	var tables []*catalog.Table
	request := metastore.DropRelations{Cascade: true}
	for _, b := range broken {
		if err := e.sessions.Check(ctx, env, func(a metastore.Access) error { return mayDropCaller(a, b) }); err != nil {
			return err
		}
		switch {
		case b.Function != nil:
			request.Objects = append(request.Objects, b.Function.ID)
		case b.Relation.HasFrozenPeriods(): // No refresh can bring them back.
			return b.Refusal()
		default:
			tables, request.IDs = append(tables, b.Relation), append(request.IDs, b.Relation.ID)
		}
	}
	return e.ddl.ExclusivelyToDrop(ctx, env, tables, true, func() error { return e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{Drop: &request}) })
}

func mayDropCaller(a metastore.Access, b compiler.BrokenCaller) error {
	if b.Function != nil && a.OwnObject(b.Function) == nil || b.Relation != nil && a.OwnTable(b.Relation) == nil {
		return nil
	}
	return b.Refusal()
}

// redefineCallers defines the views above the macros of some callers again, if the session's dialect does that.
func (e *Executor) redefineCallers(ctx context.Context, env txn.Env, broken []compiler.BrokenCaller) error {
	var macros []catalog.TableID
	for _, b := range broken {
		macros = append(macros, idsOf(b.Macros)...)
	}
	above, err := e.viewsAbove(ctx, env, macros...)
	if err != nil {
		return err
	}
	return above.around(ctx, env, func(context.Context, txn.Env) error { return nil })
}

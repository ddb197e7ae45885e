package statement

import (
	"context"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/dml"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.Call]{kind: "call", event: audit.Call, update: callProcedure})
}

// callProcedure runs a procedure once per parameter set and counts what it
// affected. Every user may cancel queries. Other procedures need a superuser.
func callProcedure(ctx context.Context, e *Executor, r dml.Request) (dml.Result, error) {
	var done dml.Result
	for _, set := range r.Sets {
		bound, err := r.Statement.Substitute(set)
		if err != nil {
			return done, err
		}
		call := bound.(*bind.Call)
		if call.Procedure != bind.CancelQuery {
			if err := e.requireSuperuser(ctx, "call "+string(call.Procedure)); err != nil {
				return done, err
			}
		}
		n, err := e.procedures.Call(ctx, call)
		done.Rows += n
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

package infobind

import (
	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar/sessionfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// UsesLocks reports whether a function is about advisory locks or other sessions.
func UsesLocks(name string) bool {
	return name == "pg_blocking_pids" || name == sessionfn.BlockingPIDsFunc || planner.AffectsOthers(&planner.Call{Func: name})
}

// lockCall checks the gate compat.AdvisoryLocks, and binds pg_blocking_pids. It returns nil for other functions.
func lockCall(b *Binder, name string, args []planner.Expr, location int32) (planner.Expr, error) {
	if name == "pg_advisory_unlock_all" || !UsesLocks(name) {
		return nil, nil
	}
	if b.env.Upgrade.Version != nil && !b.env.Upgrade.Open(compat.AdvisoryLocks) {
		return nil, b.ErrorAt(sqlstate.ObjectNotInState, location, "%s is not available while the cluster's upgrade is not finalized", name).
			WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
	}
	if name != "pg_blocking_pids" || len(args) != 1 {
		return nil, nil
	}
	text, err := b.types.Call(sessionfn.BlockingPIDsFunc, args, location)
	if err != nil {
		return nil, err
	}
	return b.At(&planner.Cast{Arg: text, DataType: coltype.ArrayOf(catalog.Integer, 1)}, location), nil
}

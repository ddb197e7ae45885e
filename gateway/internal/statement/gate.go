package statement

import (
	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// requireGate refuses a feature that has no old form while its gate is closed.
func requireGate(e *Executor, gate compat.Gate, feature string) error {
	if e.cluster.Current().Meta.Compatibility.Open(gate) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "%s is not available while the cluster's upgrade is not finalized", feature).
		WithHint("Run skein admin upgrade finalize.")
}

// gateMaintained refuses the definition of a maintained view while its gate is closed.
func gateMaintained(e *Executor, t *catalog.Table) error {
	if !t.Maintained() {
		return nil
	}
	return requireGate(e, compat.MaintainedViews, "an incremental or scheduled refresh")
}

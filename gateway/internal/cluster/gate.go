package cluster

import (
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// RequireGate refuses a feature that has no old form while its gate is closed.
func (c *Client) RequireGate(gate compat.Gate, feature string) error {
	if c.Current().Meta.Compatibility.Open(gate) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "%s is not available while the cluster's upgrade is not finalized", feature).
		WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
}

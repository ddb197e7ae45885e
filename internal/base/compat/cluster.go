package compat

import "skein/sqlstate"

// Cluster is the version that a cluster has recorded. Both numbers only grow. They are 0
// until a worker of version FirstRolling or later has registered.
type Cluster struct {
	// Active is the version whose formats and messages the nodes write.
	Active int `json:"active"`
	// Required is the oldest build that may run. It is above Active while an upgrade is
	// being finalized, until every worker has noted it in its data directory.
	Required int `json:"required"`
}

// Open reports whether nodes may write what is behind a gate.
func (c Cluster) Open(g Gate) bool { return c.Active >= int(g) }

// Admit refuses a node whose build is too old or too new for the cluster, with SQLSTATE 55000.
// The meta group calls it, so the decision must be the same in all builds.
func (c Cluster) Admit(node string, version int) *sqlstate.Error {
	switch {
	case version < c.Required:
		return sqlstate.New(sqlstate.ObjectNotInState, "%w: %s has compatibility version %d, but the cluster's upgrade to version %d was finalized",
			ErrMismatch, node, version, c.Required).
			WithHint("A finalized upgrade cannot be undone. Use a release of version %d.", c.Required)
	case c.Active != 0 && version > c.Active+1:
		return sqlstate.New(sqlstate.ObjectNotInState, "%w: %s has compatibility version %d, but the cluster's active version is %d",
			ErrMismatch, node, version, c.Active).
			WithHint("An upgrade cannot skip a version. Upgrade to version %d and finalize that first.", c.Active+1)
	}
	return nil
}

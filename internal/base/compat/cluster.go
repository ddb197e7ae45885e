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

// Announced is the version that a node of this build tells the meta group. It is at most one above
// the active version, because Admit accepts no more. A replica of any release therefore applies the
// node's log entries alike, also when it replays them.
func (c Cluster) Announced() int {
	if c.Active == 0 {
		return Version
	}
	return min(Version, c.Active+1)
}

// WorksWith reports whether this build may talk to a peer of some version in the cluster. A node of the
// previous release refuses this build until the upgrade to its own version has been finalized.
func (c Cluster) WorksWith(peer int) bool {
	return peer == Version || Adjacent(peer) && (c.Required == 0 || Version <= c.Required+1)
}

// Admit refuses a node whose announced version is too old or too new for the cluster, with SQLSTATE 55000.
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

package system

import (
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
)

// versionsTable has a row per worker and gateway, with the versions of its build and of the cluster.
var versionsTable = define("versions", fillVersions,
	text("role"), number("node_id"), text("address"), text("build"), number("version"), number("active_version"), text("state"), moment("last_seen"))

// ShowsGateways reports whether a table lists the gateways, which change without a new metadata version.
func ShowsGateways(t *catalog.Table) bool { return t == versionsTable.descriptor }

// versionOf returns the compatibility version of a node's build. A node of this build announces
// a lower one while the cluster is several versions behind.
func versionOf(s *State, build string, announced int) int {
	if build != "" && build == s.Version && announced == s.Meta.Compatibility.Announced() {
		return compat.Version
	}
	return announced
}

func fillVersions(s *State, r *rows) {
	cluster := s.Meta.Compatibility
	state := func(version, noted int) string {
		switch {
		case version == 0:
			return "unknown"
		case cluster.Active < cluster.Required && noted < cluster.Required:
			return "awaited"
		case cluster.Active < cluster.Required:
			return "finalizing"
		case version > cluster.Active:
			return "upgraded"
		}
		return "current"
	}
	for _, n := range s.Meta.InUse() {
		r.add("worker", n.ID, n.FlightAddress, orNull(n.Version), positive(int64(versionOf(s, n.Version, n.Compatibility))), cluster.Active, state(n.Compatibility, n.Required), s.lastSeen(n.ID))
	}
	for _, g := range s.Meta.Gateways {
		if !g.Gone(time.Now()) {
			r.add("gateway", nil, g.Address, orNull(g.Build), versionOf(s, g.Build, g.Compatibility), cluster.Active, state(g.Compatibility, g.Compatibility), time.UnixMilli(g.SeenUnixMS))
		}
	}
}

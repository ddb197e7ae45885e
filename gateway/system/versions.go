package system

import (
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
)

// ShowsGateways reports whether a table lists the gateways, which change without a new metadata version.
func ShowsGateways(t *catalog.Table) bool { return t.Schema == Schema && t.Name == "versions" }

// versionOf returns the compatibility version of a node's build. A node of this build announces
// a lower one while the cluster is several versions behind.
func versionOf(s *State, build string, announced int) int {
	if build != "" && build == s.Version && announced == s.Meta.Compatibility.Announced() {
		return compat.Version
	}
	return announced
}

// fillVersions has a row per worker and gateway, with the versions of its build and of the cluster.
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
		r.row().set("role", "worker").set("node_id", n.ID).set("address", n.FlightAddress).set("build", unlessZero(n.Version)).
			set("version", unlessZero(versionOf(s, n.Version, n.Compatibility))).set("active_version", cluster.Active).
			set("state", state(n.Compatibility, n.Required)).set("last_seen", s.lastSeen(n.ID))
	}
	for _, g := range s.Meta.Gateways {
		if !g.Gone(walltime.Now()) {
			r.row().set("role", "gateway").set("address", g.Address).set("build", unlessZero(g.Build)).
				set("version", versionOf(s, g.Build, g.Compatibility)).set("active_version", cluster.Active).
				set("state", state(g.Compatibility, g.Compatibility)).set("last_seen", time.UnixMilli(g.SeenUnixMS))
		}
	}
}

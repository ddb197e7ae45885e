package membership

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"skein/internal/base/compat"
	"skein/sqlstate"
)

// An upgrade is finalized in two steps. Finalize raises the required version, from which on no
// older node registers. Each worker then stores that version in its data directory, and registers
// again. The last of these registrations raises the active version.
//
// Invariant: while a version is active, no worker's directory opens under an older build. A worker
// that goes back during the first step is refused, and holds up the second one.

const (
	// GatewayLife is for how long a gateway's record outlives its last announcement.
	GatewayLife = 2 * time.Minute
	// maxGateways bounds the records of gateways.
	maxGateways = 1024
	// maxGatewayText bounds each text in them.
	maxGatewayText = 512
)

// GatewayInfo is what the cluster knows of a gateway.
type GatewayInfo struct {
	ID            string `json:"id"`      // of the process
	Address       string `json:"address"` // a later process at the same one replaces the record
	Build         string `json:"build,omitempty"`
	Compatibility int    `json:"compatibility"`
	// SeenUnixMS is the time of the last announcement. The meta group sets it.
	SeenUnixMS int64 `json:"seen_unix_ms,omitempty"`
}

// Gone reports whether a gateway's last announcement has expired.
func (g GatewayInfo) Gone(now time.Time) bool {
	return now.Sub(time.UnixMilli(g.SeenUnixMS)) > GatewayLife
}

// AnnounceGateway says that a gateway runs, or that it stops. It changes no metadata version.
type AnnounceGateway struct {
	Gateway GatewayInfo `json:"gateway"`
	Stops   bool        `json:"stops,omitempty"`
}

// FinalizeUpgrade makes the version of the newest node the cluster's. It does nothing if that is
// the required version already.
type FinalizeUpgrade struct {
	RequestID string `json:"request_id"`
}

// Version returns the cluster's version.
func (s *Set) Version() compat.Cluster { return s.version }

// Gateways returns the gateways by address. The Set never modifies the slice, and the caller must not.
func (s *Set) Gateways() []GatewayInfo { return s.gateways }

// Announce records a gateway, and deletes the expired records.
func (s *Set) Announce(r *AnnounceGateway, now time.Time) *sqlstate.Error {
	g := r.Gateway
	if g.ID == "" || g.Address == "" || max(len(g.ID), len(g.Address), len(g.Build)) > maxGatewayText {
		return sqlstate.New(sqlstate.InvalidParameter, "a gateway needs an id and an address, and each of its texts has at most %d bytes", maxGatewayText)
	}
	kept := slices.DeleteFunc(slices.Clone(s.gateways), func(known GatewayInfo) bool {
		return known.Gone(now) || known.ID == g.ID || known.Address == g.Address && !r.Stops
	})
	if !r.Stops {
		if err := s.version.Admit("the gateway at "+g.Address, g.Compatibility); err != nil {
			return err
		}
		if len(kept) >= maxGateways {
			return sqlstate.New(sqlstate.TooManyRequests, "the cluster has %d gateways already", len(kept))
		}
		g.SeenUnixMS = now.UnixMilli()
		kept = append(kept, g)
		slices.SortFunc(kept, func(a, b GatewayInfo) int { return strings.Compare(a.Address, b.Address) })
	}
	s.gateways = kept
	s.journal.Write(GatewaysRecord, 0, kept)
	return nil
}

// Finalize begins to finalize an upgrade, provided that all nodes have the new version.
func (s *Set) Finalize(_ *FinalizeUpgrade, now time.Time) *sqlstate.Error {
	type node struct {
		name    string
		version int
	}
	var nodes []node
	for _, n := range s.List() {
		if n.State != NodeRemoved {
			nodes = append(nodes, node{fmt.Sprintf("worker %d", n.ID), n.Compatibility})
		}
	}
	for _, g := range s.gateways {
		if !g.Gone(now) {
			nodes = append(nodes, node{"the gateway at " + g.Address, g.Compatibility})
		}
	}
	target := s.version.Required
	for _, n := range nodes {
		target = max(target, n.version)
	}
	if target == s.version.Required || s.version.Active == 0 {
		return nil
	}
	var behind []string
	for _, n := range nodes {
		if n.version == 0 {
			behind = append(behind, n.name+" has not told its version")
		} else if n.version < target {
			behind = append(behind, fmt.Sprintf("%s has version %d", n.name, n.version))
		}
	}
	if behind != nil {
		return sqlstate.New(sqlstate.ObjectNotInState, "the upgrade to version %d cannot be finalized: %s", target, strings.Join(behind, ", ")).
			WithHint("Start these nodes with the new release. Remove a worker that is gone for good. A gateway that was killed counts for %v.", GatewayLife)
	}
	s.setVersion(compat.Cluster{Active: s.version.Active, Required: target})
	return nil
}

// admit refuses a worker whose build is incompatible with the cluster. A registration without a version comes from a
// log entry of an earlier release.
func (s *Set) admit(name string, n NodeInfo) *sqlstate.Error {
	if n.Compatibility == 0 {
		return nil
	}
	return s.version.Admit(name, n.Compatibility)
}

// activate runs after a worker's record changes. It gives a new cluster the version of its first worker, and completes
// a finalization once no worker is awaited.
func (s *Set) activate(changed NodeInfo) {
	if s.version.Active == 0 && changed.Compatibility >= compat.FirstRolling {
		s.setVersion(compat.Cluster{Active: changed.Compatibility, Required: changed.Compatibility})
	}
	if required := s.version.Required; s.version.Active < required && Awaited(s.List(), s.version) == nil {
		s.setVersion(compat.Cluster{Active: required, Required: required})
	}
}

// Awaited lists the workers that have yet to store the required version.
func Awaited(nodes []NodeInfo, version compat.Cluster) (list []NodeInfo) {
	for _, n := range nodes {
		if n.State != NodeRemoved && n.Required < version.Required {
			list = append(list, n)
		}
	}
	return list
}

func (s *Set) setVersion(version compat.Cluster) {
	s.version = version
	s.journal.NewVersion()
	s.journal.Write(VersionRecord, 0, version)
}

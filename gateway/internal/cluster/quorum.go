package cluster

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

// quorumReturnTimeout is how long a write waits for a lost quorum to return.
const quorumReturnTimeout = 3 * time.Second

// reportOf returns the last report of the worker at an address, or nil.
func (s *Snapshot) reportOf(addr string) *report {
	for i := range s.Meta.Nodes {
		if n := &s.Meta.Nodes[i]; n.FlightAddress == addr && s.byNode[n.ID] != nil {
			return s.byNode[n.ID]
		}
	}
	return nil
}

// answers reports whether a worker has a status and is not silent.
func (s *Snapshot) answers(addr string) bool {
	r := s.reportOf(addr)
	return r != nil && !r.silent
}

// hung reports whether a worker that once answered has been silent for flightproto.HungAfter. A busy worker
// may miss one ping.
func (s *Snapshot) hung(addr string) bool { return s.reportOf(addr).hung() }

func (r *report) hung() bool { return r != nil && r.silent && time.Since(r.at) > flightproto.HungAfter }

// LeaderOutOfReach reports whether a tablet's followers have a leader that this gateway cannot reach. The followers can
// still serve the tablet through that leader.
func (s *Snapshot) LeaderOutOfReach(id catalog.TabletID) bool {
	return slices.ContainsFunc(s.reports, func(r report) bool {
		replica := r.replicas.find(id)
		return !r.silent && replica != nil && s.byNode[replica.Leader].hung()
	})
}

// lacksQuorum reports whether a tablet is known to have no leader and too few working replicas to
// elect one. It also returns the nodes of the replicas that are silent or have stopped.
func (s *Snapshot) lacksQuorum(id catalog.TabletID) (unreachable []catalog.NodeID, lacks bool) {
	tablet, known := s.TabletByID(id)
	if !known || s.Leader(id) != 0 && !slices.ContainsFunc(s.reports, func(r report) bool { return r.silent }) {
		return nil, false
	}
	certain := false
	for _, replica := range tablet.Replicas {
		at := slices.IndexFunc(s.reports, func(r report) bool { return r.Node == replica.Node })
		if at < 0 || s.reports[at].silent {
			unreachable = append(unreachable, replica.Node)
			certain = certain || at >= 0 && s.reports[at].hung()
			continue
		}
		switch status := s.reports[at].replicas.find(id); {
		case status == nil:
		case status.Failure != "":
			unreachable = append(unreachable, replica.Node)
		case status.Leader != 0:
			return nil, false
		}
	}
	return unreachable, 2*len(unreachable) >= len(tablet.Replicas) && (len(unreachable) < len(tablet.Replicas) || certain)
}

// AwaitQuorum returns at once unless a tablet is known to have lost its quorum. In that case it waits briefly for the
// quorum to return. The caller has sent nothing yet, so the error is never ambiguous.
func (c *Client) AwaitQuorum(ctx context.Context, table *catalog.Table, id catalog.TabletID) error {
	for began := time.Now(); ; {
		unreachable, lacks := c.Current().lacksQuorum(id)
		switch {
		case !lacks || c.alone:
			return nil
		case c.incompatible() != nil: // The write's own error will name the versions.
			return nil
		case ctx.Err() != nil:
			return retry.Cause(ctx, ctx.Err())
		case time.Since(began) > quorumReturnTimeout:
			return sqlstate.New(sqlstate.ConnectionFailure, "tablet %d of table %s has no quorum: its replicas on nodes %v are down or stopped",
				id, table.QualifiedName(), unreachable).
				WithHint("Start those workers or free their disks, and run the statement again. skein.replicas shows the state of each replica.")
		}
		retry.Sleep(ctx, statusPause)
		_ = c.Monitor.statuses.ask(ctx) // fails only when ctx ends
	}
}

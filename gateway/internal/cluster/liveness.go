package cluster

import (
	"context"
	"slices"
	"time"

	"skein/internal/base/cadence"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/proto/vitals"
)

const (
	pingEvery = time.Second
	// pingTimeout is the time without an answer after which a worker counts as silent.
	pingTimeout = 2 * time.Second
)

// keepPinging pings the workers periodically, until ctx ends.
func (m *Monitor) keepPinging(ctx context.Context) {
	for began := time.Now(); cadence.Sleep(ctx, m.pingPause(began)); {
		nodes := m.snapshots.current().Meta.InUse()
		if !m.clock.known() {
			m.askSeedsForTime(ctx)
		}
		m.noteOwnClock()
		m.workers.forgetOthers(nodes)
		for _, n := range nodes {
			if done, ok := m.reports.startPing(n.ID); ok {
				m.tasks.Go(func() {
					defer done()
					m.ping(ctx, n)
				})
			}
		}
		for _, addr := range m.leases.sweep() {
			m.log.Warn("a worker has not answered within its lease, canceling its fragments", "worker", addr)
			m.workers.suspect(addr)
		}
	}
}

// ping reports whether a worker answers, and publishes a change of that. Only a missed ping makes a worker silent.
func (m *Monitor) ping(ctx context.Context, n metastore.NodeInfo) bool {
	began := time.Now()
	if err := m.readVitals(ctx, n); err != nil {
		if ctx.Err() == nil && m.reports.missed(n.ID, began) {
			m.workers.ReportError(n.FlightAddress, err)
			m.publish()
		}
		return false
	}
	m.leases.renew(n.FlightAddress)
	if m.reports.answered(n.ID) {
		m.workers.markUp(n.FlightAddress)
		m.publish()
		m.RequestStatus()
	}
	return true
}

// readVitals reads the metadata version of a worker for the clocks and the vitals in the reply. Every release
// answers that from memory, at a cost that does not depend on its tablets.
func (m *Monitor) readVitals(ctx context.Context, n metastore.NodeInfo) error {
	sent := time.Now()
	reply, err := m.sendPing(ctx, n.FlightAddress)
	if err != nil {
		return err
	}
	if reply.Clock != nil {
		m.clock.record(m.snapshots.current().Meta, n.ID, *reply.Clock, sent, time.Now())
	}
	m.clocks.note(reply.Gateways)
	m.noteVitals(n, reply.Vitals)
	return nil
}

func (m *Monitor) sendPing(ctx context.Context, addr string) (vitals.PingReply, error) {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	conn, err := m.workers.Conn(addr)
	if err != nil {
		return vitals.PingReply{}, err
	}
	envelope, err := m.signer.authority.SignMeta(gatewayUser)
	if err != nil {
		return vitals.PingReply{}, err
	}
	response, err := conn.Meta(ctx, metastore.CallVersion, m.pingRequest(), envelope)
	if err != nil {
		return vitals.PingReply{}, err
	}
	reply, err := vitals.Decode(response.GetBody(), response.GetWallMicros())
	if reply.Clock != nil && !reply.Clock.FollowsMachine() && !m.clock.known() { // Reads have nothing else to go by.
		hlc.Advance(m.clock.hybrid, response.GetClock())
	}
	m.clock.Observe(response.GetClock())
	return reply, err
}

// silence returns the time since a worker last answered, or 0 if it has not missed a ping since.
func (m *Monitor) silence(addr string) time.Duration {
	nodes := m.snapshots.current().Meta.Nodes
	m.reports.mu.Lock()
	defer m.reports.mu.Unlock()
	for i := range nodes {
		if r := m.reports.latest[nodes[i].ID]; r != nil && r.silent && nodes[i].FlightAddress == addr && nodes[i].State != metastore.NodeRemoved {
			return time.Since(r.at)
		}
	}
	return 0
}

// timeout returns how long calls wait for an unresponsive worker. It is longer if no worker answers, because the calls
// have no alternative, and the gateway's own machine may be at fault.
func (m *Monitor) timeout() time.Duration {
	reports := m.snapshots.current().reports
	if len(reports) > 0 && !slices.ContainsFunc(reports, func(r report) bool { return !r.silent }) {
		return max(m.hungAfter, m.leases.life)
	}
	return m.hungAfter
}

// HoldLease calls abandon if one of the workers stays silent for the worker
// lease. The watch lasts until release is called.
func (m *Monitor) HoldLease(addresses []string, abandon context.CancelCauseFunc) (release func()) {
	return m.leases.hold(addresses, abandon)
}

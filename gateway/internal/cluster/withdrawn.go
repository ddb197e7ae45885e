package cluster

import (
	"cmp"
	"slices"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
	"skein/internal/proto/vitals"
)

// placementLag is the time that a statement may take from choosing a worker to calling it.
const placementLag = 500 * time.Millisecond

// noteVitals records the report in a worker's answer to a ping. Once the worker has withdrawn, it gets only the work that no
// other replica can do, and the calls that it may stall are interrupted.
func (m *Monitor) noteVitals(n metastore.NodeInfo, r vitals.Report) {
	m.reports.mu.Lock()
	tracked := m.reports.track(n.ID)
	stalled := tracked.vitals.Stalls()
	tracked.vitals = r
	m.reports.mu.Unlock()
	if !m.workers.setWithdrawn(n.FlightAddress, r.Withdrawn) && stalled == r.Stalls() {
		return
	}
	m.publish()
	m.RequestStatus() // Its tablets get other leaders.
	var interruption flightproto.Interruption
	if r.Stalls() {
		interruption = flightproto.Interruption{At: time.Now().Add(placementLag), Results: r.SlowDisk && r.Redundant, RedundantResults: r.SlowDisk}
	}
	if r.Withdrawn {
		m.log.Warn("a worker has withdrawn, using other replicas", "worker", n.FlightAddress, "disk_delay", r.DiskDelay, "links", r.Broken, "wrong_clock", r.OnlyClock)
	}
	if conn, err := m.workers.Conn(n.FlightAddress); err == nil { // Otherwise the gateway is closing.
		conn.Interrupt(interruption)
	}
}

// setWithdrawn reports whether it has changed a worker's state.
func (w *Workers) setWithdrawn(addr string, withdrawn bool) (changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	changed = w.withdrawn[addr] != withdrawn
	if delete(w.withdrawn, addr); withdrawn {
		w.withdrawn[addr] = true
	}
	return changed
}

// forgetOthers drops the withdrawals at the addresses that none of the nodes has.
func (w *Workers) forgetOthers(nodes []metastore.NodeInfo) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for addr := range w.withdrawn {
		if !slices.ContainsFunc(nodes, func(n metastore.NodeInfo) bool { return n.FlightAddress == addr }) {
			delete(w.withdrawn, addr)
		}
	}
}

// withoutWithdrawn removes the withdrawn workers from a list, in place, unless none of the others answers.
func (w *Workers) withoutWithdrawn(snap *Snapshot, addresses []string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	serves := func(addr string) bool { return !w.withdrawn[addr] && snap.answers(addr) }
	if len(w.withdrawn) == 0 || !slices.ContainsFunc(addresses, serves) {
		return addresses
	}
	return slices.DeleteFunc(addresses, func(addr string) bool { return w.withdrawn[addr] })
}

// Vitals returns the reports of the responsive workers on their disks and links, ordered by node id.
func (s *Snapshot) Vitals() (list []vitals.Report) {
	// A report may predate the death of a worker that has only just fallen silent.
	doubtful := func(node catalog.NodeID) bool { r := s.byNode[node]; return r != nil && r.silent && !r.hung() }
	for i := range s.reports {
		if r := &s.reports[i]; !r.silent && r.vitals.Node != 0 {
			v := r.vitals
			v.Connected = slices.DeleteFunc(slices.Clone(v.Connected), doubtful)
			list = append(list, v)
		}
	}
	slices.SortFunc(list, func(a, b vitals.Report) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

// withdrawn reports whether a worker has last said that it is withdrawn.
func (s *Snapshot) withdrawn(node catalog.NodeID) bool {
	return s.byNode[node] != nil && s.byNode[node].vitals.Withdrawn
}

// leadsAcrossBrokenLink reports whether a tablet's leader has withdrawn for a link, and has found no successor yet.
func (s *Snapshot) leadsAcrossBrokenLink(tablet catalog.TabletID) bool {
	r := s.byNode[s.Leader(tablet)]
	return r != nil && !r.silent && r.vitals.Withdrawn && len(r.vitals.Broken) > 0 && !r.vitals.SlowDisk
}

// Avoided lists the workers that are unreachable or withdrawn.
func (s *Snapshot) Avoided() []catalog.NodeID {
	nodes := s.Unreachable()
	for i := range s.reports {
		if r := &s.reports[i]; !r.silent && r.vitals.Withdrawn {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// Replaceable reports whether a worker has withdrawn, and each of some tablets has a replica that can serve in its place.
func (w *Workers) Replaceable(snap *Snapshot, addr string, tablets []catalog.TabletID) bool {
	return len(tablets) > 0 && !slices.ContainsFunc(tablets, func(id catalog.TabletID) bool {
		return slices.Contains(w.withoutWithdrawn(snap, snap.ReplicaAddresses(id)), addr)
	})
}

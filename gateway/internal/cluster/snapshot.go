package cluster

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/internal/base/sorted"
	"skein/internal/metastore"
	"skein/planner"
)

// Snapshot is the cluster at one metadata version, with the last reported sizes
// and leaders. It is immutable. It implements the planner's Locator and Metadata.
type Snapshot struct {
	// Meta is the meta group's state.
	Meta    *metastore.MetaSnapshot
	reports []report // the newest last
	byNode  map[catalog.NodeID]*report
	figures *figures
	sums    *recentSums
	serial  uint64
	blind   bool // see WithoutStatistics
}

func newSnapshot(meta *metastore.MetaSnapshot, reports []report) *Snapshot {
	return (&Snapshot{sums: &recentSums{}}).next(meta, reports)
}

// next returns the snapshot of newer metadata or reports. Its cost does not depend on the number of tables.
func (s *Snapshot) next(meta *metastore.MetaSnapshot, reports []report) *Snapshot {
	n := *s
	n.Meta, n.reports, n.byNode, n.serial = meta, reports, make(map[catalog.NodeID]*report, len(reports)), s.serial+1
	same := meta == s.Meta && len(reports) == len(s.reports)
	for i := range reports {
		n.byNode[reports[i].Node] = &reports[i]
		same = same && reports[i].sameReplicas(s.byNode[reports[i].Node])
	}
	if !same {
		n.figures = &figures{}
	}
	return &n
}

// Serial identifies a snapshot, so that a cache need not keep it alive. It is not 0.
func (s *Snapshot) Serial() uint64 { return s.serial }

// sameReplicas reports whether an older report, which may be nil, has the same replica statuses.
func (r *report) sameReplicas(old *report) bool {
	sameState := old != nil && r.silent == old.silent && r.vitals.Withdrawn == old.vitals.Withdrawn
	return sameState && sorted.Same(r.replicas, old.replicas) && maps.Equal(r.sketches, old.sketches)
}

// Summaries returns the status of the responsive workers without their Tablets, ordered by node id.
func (s *Snapshot) Summaries() []*flightproto.WorkerStatus {
	list := make([]*flightproto.WorkerStatus, 0, len(s.reports))
	for _, r := range s.reports {
		if !r.silent {
			list = append(list, r.WorkerStatus)
		}
	}
	slices.SortFunc(list, func(a, b *flightproto.WorkerStatus) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

// Status is Summaries with a copy of the status of every replica.
func (s *Snapshot) Status() []*flightproto.WorkerStatus {
	list := s.Summaries()
	for i, w := range list {
		list[i] = new(*w)
		list[i].Tablets = s.byNode[w.Node].replicas.values()
	}
	return list
}

// TableByID finds a table, which may be hidden.
func (s *Snapshot) TableByID(id catalog.TableID) (*catalog.Table, bool) {
	return s.Meta.Table(id)
}

// Version is the metadata version.
func (s *Snapshot) Version() uint64 { return s.Meta.Version }

// WithoutStatistics returns a copy for planning in which all tables appear empty, so that a plan reveals nothing about
// their rows.
func (s *Snapshot) WithoutStatistics() *Snapshot {
	out := *s
	out.blind = true
	return &out
}

// TableStats returns the last reported statistics of a table.
func (s *Snapshot) TableStats(t *catalog.Table) (planner.TableStats, error) {
	if t.System {
		return planner.TableStats{Rows: system.EstimatedRows(t, s.Meta)}, nil
	}
	if s.blind {
		return planner.TableStats{}, nil
	}
	if t.AsOf != 0 {
		return s.historicalStats(t)
	}
	if _, ok := s.Meta.Table(t.ID); !ok {
		return planner.TableStats{}, &planner.UnknownTableError{Table: t.Name}
	}
	stats := weighed(s.Stats(t.ID))
	if t.Draft { // Its columns may have other ordinals.
		stats.Columns = nil
	}
	return stats, nil
}

// weighed raises a table's stored size to the sum of its columns' sizes, in which workers leave out strong compression.
// Plans and admission would take a large table of regular values for a small one otherwise.
func weighed(stats planner.TableStats) planner.TableStats {
	var sum uint64
	for i := range stats.Columns {
		sum += stats.Columns[i].StoredBytes
	}
	stats.Bytes = max(stats.Bytes, sum)
	return stats
}

// Tables returns the visible tables.
func (s *Snapshot) Tables() []*catalog.Table { return s.Meta.Tables }

// Relations returns a new list of the visible tables and the views.
func (s *Snapshot) Relations() []*catalog.Table { return slices.Concat(s.Meta.Tables, s.Meta.Views) }

// Generation returns a tablet's generation, or 0 for an unknown tablet.
func (s *Snapshot) Generation(id catalog.TabletID) uint64 {
	if t, ok := s.TabletByID(id); ok {
		return t.Generation
	}
	return 0
}

// ReplicaAddresses returns the workers that have a replica of every given tablet.
// They are in the replica order of the first tablet.
func (s *Snapshot) ReplicaAddresses(ids ...catalog.TabletID) []string {
	var nodes []catalog.NodeID
	for i, id := range ids {
		t, ok := s.TabletByID(id)
		if !ok {
			return nil
		}
		var here []catalog.NodeID
		for _, r := range t.Replicas {
			if i == 0 || slices.Contains(nodes, r.Node) {
				here = append(here, r.Node)
			}
		}
		nodes = here
	}
	var addresses []string
	for _, id := range nodes {
		if n, ok := s.Meta.Node(id); ok && !n.Lost && n.FlightAddress != "" {
			addresses = append(addresses, n.FlightAddress)
		}
	}
	return addresses
}

// LeaderAddress returns the address of a tablet's leader, if it is known.
func (s *Snapshot) LeaderAddress(id catalog.TabletID) (string, bool) {
	n, ok := s.Meta.Node(s.Leader(id))
	return n.FlightAddress, ok && n.FlightAddress != ""
}

// ReplicasLeaderFirst returns the addresses of a tablet's replicas, starting with
// the leader. Withdrawn workers are last.
func (s *Snapshot) ReplicasLeaderFirst(id catalog.TabletID) []string {
	list := s.ReplicaAddresses(id)
	if leader, ok := s.LeaderAddress(id); ok && slices.Contains(list, leader) { // The report may predate a move.
		list = slices.DeleteFunc(list, func(a string) bool { return a == leader })
		list = slices.Insert(list, 0, leader)
	}
	withdrawn := func(addr string) bool { return s.withdrawn(s.Meta.NodeAt(addr)) }
	last := slices.DeleteFunc(slices.Clone(list), func(addr string) bool { return !withdrawn(addr) })
	list = append(slices.DeleteFunc(list, withdrawn), last...)
	return list
}

// FencedVersion is the greatest Tablet.Added that may be written to. Every
// worker with a replica of the table has that metadata version and refuses
// older plans. The workers' reports have also advanced the gateway's clock, so
// the write commits above the snapshots of all older plans that they accepted.
func (s *Snapshot) FencedVersion(t *catalog.Table) uint64 {
	versions := make(map[catalog.NodeID]uint64, len(s.reports))
	for _, r := range s.reports {
		versions[r.Node] = r.MetadataVersion
	}
	everywhere, oldest, written := uint64(math.MaxUint64), uint64(math.MaxUint64), uint64(0)
	for i := range t.Tablets {
		tablet := &t.Tablets[i]
		for _, replica := range s.Meta.Running(tablet).Replicas {
			everywhere = min(everywhere, versions[replica.Node])
		}
		oldest = min(oldest, tablet.Added)    // older plans find none of their tablets
		if s.TabletSize(tablet.ID).Rows > 0 { // an earlier write has passed this check
			written = max(written, tablet.Added)
		}
	}
	return max(everywhere, oldest, written)
}

// FileWorkers returns the addresses of the workers that read files, ordered by node id.
// These are the active workers that respond and have not withdrawn or, if there is none, all workers.
func (s *Snapshot) FileWorkers() []string {
	var live, all []string
	avoided := s.Avoided()
	for _, n := range s.Meta.InUse() {
		if n.FlightAddress == "" {
			continue
		}
		all = append(all, n.FlightAddress)
		if n.State == metastore.NodeActive && !slices.Contains(avoided, n.ID) {
			live = append(live, n.FlightAddress)
		}
	}
	if len(live) == 0 {
		return all
	}
	return live
}

// WorkerCount implements planner.WorkerCounter.
func (s *Snapshot) WorkerCount() int { return len(s.FileWorkers()) }

// Open reports whether plans may use what is behind a gate.
func (s *Snapshot) Open(g compat.Gate) bool { return s.Meta.Compatibility.Open(g) }

// QueryCachesAreOn reports whether some worker has a query cache.
func (s *Snapshot) QueryCachesAreOn() bool {
	return slices.ContainsFunc(s.reports, func(r report) bool { return r.WorkerStatus != nil && r.QueryCacheBytes > 0 })
}

// LowOnSpace reports whether a worker has last said that it is low on disk space.
func (s *Snapshot) LowOnSpace(node catalog.NodeID) bool {
	return s.byNode[node] != nil && s.byNode[node].LowDisk
}

// Unreachable lists the workers that are silent, or have not reported their status yet.
func (s *Snapshot) Unreachable() (nodes []catalog.NodeID) {
	for _, n := range s.Meta.InUse() {
		if r := s.byNode[n.ID]; r == nil || r.silent {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

package cluster

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/system"
	"skein/internal/metastore"
	"skein/planner"
)

// Snapshot is the cluster at one metadata version, with the last reported sizes
// and leaders. It is immutable. It implements the planner's Locator and Metadata.
type Snapshot struct {
	*planner.CatalogLocator
	// Meta is the meta group's state.
	Meta    *metastore.MetaSnapshot
	reports []report // the newest last
	// TabletsByID has the tablets of all tables, including hidden and retired ones.
	TabletsByID map[catalog.TabletID]*catalog.Tablet
	// Leaders has the last reported leader of each tablet.
	Leaders map[catalog.TabletID]catalog.NodeID
	// Stats has the statistics of each table.
	Stats map[catalog.TableID]planner.TableStats
	// Sizes has the last reported size of each tablet.
	Sizes map[catalog.TabletID]metastore.Size

	tables  []*catalog.Table // all that have tablets
	byNode  map[catalog.NodeID]*report
	sources map[catalog.TabletID]tabletSources
	sums    map[catalog.TableID]*tableSum
	blind   bool // see WithoutStatistics
}

// tabletSources are the replicas that a snapshot takes a tablet's figures from.
type tabletSources struct {
	furthest replicaStatus // has the highest applied index
	// described provides the column statistics. It has as many rows as furthest, and does not change when replicas
	// merely overtake each other.
	described replicaStatus
}

type replicaStatus struct {
	*flightproto.TabletStatus
	node catalog.NodeID
}

func newSnapshot(meta *metastore.MetaSnapshot, reports []report) *Snapshot {
	return new(Snapshot).next(meta, reports)
}

// next returns the snapshot of newer metadata or reports. It shares what they leave unchanged.
func (s *Snapshot) next(meta *metastore.MetaSnapshot, reports []report) *Snapshot {
	n := *s
	n.Meta, n.reports, n.byNode = meta, reports, make(map[catalog.NodeID]*report, len(reports))
	same := len(reports) == len(s.reports)
	for i := range reports {
		n.byNode[reports[i].Node] = &reports[i]
		same = same && reports[i].sameReplicas(s.byNode[reports[i].Node])
	}
	if meta != s.Meta {
		n.tables = nil
		metastore.EachTable(meta, func(t *catalog.Table) { n.tables = append(n.tables, t) })
	}
	if meta != s.Meta && (s.Meta == nil || !slices.Equal(n.tables, s.tables)) {
		n.CatalogLocator, n.TabletsByID = planner.NewCatalogLocator(n.tables...), make(map[catalog.TabletID]*catalog.Tablet, len(s.TabletsByID))
		for _, t := range n.tables {
			for i := range t.Tablets {
				n.TabletsByID[t.Tablets[i].ID] = &t.Tablets[i]
			}
		}
		same = false
	}
	if !same {
		n.chooseSources()
		n.addUp(s.sums)
	}
	return &n
}

// sameReplicas reports whether an older report, which may be nil, has the same replica statuses.
func (r *report) sameReplicas(old *report) bool {
	return old != nil && r.silent == old.silent && len(r.Tablets) == len(old.Tablets) &&
		(len(r.Tablets) == 0 || &r.Tablets[0] == &old.Tablets[0]) && maps.Equal(r.sketches, old.sketches)
}

// chooseSources sets Leaders and sources.
func (s *Snapshot) chooseSources() {
	s.Leaders = make(map[catalog.TabletID]catalog.NodeID, len(s.TabletsByID))
	s.sources = make(map[catalog.TabletID]tabletSources, len(s.TabletsByID))
	each := func(visit func(r replicaStatus, known tabletSources)) {
		for _, w := range s.reports {
			for i := range w.Tablets {
				if t := &w.Tablets[i]; t.Failure == "" {
					visit(replicaStatus{t, w.Node}, s.sources[t.Tablet])
				}
			}
		}
	}
	each(func(r replicaStatus, known tabletSources) {
		if known.furthest.TabletStatus == nil || r.Applied >= known.furthest.Applied {
			s.sources[r.Tablet] = tabletSources{r, r}
		}
		if r.Leader == r.node { // Prefer a replica's claim to be the leader itself.
			s.Leaders[r.Tablet] = r.Leader
		}
	})
	each(func(r replicaStatus, known tabletSources) {
		chosen := known.described
		if r == chosen || r.Rows != known.furthest.Rows || len(r.Columns) == 0 || s.byNode[r.node].silent {
			return
		}
		if r.node < chosen.node || len(chosen.Columns) == 0 || s.byNode[chosen.node].silent {
			s.sources[r.Tablet] = tabletSources{known.furthest, r}
		}
	})
}

// addUp sets Sizes and Stats. It leaves out the tablets that a split or merge is building, or has replaced.
func (s *Snapshot) addUp(old map[catalog.TableID]*tableSum) {
	s.Sizes = make(map[catalog.TabletID]metastore.Size, len(s.TabletsByID))
	s.Stats = make(map[catalog.TableID]planner.TableStats, len(s.tables))
	s.sums = make(map[catalog.TableID]*tableSum, len(s.tables))
	for _, t := range s.tables {
		var stats planner.TableStats
		sum := &tableSum{table: t, tablets: make([]tabletColumns, 0, len(t.Tablets)), sketches: map[catalog.NodeID]*tableSketches{}}
		for i := range t.Tablets {
			from, reported := s.sources[t.Tablets[i].ID]
			if !reported {
				continue
			}
			s.Sizes[t.Tablets[i].ID] = metastore.Size{Rows: from.furthest.Rows, Bytes: from.furthest.Bytes}
			stats.Rows, stats.Bytes = stats.Rows+from.furthest.Rows, stats.Bytes+from.furthest.Bytes
			sum.tablets = append(sum.tablets, tabletColumns{t.Tablets[i].ID, from.described.Rows, from.described.Columns})
			if node := from.described.node; from.described.Rows > 0 && sum.sketches[node] == nil {
				sum.sketches[node] = s.byNode[node].sketches[t.ID]
			}
		}
		if len(sum.tablets) > 0 {
			sum.addUp(old[t.ID], stats.Rows)
			stats.Columns = sum.columns
			s.Stats[t.ID], s.sums[t.ID] = stats, sum
		}
	}
}

// Status returns the status of the responsive workers, ordered by node id.
func (s *Snapshot) Status() []*flightproto.WorkerStatus {
	list := make([]*flightproto.WorkerStatus, 0, len(s.reports))
	for _, r := range s.reports {
		if !r.silent {
			list = append(list, r.WorkerStatus)
		}
	}
	slices.SortFunc(list, func(a, b *flightproto.WorkerStatus) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

// TableByID finds a table, which may be hidden.
func (s *Snapshot) TableByID(id catalog.TableID) (*catalog.Table, bool) {
	if t, ok := s.Meta.Table(id); ok {
		return t, true
	}
	for _, h := range s.Meta.Hidden {
		if h.Table.ID == id {
			return h.Table, true
		}
	}
	return nil, false
}

// Version is the metadata version.
func (s *Snapshot) Version() uint64 { return s.Meta.Version }

// WithoutStatistics returns a copy for planning in which all tables appear empty, so that a plan reveals nothing about
// their rows.
func (s *Snapshot) WithoutStatistics() *Snapshot {
	out := *s
	out.Stats, out.Sizes, out.blind = nil, nil, true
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
	stats := s.Stats[t.ID]
	if t.Draft { // Its columns may have other ordinals.
		stats.Columns = nil
	}
	return stats, nil
}

// Tables returns the visible tables.
func (s *Snapshot) Tables() []*catalog.Table { return s.Meta.Tables }

// Relations returns a new list of the visible tables and the views.
func (s *Snapshot) Relations() []*catalog.Table { return slices.Concat(s.Meta.Tables, s.Meta.Views) }

// Generation returns a tablet's generation, or 0 for an unknown tablet.
func (s *Snapshot) Generation(id catalog.TabletID) uint64 {
	if t, ok := s.TabletsByID[id]; ok {
		return t.Generation
	}
	return 0
}

// ReplicaAddresses returns the workers that have a replica of every given tablet.
// They are in the replica order of the first tablet.
func (s *Snapshot) ReplicaAddresses(ids ...catalog.TabletID) []string {
	var nodes []catalog.NodeID
	for i, id := range ids {
		t, ok := s.TabletsByID[id]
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
	node, ok := s.Leaders[id]
	if !ok {
		return "", false
	}
	n, ok := s.Meta.Node(node)
	return n.FlightAddress, ok && n.FlightAddress != ""
}

// ReplicasLeaderFirst returns the addresses of a tablet's replicas, starting with
// the leader.
func (s *Snapshot) ReplicasLeaderFirst(id catalog.TabletID) []string {
	list := s.ReplicaAddresses(id)
	if leader, ok := s.LeaderAddress(id); ok {
		list = slices.DeleteFunc(list, func(a string) bool { return a == leader })
		list = slices.Insert(list, 0, leader)
	}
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
		oldest = min(oldest, tablet.Added) // older plans find none of their tablets
		if s.Sizes[tablet.ID].Rows > 0 {   // an earlier write has passed this check
			written = max(written, tablet.Added)
		}
	}
	return max(everywhere, oldest, written)
}

// FileWorkers returns the addresses of the workers that read files, ordered by node id.
// These are the active workers that respond or, if there is none, all workers.
func (s *Snapshot) FileWorkers() []string {
	var live, all []string
	silent := s.Unreachable()
	for _, n := range s.Meta.InUse() {
		if n.FlightAddress == "" {
			continue
		}
		all = append(all, n.FlightAddress)
		if n.State == metastore.NodeActive && !slices.Contains(silent, n.ID) {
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

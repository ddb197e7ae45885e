package gateway

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/planner"
)

// snapshot is the cluster as of one metadata version, with the sizes and
// leaders last heard of. It is immutable and serves as the planner's Locator
// and Metadata.
type snapshot struct {
	*planner.CatalogLocator
	meta    *consensus.MetaSnapshot
	reports []report // the newest last
	tablets map[catalog.TabletID]*catalog.Tablet
	leaders map[catalog.TabletID]catalog.NodeID
	stats   map[catalog.TableID]planner.TableStats
	sizes   map[catalog.TabletID]consensus.Size
}

func newSnapshot(meta *consensus.MetaSnapshot, reports []report) *snapshot {
	all := slices.Clone(meta.Tables)
	for _, h := range meta.Hidden {
		all = append(all, h.Table)
	}
	s := &snapshot{
		CatalogLocator: planner.NewCatalogLocator(all...), meta: meta, reports: reports,
		tablets: make(map[catalog.TabletID]*catalog.Tablet),
		leaders: make(map[catalog.TabletID]catalog.NodeID),
		stats:   make(map[catalog.TableID]planner.TableStats),
		sizes:   make(map[catalog.TabletID]consensus.Size),
	}
	for _, t := range all {
		for i := range t.Tablets {
			s.tablets[t.Tablets[i].ID] = &t.Tablets[i]
		}
	}
	s.addStatus()
	return s
}

// addStatus takes sizes from the replica that has applied most of each tablet.
func (s *snapshot) addStatus() {
	best := make(map[catalog.TabletID]*flightproto.TabletStatus)
	for _, w := range s.reports {
		for i := range w.Tablets {
			t := &w.Tablets[i]
			if b := best[t.Tablet]; b == nil || t.Applied >= b.Applied {
				best[t.Tablet] = t
			}
			if t.Leader == w.Node { // a leader knows best that it is one
				s.leaders[t.Tablet] = t.Leader
			}
		}
	}
	sums := make(map[catalog.TableID]*tableSum)
	for _, t := range best {
		if _, listed := s.tablets[t.Tablet]; !listed {
			continue // a split or merge is building it, or has replaced it
		}
		s.sizes[t.Tablet] = consensus.Size{Rows: t.Rows, Bytes: t.Bytes}
		if sums[t.Table] == nil {
			sums[t.Table] = &tableSum{}
		}
		sums[t.Table].add(t)
	}
	for id, sum := range sums {
		if table, known := s.tableByID(id); known {
			s.stats[id] = sum.stats(table)
		}
	}
}

// status lists what the workers say that answer now.
func (s *snapshot) status() []*flightproto.WorkerStatus {
	list := make([]*flightproto.WorkerStatus, 0, len(s.reports))
	for _, r := range s.reports {
		if !r.silent {
			list = append(list, r.WorkerStatus)
		}
	}
	slices.SortFunc(list, func(a, b *flightproto.WorkerStatus) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

func (s *snapshot) tableByID(id catalog.TableID) (*catalog.Table, bool) {
	if t, ok := s.meta.Table(id); ok {
		return t, true
	}
	for _, h := range s.meta.Hidden {
		if h.Table.ID == id {
			return h.Table, true
		}
	}
	return nil, false
}

// Version is the metadata version.
func (s *snapshot) Version() uint64 { return s.meta.Version }

// systemTableRows is the guess for a table that is only made when it is read.
const systemTableRows = 100

// TableStats is what workers last told of the table's size.
func (s *snapshot) TableStats(t *catalog.Table) (planner.TableStats, error) {
	if t.System {
		return planner.TableStats{Rows: systemTableRows}, nil
	}
	if _, ok := s.meta.Table(t.ID); !ok {
		return planner.TableStats{}, &planner.UnknownTableError{Table: t.Name}
	}
	return s.stats[t.ID], nil
}

// tables are the visible tables.
func (s *snapshot) tables() []*catalog.Table { return s.meta.Tables }

// generation is a tablet's generation, 0 for an unknown one.
func (s *snapshot) generation(id catalog.TabletID) uint64 {
	if t, ok := s.tablets[id]; ok {
		return t.Generation
	}
	return 0
}

// replicaAddresses lists the workers with a replica of every one of the
// tablets, in the order of the first one's replicas.
func (s *snapshot) replicaAddresses(ids ...catalog.TabletID) []string {
	var nodes []catalog.NodeID
	for i, id := range ids {
		t, ok := s.tablets[id]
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
		if n, ok := s.meta.Node(id); ok && n.FlightAddress != "" {
			addresses = append(addresses, n.FlightAddress)
		}
	}
	return addresses
}

// leaderAddress is the worker that leads a tablet, if known.
func (s *snapshot) leaderAddress(id catalog.TabletID) (string, bool) {
	node, ok := s.leaders[id]
	if !ok {
		return "", false
	}
	n, ok := s.meta.Node(node)
	return n.FlightAddress, ok && n.FlightAddress != ""
}

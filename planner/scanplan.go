package planner

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// scanPlanner decides which worker reads which rows of the stored tables. It remembers the scans of the
// plan, so that later scans and stages can go to the workers of earlier ones.
type scanPlanner struct {
	*environment
	graph   *graph
	only    catalog.NodeID   // see choices
	workers []catalog.NodeID // see choices

	scanOf  map[*physical.TabletScan]*tableScan
	layouts []*layout             // of the hashed tables so far
	shares  uint32                // scans that have a Share
	widest  []physical.Assignment // the places of the scan with the most workers
}

// tableScan is the scan of a stored table, in all its fragments.
type tableScan struct {
	tablets []catalog.Tablet
	states  []TabletState // by tablet
	rows    uint64        // stored in them
	read    uint64        // the estimated part of those that the scan cannot skip
	bytes   uint64        // of the columns that it reads, decoded
	inOrder bool
	sorted  bool // the table has a sort key
	ops     []*physical.TabletScan
	ranges  *scanRanges // nil unless the scan is placed by key ranges
	// constrained says that the scan could be balanced better without its placement. placementUsed says that an
	// operator needs the placement.
	constrained, placementUsed bool
}

// piece is rows of one tablet that one worker reads.
type piece struct {
	physical.TabletRange
	at   int            // of the tablet in its tableScan
	node catalog.NodeID // 0 leaves the choice to the coordinator
	rows uint64
}

func (p *distributor) planScan(n *logical.Scan) (*stage, error) {
	if n.Table.System {
		return p.planSystemScan(n)
	}
	if NeedsSession(n) {
		return p.planSessionScan(n)
	}
	if n.Files != nil {
		p.readsFiles = true
		return p.planFileScan(n)
	}
	pruned := n
	if !p.on(rules.PruneTablets) {
		pruned = &logical.Scan{Table: n.Table, Projection: n.Projection}
	}
	tablets, partitioning, err := physical.ScanTablets(pruned, p.bind, p.locator)
	if err != nil {
		return nil, err
	}
	stats, err := p.metadata.TableStats(n.Table)
	if err != nil {
		return nil, err
	}
	scan := &tableScan{tablets: tablets, states: p.scans.states(tablets), inOrder: p.order.wanted && hasOrder(n), sorted: len(n.Table.SortKey) > 0}
	stored := cost.Scan(n.Table, n.Projection, stats)
	scan.bytes = stored.SentBytes()
	s := &stage{schema: n.Schema(), est: stored.Filter(n.Filter)}
	scan.measure()
	scan.read = p.readRows(n, scan, stats, s.est.Rows)
	shared := p.scans.mayShare(n, scan.read) && !scan.inOrder
	if !p.unplaced[len(p.tableScans)] && !scan.inOrder {
		s.placement = scanPlacement(n, scan, partitioning)
		if s.placement == nil && !p.packs {
			s.placement = p.scans.rangePlacement(n, scan, stats, s.est.Rows)
		}
	}
	p.tableScans = append(p.tableScans, scan)
	pieces := p.scans.divide(scan, s, shared)
	groups := groupByNode(len(pieces), func(i int) catalog.NodeID { return pieces[i].node })
	if scan.inOrder && p.cluster != nil {
		groups = oneGroup(groups)
	}
	for _, group := range groups {
		p.scans.addScanner(s, scan, n, pick(pieces, group))
	}
	if s.share(); len(s.places) > len(p.scans.widest) {
		p.scans.widest = s.places
	}
	if shared && s.placement == nil && len(groups) > 1 {
		p.scans.assignPeers(scan, s)
	}
	if p.inPacked {
		p.graph.unite(s)
	}
	return s, nil
}

// measure adds up the stored rows of the scan's tablets.
func (t *tableScan) measure() {
	for i := range t.states {
		t.rows = cost.SaturatingAdd(t.rows, t.states[i].Rows)
	}
}

// divide decides which worker reads which rows. A stage with a placement keeps its tablets whole.
func (p *scanPlanner) divide(scan *tableScan, s *stage, shared bool) []piece {
	if shared && s.placement == nil && scan.occupiesAllReaders() { // rebalance moves rows only from a leader to its own followers.
		scan.states = p.evenReaders(scan.states)
	}
	pieces := make([]piece, len(scan.tablets))
	for i := range pieces {
		state := &scan.states[i]
		pieces[i] = piece{TabletRange: physical.TabletRange{Tablet: scan.tablets[i].ID}, at: i, node: state.leader(), rows: state.Rows}
		if p.only != 0 {
			pieces[i].node = p.only
		}
	}
	switch {
	case p.only != 0:
	case scan.ranges != nil:
		scan.constrained = shared
		slices.SortStableFunc(pieces, func(a, b piece) int { return cmp.Compare(a.node, b.node) }) // the order of the partitions
	case s.placement != nil:
		scan.constrained = p.followLayout(scan, s.placement, pieces) || shared
	case shared:
		return rebalance(scan, pieces, scan.read)
	}
	return pieces
}

// addScanner adds the fragment that reads the pieces of one worker.
func (p *scanPlanner) addScanner(s *stage, scan *tableScan, n *logical.Scan, pieces []piece) {
	b := p.graph.newFragment(physical.Assignment{Tablet: pieces[0].Tablet, Node: pieces[0].node}, 0, 0)
	ranges, tablets := make([]physical.TabletRange, len(pieces)), make([]catalog.Tablet, len(pieces))
	for i, pc := range pieces {
		ranges[i], tablets[i] = pc.TabletRange, scan.tablets[pc.at]
		nodes := scan.states[pc.at].Live
		if len(nodes) == 0 && len(tablets[i].Replicas) > 0 {
			nodes = logical.ReplicaNodes(&tablets[i])
		}
		b.restrict(nodes)
		b.tablets, b.scanned = append(b.tablets, pc.Tablet), b.scanned+pc.rows
	}
	op := (&physical.TabletScan{Table: n.Table, Projection: n.Projection, Filter: n.Filter, InOrder: scan.inOrder}).Reading(ranges)
	b.Operators, scan.ops, p.scanOf[op] = []physical.Operator{op}, append(scan.ops, op), scan
	s.producers, s.places = append(s.producers, b), append(s.places, b.Assignment)
	if s.placement != nil && scan.ranges == nil {
		s.placement.ranges = append(s.placement.ranges, coalesceRanges(tablets))
	}
}

// readableAt reports whether a worker has a replica of each tablet that is caught up.
func (t *tableScan) readableAt(node catalog.NodeID) bool {
	return !slices.ContainsFunc(t.states, func(s TabletState) bool { return !slices.Contains(s.CaughtUp, node) })
}

// planSystemScan reads a table that only the coordinator has, as tablet 0.
func (p *distributor) planSystemScan(n *logical.Scan) (*stage, error) {
	stats, err := p.metadata.TableStats(n.Table)
	if err != nil {
		return nil, err
	}
	est := cost.Scan(n.Table, n.Projection, stats).Filter(n.Filter)
	b := p.graph.newFragment(physical.Coordinator, est.Rows, est.Bytes,
		&physical.TabletScan{Table: n.Table, Projection: n.Projection, Filter: n.Filter})
	return &stage{producers: []*fragmentBuilder{b}, schema: n.Schema(), est: est}, nil
}

// scanPlacement is nil when a partition column is not part of the output. It has no ranges yet.
func scanPlacement(n *logical.Scan, scan *tableScan, partitioning catalog.Partitioning) *placement {
	if len(partitioning.Columns) == 0 {
		return nil
	}
	out := &placement{kind: partitioning.Kind, buckets: partitioning.Buckets, scan: scan}
	for _, ordinal := range partitioning.Columns {
		var set []int
		for i, c := range n.Projection {
			if c == ordinal {
				set = append(set, i)
			}
		}
		if len(set) == 0 {
			return nil
		}
		out.columns = append(out.columns, set)
		out.types = append(out.types, n.Table.Columns[ordinal].Type)
	}
	return out
}

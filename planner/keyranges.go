package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/keyrange"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// A table that was loaded in the order of an integer column is nearly range-partitioned by it. Its scan offers that
// partitioning as a placement, so that joins, aggregates and windows on the column leave its rows where they are.
//
// The ranges come from statistics, so some rows are misplaced: those at the edges of ranges, and those that were written
// out of order or after the statistics. If an operator has used the placement, enforceRanges makes it exact. Stale
// statistics therefore cost time, but never change a result.

// maxKeyRanges bounds the ranges of one scan, because each fragment that routes rows by them gets a copy.
const maxKeyRanges = 1 << 13

// scanRanges is the range partitioning that a scan offers.
type scanRanges struct {
	keys      *keyrange.Map
	runs      keyrange.Runs    // of all tablets
	output    int              // the key's ordinal in the scan's output
	nodes     []catalog.NodeID // the worker of each partition, ascending
	misplaced uint64           // estimated rows
	// local says that each of those workers can read all tablets, so that no row needs to move.
	local bool
}

// keyColumnsOf returns the stored columns that a tree joins, groups or partitions by.
func keyColumnsOf(root logical.Node) map[logical.Origin]bool {
	keys := map[logical.Origin]bool{}
	logical.WalkOrigins(root, func(n logical.Node, inputs []logical.Origin) {
		var columns []int
		switch n := n.(type) {
		case *logical.Join:
			width := logical.OutputWidth(n.Left)
			for _, k := range n.On {
				columns = append(columns, k.Left, width+k.Right)
			}
		case *logical.Aggregate:
			columns = n.GroupBy
		case *logical.Window:
			columns = n.PartitionBy
		}
		for _, c := range columns {
			keys[inputs[c]] = true
		}
	})
	return keys
}

// rangePlacement returns the placement of a scan by ranges of the first key column that has them, or nil. kept is the
// estimated output of the scan.
func (p *scanPlanner) rangePlacement(n *logical.Scan, scan *tableScan, stats logical.TableStats, kept uint64) *placement {
	if !p.options.KeyRanges || p.only != 0 || !p.on(rules.KeyRanges) || n.Table.ChangesAfter != 0 ||
		len(stats.Columns) != len(n.Table.Columns) || kept < threshold.RangedRows.Uint() {
		return nil
	}
	for output, ordinal := range n.Projection {
		if ordinal < 0 || len(stats.Columns[ordinal].Runs) == 0 {
			continue
		}
		dt := n.Table.Columns[ordinal].Type
		if !keyrange.Supports(dt) || !p.keyColumns()[logical.Origin{Table: n.Table, Column: ordinal}] {
			continue
		}
		readers := p.evenReaders(scan.states)
		if r := scan.rangesBy(stats.Columns[ordinal].Runs, readers); r != nil {
			r.output, scan.states = output, readers
			r.local = p.on(rules.ShareScans) && !slices.ContainsFunc(r.nodes, func(node catalog.NodeID) bool { return !scan.readableAt(node) })
			scan.ranges = r
			return &placement{columns: [][]int{{output}}, types: []arrow.DataType{dt}, scan: scan}
		}
	}
	return nil
}

// rangesBy gives each worker the key ranges of the tablets that it reads. It returns nil if the workers would have
// uneven work, or if too many rows would be misplaced.
func (t *tableScan) rangesBy(runs map[catalog.TabletID]keyrange.Runs, readers []TabletState) *scanRanges {
	r := &scanRanges{}
	for i := range readers {
		r.nodes = append(r.nodes, readers[i].leader())
	}
	slices.Sort(r.nodes)
	r.nodes = slices.Compact(r.nodes)
	if len(r.nodes) < 2 || r.nodes[0] == 0 {
		return nil
	}
	partitions, loads := make([]keyrange.Runs, len(r.nodes)), make([]uint64, len(r.nodes))
	for i := range t.states {
		at, _ := slices.BinarySearch(r.nodes, readers[i].leader())
		partitions[at], loads[at] = append(partitions[at], runs[t.tablets[i].ID]...), loads[at]+t.states[i].Rows
	}
	var staying float64
	r.keys, staying = keyrange.Assign(partitions)
	r.runs = slices.Concat(partitions...)
	r.misplaced = t.rows - min(t.rows, uint64(staying))
	mean := t.rows / uint64(len(r.nodes))
	if r.keys == nil || len(r.keys.Bounds) > maxKeyRanges || !even(slices.Max(loads), mean) || r.misplaced*threshold.MisplacedShare.Uint() > mean {
		return nil
	}
	return r
}

// unevenRows is a difference between the rows of two workers that takes no noticeable time.
const unevenRows = 1 << 17

// even reports whether the busiest worker of a scan has not many more rows than the mean.
func even(most, mean uint64) bool { return most <= mean+mean/3+unevenRows }

// keyRanges returns the ranges by which rows are placed. It returns nil for any other placement, and for none.
func (p *placement) keyRanges() *keyrange.Map {
	if p == nil || p.scan == nil || p.scan.ranges == nil {
		return nil
	}
	return p.scan.ranges.keys
}

// tentative reports whether p is a placement by key ranges that no operator has used yet. The first use has a cost.
func (p *placement) tentative() bool { return p.keyRanges() != nil && !p.scan.placementUsed }

// alignRanges cuts the smaller table of a join at the keys of the larger one, if its workers can read any of its rows.
// The two can then be joined in place.
func (j *joinPlan) alignRanges() {
	small, large := j.left.placement, j.right.placement
	if small.keyRanges() == nil || large.keyRanges() == nil || !pairsUp(small.columns[0], large.columns[0], j.node.On) {
		return
	}
	if small.scan.rows >= large.scan.rows {
		small, large = large, small
	}
	if r := small.scan.ranges; small.tentative() && r.local && slices.Equal(r.nodes, large.scan.ranges.nodes) &&
		even(slices.Max(large.keyRanges().Loads(r.runs, len(r.nodes))), large.scan.rows/uint64(len(r.nodes))) {
		r.keys = large.keyRanges()
	}
}

// enforceRanges makes each fragment of a scan yield exactly the rows of its key ranges, if an operator relies on that.
func (p *scanPlanner) enforceRanges(scan *tableScan) {
	r := scan.ranges
	if r == nil || !scan.placementUsed {
		return
	}
	holders := make([]*fragmentBuilder, len(scan.ops))
	for _, b := range p.graph.fragments {
		for _, op := range b.Operators {
			if own, ok := op.(*physical.TabletScan); ok && !b.fused {
				if i := slices.Index(scan.ops, own); i >= 0 {
					holders[i] = b
				}
			}
		}
	}
	if holders[0] == nil { // A replicated join has replaced the stage by scans of the whole table.
		return
	}
	for i, op := range scan.ops {
		op.Keys = &keyrange.Filter{Column: op.Projection[r.output], Set: r.keys.Of(int32(i))}
	}
	// A colocated join may have moved a fragment to another worker.
	if !r.local || slices.ContainsFunc(holders, func(b *fragmentBuilder) bool { return !scan.readableAt(b.Assignment.Node) }) {
		p.sendMisplaced(scan, holders)
		return
	}
	for _, op := range scan.ops {
		op.Ranges = []physical.TabletRange{{Tablet: op.Tablet}}
		for i := range scan.tablets {
			if id := scan.tablets[i].ID; id != op.Tablet {
				op.Ranges = append(op.Ranges, physical.TabletRange{Tablet: id})
			}
		}
	}
}

// sendMisplaced adds a second scan beside each one, which reads the rows that the first leaves out. Those rows travel to
// the fragment that has their range. holders are the fragments of scan.ops.
func (p *scanPlanner) sendMisplaced(scan *tableScan, holders []*fragmentBuilder) {
	_, schema := physical.Streams(scan.ops[0])
	others, inputs := &stage{schema: schema}, make([]*fragmentBuilder, len(holders))
	for i, op := range scan.ops {
		rest := op.Reading(op.Reads())
		rest.Keys = &keyrange.Filter{Column: op.Keys.Column, Set: op.Keys.Complement()}
		at := physical.Assignment{Tablet: op.Tablet, Node: holders[i].Assignment.Node}
		others.producers = append(others.producers, p.graph.newFragment(at, scan.ranges.misplaced/uint64(len(holders)), 0, rest))
		inputs[i] = &fragmentBuilder{}
	}
	others.est.Rows = scan.ranges.misplaced
	p.graph.wireByRanges(p.graph.relay(others), inputs, scan.ranges.output, scan.ranges.keys, false)
	for i, b := range holders {
		b.uniteAfter(scan.ops[i], inputs[i], schema)
	}
}

// wireByRanges connects every producer of s to every consumer, each of which gets the rows of its key ranges.
func (g *graph) wireByRanges(s *stage, consumers []*fragmentBuilder, key int, ranges *keyrange.Map, front bool) {
	before := len(g.edges)
	g.wire(s, consumers, physical.HashRepartitionExchange, []int{key}, front)
	for _, e := range g.edges[before:] {
		if e.Partition == 0 {
			e.Ranges = ranges
		}
	}
}

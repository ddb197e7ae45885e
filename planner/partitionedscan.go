package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// Reading a cached row costs much less than sending it. If each worker has a replica of all tablets, a partitioned scan
// can therefore replace a repartition: each worker reads the whole table, and keeps the rows of one partition of a key.
//
// It applies to texts and UUIDs. Integer keys have key ranges and dynamic filters instead, and travel packed.

const (
	// partitionTestCost is the cost of testing one row's key, in the units of transferCost.
	partitionTestCost = 5.0
	// maxPartitionedBytes bounds the columns of a partitioned scan, because each worker must cache or decode all of them.
	maxPartitionedBytes = 512 << 20
)

// partitionedScan is a way to partition a stage at its scan.
type partitionedScan struct {
	stage   *stage
	key     int                 // a column of the stage
	program []physical.Operator // computes all rows of the stage
	scans   []*tableScan        // of the program
	at      int                 // the position in the program of the scan that reads the key
	column  int                 // the key in the output of that scan
	nodes   []catalog.NodeID    // the worker of each partition, ascending
	cost    float64             // of the repeated work
}

// partitionable returns a partitioned scan for a column of a stage, or nil if there is none.
func (p *scanPlanner) partitionable(s *stage, key int) *partitionedScan {
	allowed := p.options.PartitionedScans && p.on(rules.PartitionedScans) && p.on(rules.ShareScans)
	choosesWorkers := p.cluster != nil && p.only == 0 && !p.routed
	dt := s.schema.Field(key).Type
	supported := dt.ID() == arrow.STRING || arrow.TypeEqual(dt, catalog.UUID)
	if !allowed || !choosesWorkers || !supported {
		return nil
	}
	out := &partitionedScan{stage: s, key: key}
	out.program, out.scans = p.repeatable(s)
	if out.program == nil {
		return nil
	}
	first := s.producers[0]
	first.recordEstimate()
	streams := streamsOf(&first.Fragment)
	source, column := streams[len(streams)-1].origin(key)
	scan := p.scanAt(source.op)
	if scan == nil || scan.inOrder {
		return nil
	}
	op := source.op.(*physical.TabletScan)
	replicated := !slices.Contains(scan.ops, op) // A join needs all its rows in each fragment.
	if replicated || op.Table.ChangesAfter != 0 || scan.bytes > maxPartitionedBytes {
		return nil
	}
	out.at, out.column, out.nodes = source.at, column, readersOfAll(out.scans)
	if len(out.nodes) < max(2, len(p.widest)) {
		return nil
	}
	if _, spreads := s.est.SpreadingColumn([]int{key}, len(out.nodes)); !spreads {
		return nil
	}
	read := (scannedRowCost + expressionCost(logical.Optional(op.Filter))) * float64(scan.rows)
	tested := partitionTestCost * float64(s.operatorRows()[out.at])
	out.cost = read*float64(len(out.nodes)-1) + tested*float64(len(out.nodes))
	return out
}

// origin follows a column down through the operators that work on any subset of their rows.
func (s *stream) origin(column int) (*stream, int) {
	switch op := s.op.(type) {
	case *physical.FilterOp:
		return s.inputs[0].origin(column)
	case *physical.ProjectOp:
		if c, ok := op.Exprs[column].(*logical.Column); ok {
			return s.inputs[0].origin(c.Index)
		}
	case *physical.HashJoin:
		switch left := s.inputs[0]; {
		case op.Strategy != physical.Replicated:
		case column < left.width:
			return left.origin(column)
		case op.Kind != logical.MarkJoin:
			return s.inputs[1].origin(column - left.width)
		}
	}
	return s, column
}

// readersOfAll returns the workers that can each read all tablets of some scans, in ascending order.
func readersOfAll(scans []*tableScan) []catalog.NodeID {
	nodes := slices.Sorted(slices.Values(scans[0].states[0].CaughtUp))
	for _, scan := range scans {
		nodes = slices.DeleteFunc(nodes, func(node catalog.NodeID) bool { return !scan.readableAt(node) })
	}
	return nodes
}

// apply replaces the fragments of the stage with one for each partition.
func (c *partitionedScan) apply(g *graph) {
	s, partitions := c.stage, len(c.nodes)
	scan := c.program[c.at].(*physical.TabletScan)
	_, scanned := physical.Streams(scan)
	rows := s.operatorRows()
	read := rows[c.at]
	for i := range rows {
		rows[i] = cost.CeilDiv(rows[i], uint64(partitions))
	}
	rows = slices.Insert(rows, c.at, read)
	s.discard()
	s.producers, s.places, s.sites = nil, nil, nil
	for i, node := range c.nodes {
		filter := physical.PartitionFilter(logical.ColumnAt(scanned.Fields(), c.column), i, partitions)
		b := g.newFragment(physical.Assignment{Tablet: scan.Tablet, Node: node}, 0, 0)
		b.insert(slices.Insert(slices.Clone(c.program), c.at+1, filter), rows, false)
		b.readWhole(c.scans)
		b.scanned = read
		s.producers, s.places = append(s.producers, b), append(s.places, b.Assignment)
	}
	s.placement = &placement{scanPartitions: partitions, columns: [][]int{{c.key}}, types: []arrow.DataType{s.schema.Field(c.key).Type}}
	s.share()
}

// partitionAtScan partitions a stage by one of some keys, if that costs less than the exchange that it saves.
func (p *scanPlanner) partitionAtScan(s *stage, keys []int, saved float64) {
	if len(s.producers) < 2 || s.placement.within(keys) || s.est.Rows < threshold.RepartitionedRows.Uint() {
		return
	}
	for _, key := range keys {
		if c := p.partitionable(s, key); c != nil && c.cost < saved {
			c.apply(p.graph)
			return
		}
	}
}

// partialStatesCost is what it costs to repartition the partial states of a stage's groups, and to combine them.
func partialStatesCost(s *stage, groupBy []int) float64 {
	states := min(cost.SaturatingMul(s.est.KnownGroups(groupBy), uint64(len(s.producers))), s.est.Rows)
	return float64(states) * (insertCost + shuffleCost(s.est)/float64(max(s.est.Rows, 1)))
}

// partitionedJoin joins in place after partitioned scans, if they cost less than an exchange. It returns nil otherwise.
func (p *joinPlanner) partitionedJoin(j *joinPlan) *stage {
	if !j.partitionable() || !p.on(rules.ColocatedJoin) || j.side(j.smaller()).est.Rows < threshold.RepartitionedRows.Uint() {
		return nil
	}
	for _, key := range j.node.On {
		scans := p.partitionedSides(j, key)
		if len(scans) == 0 || !p.beatsExchanges(j, scans) {
			continue
		}
		for _, c := range scans {
			c.apply(p.graph)
		}
		return p.colocatedJoin(j)
	}
	return nil
}

// partitionedSides returns the scans that would put equal values of a join key on one worker, or nil. A side that is
// already partitioned in that way needs none.
func (p *joinPlanner) partitionedSides(j *joinPlan, key logical.JoinKey) (scans []*partitionedScan) {
	var nodes [2][]catalog.NodeID
	columns := [2]int{key.Left, key.Right}
	for i, s := range []*stage{j.left, j.right} {
		if s.placement.within(columns[i:i+1]) && s.placement.scanPartitions == len(s.producers) {
			for _, b := range s.producers {
				nodes[i] = append(nodes[i], b.Assignment.Node)
			}
		} else if c := p.scans.partitionable(s, columns[i]); c != nil {
			scans, nodes[i] = append(scans, c), c.nodes
		}
	}
	if !slices.Equal(nodes[0], nodes[1]) || !arrow.TypeEqual(j.left.schema.Field(key.Left).Type, j.right.schema.Field(key.Right).Type) {
		return nil
	}
	return scans
}

// beatsExchanges reports whether partitioned scans cost less than each other way to bring a join's rows together.
func (p *joinPlanner) beatsExchanges(j *joinPlan, scans []*partitionedScan) bool {
	least := shuffleCost(j.left.est) + shuffleCost(j.right.est)
	for _, stays := range []logical.BuildSide{logical.BuildLeft, logical.BuildRight} {
		if j.shuffleKeys(stays) != nil {
			least = min(least, shuffleCost(j.side(otherSide(stays)).est))
		}
	}
	if side, ok := p.broadcastSide(j); ok {
		copied, copies := j.side(side).est, float64(len(scans[0].nodes)-1)
		least = min(least, copies*(shuffleCost(copied)+insertCost*float64(copied.Rows)))
	}
	var total float64
	for _, c := range scans {
		total += c.cost
	}
	return total < least
}

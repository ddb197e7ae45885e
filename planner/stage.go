package planner

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// stage is the output of a planned subtree: fragments whose outputs together
// are its rows, with no sinks yet.
type stage struct {
	producers []*building
	schema    *arrow.Schema
	est       cost.Estimate
	// tablets are where the stage runs: one per producer for scans and what is
	// fused onto them; empty on the coordinator.
	tablets   []catalog.TabletID
	placement *placement // nil: rows are not placed by their values
	// sites are the tablets next to which its rows meet when they are
	// repartitioned; nil: tablets.
	sites []catalog.TabletID
	// fewGroups marks groups that were gathered because statistics show few or none.
	fewGroups bool
}

// placement says which rows of a stage come out of which producer: those that
// the partitioning of a table puts there, or an exchange of so many partitions.
type placement struct {
	kind       catalog.PartitionKind
	buckets    uint32
	partitions int
	grain      uint // of that exchange
	// columns are the partition columns in key order. Each is the set of output
	// ordinals that hold it; joins add the ordinals that must be equal.
	columns [][]int
	types   []arrow.DataType
	ranges  []catalog.Tablet // of a table, per producer: the bucket or key range
}

// exchanged is the placement of rows that an exchange has divided by the hash of
// keys, less the low bits that its grain leaves out.
func exchanged(schema *arrow.Schema, keys []int, partitions int, grain uint) *placement {
	out := &placement{partitions: partitions, grain: grain}
	for _, k := range keys {
		out.columns = append(out.columns, []int{k})
		out.types = append(out.types, schema.Field(k).Type)
	}
	return out
}

// coordinator returns the stage's fragment if that is a single one on the
// coordinator.
func (s *stage) coordinator() *building {
	if len(s.producers) == 1 && s.producers[0].onCoordinator() {
		return s.producers[0]
	}
	return nil
}

// moved is a stage in one new place.
func (s *stage) moved(schema *arrow.Schema, est cost.Estimate, b *building) *stage {
	return &stage{producers: []*building{b}, schema: schema, est: est}
}

// push appends an operator to all producers.
func (s *stage) push(op physical.Operator) {
	for _, b := range s.producers {
		b.push(op)
	}
}

// remapped moves the partition columns through a projection: origin[i] is the
// input column that output column i copies, -1 for computed ones.
func (p *placement) remapped(origin []int) *placement {
	if p == nil {
		return nil
	}
	out := *p
	out.columns = make([][]int, len(p.columns))
	for k, set := range p.columns {
		for i, from := range origin {
			if from >= 0 && slices.Contains(set, from) {
				out.columns[k] = append(out.columns[k], i)
			}
		}
		if len(out.columns[k]) == 0 {
			return nil
		}
	}
	return &out
}

// joined is the placement of a join's output when this side's rows stay where
// they are. offset is the position of the side's first column, and pairs are
// output ordinals that the join makes equal.
func (p *placement) joined(offset int, pairs [][2]int) *placement {
	if p == nil {
		return nil
	}
	out := *p
	out.columns = make([][]int, len(p.columns))
	for k, set := range p.columns {
		for _, c := range set {
			out.columns[k] = append(out.columns[k], c+offset)
		}
		for _, pair := range pairs {
			for i, c := range pair {
				if slices.Contains(out.columns[k], c) && !slices.Contains(out.columns[k], pair[1-i]) {
					out.columns[k] = append(out.columns[k], pair[1-i])
				}
			}
		}
	}
	return &out
}

// alignedWith reports whether rows of both sides that agree on the join keys
// come out of producers with the same index.
func (p *placement) alignedWith(q *placement, on []logical.JoinKey) bool {
	if p == nil || q == nil || p.kind != q.kind || p.buckets != q.buckets || p.partitions != q.partitions || p.grain != q.grain ||
		len(p.columns) == 0 || len(p.columns) != len(q.columns) || len(p.ranges) != len(q.ranges) {
		return false
	}
	for k := range p.columns {
		if !logical.SameKeyType(p.types[k], q.types[k]) || !pairsUp(p.columns[k], q.columns[k], on) {
			return false
		}
	}
	for i := range p.ranges {
		a, b := &p.ranges[i], &q.ranges[i]
		if a.BucketLow != b.BucketLow || a.BucketHigh != b.BucketHigh ||
			!bytes.Equal(a.KeyLow, b.KeyLow) || !bytes.Equal(a.KeyHigh, b.KeyHigh) {
			return false
		}
	}
	return true
}

func pairsUp(left, right []int, on []logical.JoinKey) bool {
	return slices.ContainsFunc(on, func(k logical.JoinKey) bool {
		return slices.Contains(left, k.Left) && slices.Contains(right, k.Right)
	})
}

// together reports whether one worker can run both fragments' scans.
func (p *distributor) together(a, b *building) bool {
	if a.nodes != nil && b.nodes != nil && len(logical.IntersectNodes(a.nodes, b.nodes)) == 0 {
		return false
	}
	for _, x := range a.tablets {
		for _, y := range b.tablets {
			if x != y && !p.locator.SameNode(x, y) {
				return false
			}
		}
	}
	return true
}

// fuse appends b's operators to a's and makes a take over b's exchanges.
func (p *distributor) fuse(a, b *building) {
	b.settle()
	a.push(b.Operators...)
	a.OperatorRows = append(a.OperatorRows, b.OperatorRows...)
	if len(a.tablets) == 0 {
		a.Assignment = b.Assignment // a could run anywhere, b may not
	}
	for _, t := range b.tablets {
		if !slices.Contains(a.tablets, t) {
			a.tablets = append(a.tablets, t)
		}
	}
	switch {
	case a.nodes == nil:
		a.nodes = b.nodes
	case b.nodes != nil:
		a.nodes = logical.IntersectNodes(a.nodes, b.nodes)
	}
	a.pinned, b.fused = a.pinned || b.pinned, true
	for _, e := range p.edges {
		if e.consumer == b {
			e.consumer = a
		}
	}
}

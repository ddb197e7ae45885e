package window

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// segmentTree computes a decomposable aggregate over any frames. Its leaves are the partial
// states of single rows, and each higher level merges 1<<bits nodes. A frame merges a
// logarithmic number of nodes, from left to right.
type segmentTree struct {
	merger aggregate.Accumulator
	acct   *mem.Account
	nodes  *rowstore.Store
	bits   int   // threshold.SegmentTreeBits
	levels []int // the first node of each level
	// pending nodes are still to be merged, each into the group that ids gives.
	pending, ids []int32
	emitted      []*columnar.Vector
	gathered     columnar.Batch
}

func newSegmentTree(call planner.AggCall, in *arrow.Schema, acct *mem.Account) (*segmentTree, error) {
	states := vec.PhysicalSchema(planner.PartialSchema(publicSchema(in), nil, []planner.AggCall{call}))
	t := &segmentTree{acct: acct, bits: threshold.SegmentTreeBits.Int(), emitted: vec.ForSchema(states), gathered: columnar.Batch{Cols: vec.ForSchema(states)}}
	var err error
	t.nodes, err = rowstore.New(states, acct)
	if err != nil {
		return nil, err
	}
	t.nodes.DisableDictionaries()
	t.merger, err = agg.NewMerger(call, states, 0, acct)
	return t, err
}

func publicSchema(physical *arrow.Schema) *arrow.Schema {
	fields := physical.Fields()
	for i := range fields {
		fields[i].Type = catalog.PublicType(fields[i].Type)
	}
	return arrow.NewSchema(fields, nil)
}

// fromTree computes the frames of all complete rows with the call's segment tree.
func (c *windowCall) fromTree(p *partition, result *rowstore.Column) error {
	t := c.tree
	defer t.nodes.Free()
	if err := c.batches(p, 0, p.w.ready, func(b *columnar.Batch, _ int) error {
		defer c.state.Free()
		if err := t.reserve(c.state, b.Len); err != nil {
			return err
		}
		if err := c.state.Update(b, p.w.iota[:b.Len]); err != nil {
			return err
		}
		return t.store(c.state, 0, b.Len)
	}); err != nil {
		return err
	}
	if err := t.build(); err != nil {
		return err
	}
	var spans []aggregate.Span
	return t.results(p.w.ready, &c.value, result, func(i int, id int32) (err error) {
		spans, err = c.frame.spans(p, i, spans)
		for _, s := range spans {
			t.cover(0, s.Start, s.End, id)
		}
		return err
	})
}

// results appends n results, by way of a scratch vector. choose is as for merge.
func (t *segmentTree) results(n int, value *columnar.Vector, result *rowstore.Column, choose func(i int, id int32) error) error {
	return t.merge(n, choose, func(groups int) error {
		if err := t.merger.EmitResult(0, groups, value); err != nil {
			return err
		}
		return result.Append(value, nil, groups)
	})
}

// reserve makes room for at most one batch of groups, even if the budget is exhausted.
func (t *segmentTree) reserve(state aggregate.Accumulator, groups int) error {
	return mem.Overcommit(t.acct, func() error { return state.Reserve(groups) })
}

// store appends groups [lo, hi) of an accumulator as nodes.
func (t *segmentTree) store(state aggregate.Accumulator, lo, hi int) error {
	state.EmitState(lo, hi, t.emitted)
	return t.nodes.Append(t.emitted, nil, hi-lo)
}

// build adds the levels above the leaves.
func (t *segmentTree) build() error {
	t.levels = append(t.levels[:0], 0)
	for n := t.nodes.Len() >> t.bits; n > 0; n >>= t.bits {
		below := len(t.levels) - 1
		t.levels = append(t.levels, t.nodes.Len())
		if err := t.merge(n, func(i int, id int32) error {
			t.queue(below, i<<t.bits, (i+1)<<t.bits, id)
			return nil
		}, func(groups int) error { return t.store(t.merger, 0, groups) }); err != nil {
			return err
		}
	}
	return nil
}

// merge computes n states, in batches. choose queues the nodes of state i for group id.
// emit reads each batch from the merger.
func (t *segmentTree) merge(n int, choose func(i int, id int32) error, emit func(groups int) error) error {
	step := min(max(threshold.BatchBytes.Int()/(t.nodes.MaxRowBytes()+1), 1), threshold.SegmentTreeGroups.Int())
	for lo := 0; lo < n; lo += step {
		groups := min(step, n-lo)
		if err := t.reserve(t.merger, groups); err != nil {
			return err
		}
		for id := range groups {
			if err := choose(lo+id, int32(id)); err != nil {
				return err
			}
		}
		if err := t.flush(); err != nil {
			return err
		}
		if err := emit(groups); err != nil {
			return err
		}
		t.merger.Free()
	}
	return nil
}

// cover queues the fewest nodes that span nodes [lo, hi) of a level.
func (t *segmentTree) cover(level, lo, hi int, id int32) {
	if first, end := (lo+1<<t.bits-1)>>t.bits, hi>>t.bits; first < end {
		t.queue(level, lo, first<<t.bits, id)
		t.cover(level+1, first, end, id)
		lo = end << t.bits
	}
	t.queue(level, lo, hi, id)
}

func (t *segmentTree) queue(level, lo, hi int, id int32) {
	for i := lo; i < hi; i++ {
		t.pending, t.ids = append(t.pending, int32(t.levels[level]+i)), append(t.ids, id)
	}
}

// flush merges the pending nodes.
func (t *segmentTree) flush() error {
	for at := 0; at < len(t.pending); at += t.gathered.Len {
		if err := mem.Interrupted(t.acct); err != nil {
			return err
		}
		nodes := rowstore.BatchRows(t.nodes.Cols, t.pending[at:])
		t.nodes.Gather(nodes, t.gathered.Cols)
		t.gathered.Len = len(nodes)
		if err := t.merger.Update(&t.gathered, t.ids[at:][:len(nodes)]); err != nil {
			return err
		}
	}
	t.pending, t.ids = t.pending[:0], t.ids[:0]
	return nil
}

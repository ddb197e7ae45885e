package window

import (
	"cmp"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// distinctTree computes a decomposable aggregate with DISTINCT, if the order of its rows does not matter.
// A row stands for its value in a range of frames. The leaves of the segment tree are therefore the frames: a row
// is added to the nodes that cover its range, and a frame merges the nodes above it.
type distinctTree struct {
	*segmentTree
	state aggregate.Accumulator // without DISTINCT; its groups are the nodes
}

func (t *distinctTree) compute(c *windowCall, p *partition, result *rowstore.Column) error {
	defer t.nodes.Free()
	nodes, frames := 0, p.w.ready
	t.levels = t.levels[:0]
	for n := frames; n > 0; n >>= t.bits {
		t.levels, nodes = append(t.levels, nodes), nodes+n
	}
	if err := t.state.Reserve(nodes); err != nil {
		return err
	}
	if err := t.addRows(c, p); err != nil {
		return err
	}
	for lo, step := 0, threshold.BatchRows.Int(); lo < nodes; lo += step {
		if err := cmp.Or(t.store(t.state, lo, min(lo+step, nodes)), mem.Interrupted(t.acct)); err != nil {
			return err
		}
	}
	t.state.Free()
	return t.results(frames, &c.value, result, func(frame int, id int32) error {
		for level, n := 0, frames; frame < n; level, frame, n = level+1, frame>>t.bits, n>>t.bits {
			t.queue(level, frame, frame+1, id)
		}
		return nil
	})
}

// addRows adds each row to the nodes of the frames in which it is the first with its value.
func (t *distinctTree) addRows(c *windowCall, p *partition) (failed error) {
	rows, err := c.frameRows(p, &aggregate.Sliding{Distinct: true})
	if err != nil {
		return err
	}
	defer rows.free()
	var entered []int32 // by stored row: 1 + the first frame of its range, or 0 outside the range
	if err := mem.Extend(t.acct, &entered, rows.store.Len()); err != nil {
		return err
	}
	defer mem.Free(t.acct, entered)
	args := columnar.Batch{Cols: vec.ForSchema(p.w.input.Schema())}
	update := func() { // t.ids are rows, and t.pending their groups
		for at := 0; at < len(t.ids) && failed == nil; at += args.Len {
			part := rowstore.BatchRows(rows.store.Cols, t.ids[at:])
			for i, column := range rows.columns {
				rows.store.Cols[i].Gather(part, args.Cols[column])
			}
			args.Len = len(part)
			failed = cmp.Or(t.state.Update(&args, t.pending[at:][:args.Len]), mem.Interrupted(t.acct))
		}
		t.pending, t.ids = t.pending[:0], t.ids[:0]
	}
	frame := 0
	change := func(row int, count int32) {
		if count > 0 {
			entered[row] = int32(frame + 1)
			return
		}
		t.cover(0, int(entered[row]-1), frame, int32(row))
		entered[row] = 0
		if len(t.ids) >= columnar.BatchRows {
			update()
		}
	}
	if err := rows.walk(c.frame, p, change, func() error { frame++; return failed }); err != nil {
		return err
	}
	for row := 0; row < len(entered) && failed == nil; row++ {
		if entered[row] > 0 {
			change(row, -1)
		}
	}
	update()
	return failed
}

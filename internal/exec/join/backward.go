package join

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/execerr"
	"skein/internal/exec/vec"
	"skein/planner"
)

// This file implements nearest joins with further conditions. The right side is the build side. Each left row walks the
// range index backward from its nearest row, until a row satisfies the conditions. The index skips the rows that
// violate an inequality among them, such as a greatest distance.

// setBackward checks such a join, and makes the comparison of its nearest key the first bound.
func (s *joinSpec) setBackward(op *planner.HashJoin, leftWidth, rightWidth int) error {
	if l, ok := op.Residual.(*planner.Literal); ok && l.Value != true { // The values of parameters rule out all pairs.
		s.nearest = nil
		return nil
	}
	rangesOf := func(conds []planner.Expr) []planner.JoinRange {
		return planner.RangesOf(&planner.HashJoin{Kind: op.Kind, Build: op.Build, Residual: planner.And(conds...)}, leftWidth, rightWidth)
	}
	conds := planner.Conjuncts(op.Residual)
	first := rangesOf(conds[:min(1, len(conds))])
	if s.buildLeft || !s.pairs || s.single || len(s.nearest) != 1 || len(first) != 1 || !isOrderedBy(first[0], s.nearest[0]) {
		return execerr.Malformed("a nearest %s join with build side %s has the condition %v", s.kind, op.Build, s.residual)
	}
	r := planner.JoinRange{Condition: op.Residual, Bounds: first[0].Bounds, Rest: planner.And(conds[1:]...)}
	if more := rangesOf(conds[1:]); len(more) == 1 {
		r.Bounds, r.Rest = append(r.Bounds, more[0].Bounds...), more[0].Rest
	}
	s.ranged, s.backward = []planner.JoinRange{r}, true
	return nil
}

// isOrderedBy reports whether a range is one bound, whose index has the reverse order of a key.
func isOrderedBy(r planner.JoinRange, key planner.SortKey) bool {
	c, ok := r.Bounds[0].Build.(*planner.Column)
	return ok && len(r.Bounds) == 1 && r.Rest == nil && c.Index == key.Column && r.Bounds[0].Above != key.Descending
}

// backwardPart is the scratch memory of one part.
type backwardPart struct {
	open     []int32 // the probe rows that are still searching, by their position in the selection
	partners []int32 // by row of the probe batch: its match, or -1
}

// matchBackward pairs all rows of the probe batch. Each round tests twice as many candidates of a row as the last one,
// so a row tests at most twice as many as it must.
func (j *joinOp) matchBackward(ctx context.Context) (*columnar.Batch, error) {
	if err := j.startSearch(ctx); err != nil {
		return nil, err
	}
	condition := j.search.condition
	if j.search.Exact() {
		condition = j.search.rest
	}
	part, rows := &j.backward, vec.Rows(j.cur.sel, j.cur.count)
	part.open, part.partners = vec.AppendRange(part.open[:0], 0, len(rows)), vec.Resize(part.partners, j.cur.batch.Len)
	vec.FillMissing(part.partners, len(part.partners))
	for take := 1; len(part.open) > 0; take = min(2*take, j.batchRows) {
		for piece := range slices.Chunk(part.open, j.batchRows/take) {
			if err := j.testPrevious(ctx, condition, piece, take); err != nil {
				return nil, err
			}
		}
		part.open = slices.DeleteFunc(part.open, func(i int32) bool { return part.partners[rows[i]] >= 0 || j.search.Finished(int(i)) })
	}
	for _, row := range rows {
		if partner := part.partners[row]; partner >= 0 {
			j.pairs.add(row, partner)
		}
	}
	j.endSearch()
	return j.finish()
}

// testPrevious gives some open rows the first match among their next n candidates. condition may be nil.
func (j *joinOp) testPrevious(ctx context.Context, condition *eval.Evaluator, open []int32, n int) error {
	for k, i := range open {
		if k%rowsPerCancelCheck == 0 {
			if err := execerr.Ended(ctx); err != nil {
				return err
			}
		}
		j.pairs.build = j.search.Previous(j.pairs.build, int(i), n)
		for row := int32(vec.RowAt(j.cur.sel, int(i))); len(j.pairs.probe) < len(j.pairs.build); {
			j.pairs.probe = append(j.pairs.probe, row)
		}
	}
	if condition != nil {
		if err := j.filterPairs(ctx, condition); err != nil {
			return err
		}
	}
	for k, row := range slices.Backward(j.pairs.probe) {
		j.backward.partners[row] = j.pairs.build[k]
	}
	j.pairs.truncate(0)
	return execerr.Canceled(ctx)
}

package join

import (
	"context"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// This file implements nested-loop joins, in which every pair is a candidate, and the output of probe rows without a
// partner.

// matchProbeBlock pairs the whole probe batch with the next build row.
func (j *joinOp) matchProbeBlock(ctx context.Context) (*columnar.Batch, error) {
	b := j.cur.batch
	row := int32(j.cur.skip)
	j.cur.skip++
	if j.cur.skip >= j.build.store.Len() {
		j.phase = joinProbeRows
	}
	if !j.spec.pairs && j.spec.markBuild && j.build.hits.has(row) {
		return nil, nil
	}
	for i, c := range j.build.store.Cols {
		c.Gather([]int32{row}, j.out.build[i])
		j.out.buildView[i] = constRow(j.out.build[i], 0, b.Len)
	}
	chosen := j.cur.sel
	if j.residual != nil {
		block := j.out.candidates(b.Cols, j.out.buildView, b.Len, j.cur.sel)
		var err error
		j.chosen, err = j.quota.Filter(ctx, j.residual, block, j.chosen[:0])
		if err != nil {
			return nil, err
		}
		if chosen = j.chosen; len(chosen) == 0 {
			return nil, nil
		}
	} else if chosen == nil {
		j.chosen = vec.AppendRows(j.chosen[:0], nil, b.Len)
		chosen = j.chosen
	}
	if !j.spec.pairs && j.spec.markBuild {
		j.build.hits.add(row)
		return nil, nil
	}
	for _, i := range chosen {
		j.pairs.add(i, row)
	}
	if err := j.markMatches(); err != nil {
		return nil, err
	}
	if !j.spec.pairs {
		if !j.cur.dropMatched() {
			j.phase = joinProbeRows
		}
		return nil, nil
	}
	return j.out.emit(b.Cols, j.out.buildView, b.Len, chosen), nil
}

// matchBuildBlocks pairs probe rows, one by one, with blocks of the build side,
// until the output is about full or the batch ends.
func (j *joinOp) matchBuildBlocks(ctx context.Context) (*columnar.Batch, error) {
	plain := j.residual == nil && j.spec.pairs && !j.spec.markBuild && !j.spec.markProbe
	for range threshold.LoopBlocks.Int() {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		probe := j.cur.row()
		lo, hi := j.cur.skip, rowstore.BatchEnd(j.build.store.Cols, j.cur.skip, j.build.store.Len())
		for i, v := range j.cur.batch.Cols {
			j.out.probe[i] = constRow(v, int(probe), hi-lo)
		}
		j.out.viewBuild(j.build.store, lo, hi)
		if plain {
			j.advance(hi)
			return j.out.emit(j.out.probe, j.out.buildView, hi-lo, nil), nil
		}
		if err := j.tryBlock(ctx, hi-lo); err != nil {
			return nil, err
		}
		for _, i := range j.chosen {
			j.pairs.add(probe, int32(lo)+i)
		}
		if !j.spec.pairs && j.spec.markProbe && len(j.chosen) > 0 {
			hi = j.build.store.Len() // the row has a match, so the other blocks do not matter
		}
		if j.advance(hi); j.phase == joinProbeRows || j.pairs.len() >= j.batchRows/2 {
			break
		}
	}
	return j.finish()
}

// tryBlock chooses the build rows of a block that match the probe row.
func (j *joinOp) tryBlock(ctx context.Context, n int) (err error) {
	if j.residual == nil {
		j.chosen = vec.AppendRows(j.chosen[:0], nil, n)
		return nil
	}
	block := j.out.candidates(j.out.probe, j.out.buildView, n, nil)
	j.chosen, err = j.quota.Filter(ctx, j.residual, block, j.chosen[:0])
	return err
}

// advance moves on to build row next, or to the next probe row.
func (j *joinOp) advance(next int) {
	j.cur.skip = next
	if next < j.build.store.Len() {
		return
	}
	if j.cur.nextRow(); j.cur.at >= j.cur.count {
		j.phase = joinProbeRows
	}
}

// emitProbeRows emits the rows of a probe batch that a semi, anti, outer or mark join selects by whether they matched.
func (j *joinOp) emitProbeRows(ctx context.Context, b *columnar.Batch) (*columnar.Batch, error) {
	if j.nullable != nil {
		if err := j.compareNulls(ctx, b); err != nil {
			return nil, err
		}
	}
	if !j.spec.markProbe {
		return nil, nil
	}
	if j.spec.kind == planner.MarkJoin {
		return j.markBatch(b), nil
	}
	want := j.spec.kind == planner.SemiJoin
	rest, matched, n := vec.Resize(j.rest, b.Rows()), j.cur.matched, 0
	for _, row := range vec.Rows(b.Sel, b.Len) {
		rest[n] = row
		n += kernel.BoolToInt(matched[row] == want)
	}
	switch j.rest = rest[:n]; {
	case n == b.Len && !j.spec.keepProbe && n > 0:
		return j.out.emit(b.Cols, nil, n, nil), nil
	case len(j.rest) == 0:
		return nil, nil
	case j.spec.keepProbe:
		return j.out.emit(b.Cols, j.out.nullBuild, b.Len, j.rest), nil
	}
	return j.out.emit(b.Cols, nil, b.Len, j.rest), nil
}

// markBatch emits a probe batch with the value of its rows' marks.
func (j *joinOp) markBatch(b *columnar.Batch) *columnar.Batch {
	v := j.out.resetMark(b.Len)
	nullable := j.nullable == nil && len(j.spec.strictProbe) > 0 && j.build.store.Len() > 0
	for i := range b.Rows() {
		row := vec.RowAt(b.Sel, i)
		switch {
		case j.cur.matched[row]:
			v.Data[row] = 1
		case j.nullable != nil && j.cur.maybe[row],
			nullable && (len(j.build.nulls) > 0 || b.Cols[j.spec.strictProbe[0]].IsNull(row)):
			vec.SetNull(v, row)
		}
	}
	return j.out.emitMarked(b.Cols, b.Len, b.Sel)
}

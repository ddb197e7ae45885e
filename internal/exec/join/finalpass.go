package join

import (
	"context"
	"math/bits"
	"sync/atomic"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// This file implements the final pass of a join, which emits the build rows that are selected by whether they matched.
// It begins when the probe inputs of all parts have ended.

// endProbe is called when the part's probe input ends. The last part runs the final pass. If that pass is long, the
// other parts wait and share it.
func (j *joinOp) endProbe() {
	j.shareHits()
	j.ended = true
	if j.borrows {
		j.phase = joinDone
		return
	}
	switch last := j.build.endProbe(); {
	case !j.spec.markBuild:
		j.phase = joinDone
	case last:
		j.phase = joinFinalPass
	case j.build.store.Len() >= threshold.ParallelBuildRows.Int():
		j.phase = joinWait
	default:
		j.phase = joinDone
	}
}

// shareHits adds the part's own hits to those of the build side.
func (j *joinOp) shareHits() {
	byKey := !j.spec.pairs && j.build.starts != nil
	for i, word := range j.ownHits {
		if !byKey && word != 0 {
			atomic.OrUint32(&j.build.hits[i], word)
		}
		for ; byKey && word != 0; word &= word - 1 {
			j.build.hitKey(int32(i<<5 + bits.TrailingZeros32(word)))
		}
	}
}

func (j *joinOp) awaitTail(ctx context.Context) error {
	err := j.build.waitFor(ctx, j.build.probed)
	j.phase = joinFinalPass
	if err != nil || j.build.abandoned {
		j.phase = joinDone
	}
	return err
}

// finalPass emits the next rows of the final pass.
func (j *joinOp) finalPass() *columnar.Batch {
	side := j.build
	if !j.chooseFinalRows() {
		j.phase = joinDone
		return nil
	}
	if n := len(rowstore.BatchRows(side.store.Cols, j.rest)); n < len(j.rest) {
		j.finalAt, j.rest = j.rest[n], j.rest[:n]
	}
	if j.spec.nearest != nil && j.spec.buildLeft {
		return j.finalPassNearest()
	}
	build := j.out.gatherBuild(side.store, j.rest)
	switch {
	case j.spec.pairs:
		return j.out.emit(j.out.nullProbe, build, len(j.rest), nil)
	case j.spec.kind != planner.MarkJoin:
		return j.out.emit(nil, build, len(j.rest), nil)
	}
	return j.finalPassMarks()
}

// finalPassBatches is how many batches of build rows a part takes at a time.
const finalPassBatches = 8

// chooseFinalRows puts the next rows of the final pass into j.rest, and reports whether there are any.
func (j *joinOp) chooseFinalRows() bool {
	side, n := j.build, 0
	all, want := j.spec.kind == planner.MarkJoin, uint32(kernel.BoolToInt(j.spec.kind == planner.SemiJoin))
	rest := vec.Resize(j.rest, j.batchRows)
	for n == 0 {
		if j.finalAt == j.finalEnd {
			share, rows := int64(finalPassBatches*j.batchRows), int64(side.store.Len())
			end := side.taken.Add(share)
			if end-share >= rows {
				return false
			}
			j.finalAt, j.finalEnd = int32(end-share), int32(min(end, rows))
		}
		row, hits := j.finalAt, side.hits
		for ; row < j.finalEnd && n < len(rest); row++ {
			rest[n] = row
			n += kernel.BoolToInt(hits[row>>5]>>(row&31)&1 == want) | kernel.BoolToInt(all)
		}
		j.finalAt = row
	}
	j.rest = rest[:n]
	return true
}

// finalPassMarks adds the marks to the build rows of the final pass.
func (j *joinOp) finalPassMarks() *columnar.Batch {
	side := j.build
	v := j.out.resetMark(len(j.rest))
	simple := j.nullable == nil && len(j.spec.strictBuild) > 0 && side.probedRows.Load()
	for i, row := range j.rest {
		switch {
		case side.hits.has(row):
			v.Data[i] = 1
		case j.nullable != nil && side.maybe.has(row),
			simple && (side.probedNull.Load() || j.out.build[j.spec.strictBuild[0]].IsNull(i)):
			vec.SetNull(v, i)
		}
	}
	return j.out.emitMarked(j.out.build, len(j.rest), nil)
}

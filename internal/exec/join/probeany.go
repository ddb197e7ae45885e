package join

import (
	"context"
	"sync/atomic"

	"skein/internal/base/threshold"
)

// This file implements semi, anti and mark joins (EXISTS, IN) with a residual condition. A key may have very many
// candidates, so a row is not tested again after its first match.

// matchAny pairs the unmatched probe rows with their next candidates. Each round doubles the number of candidates
// tried.
func (j *joinOp) matchAny(ctx context.Context) error {
	starts := j.build.starts
	until := j.cur.skip + min(max(j.cur.skip, threshold.FirstCandidates.Int()), j.batchRows)
	for ; j.cur.at < j.cur.count; j.cur.at++ {
		id := j.cur.ids[j.cur.at]
		if id < 0 {
			continue
		}
		candidates := j.build.rows[starts[id]:starts[id+1]]
		candidates = candidates[j.cur.skip:min(until, len(candidates))]
		if j.pairs.len()+len(candidates) > j.batchRows {
			break
		}
		j.pairs.addAll(j.cur.row(), candidates)
	}
	if _, err := j.filterAndEmit(ctx, j.residual); err != nil {
		return err
	}
	if j.cur.at == j.cur.count && !j.cur.nextRound(starts, until) {
		j.phase = joinProbeRows
	}
	return nil
}

// matchOpen pairs probe rows with their unmatched candidates, for joins that only ask which build rows match.
func (j *joinOp) matchOpen() {
	side := j.build
	for ; j.cur.at < j.cur.count; j.cur.nextRow() {
		id := j.cur.ids[j.cur.at]
		if id < 0 {
			continue
		}
		probe, end := j.cur.row(), side.starts[id+1]
		for at := side.open(side.starts[id]+int32(j.cur.skip), end); at < end; at = side.open(at+1, end) {
			if j.pairs.len() == j.batchRows {
				j.cur.skip = int(at - side.starts[id])
				return
			}
			j.pairs.add(probe, side.rows[at])
		}
	}
}

// open returns the first position in rows[at:end] of an unmatched row. Matches are permanent, so the next call skips
// the same rows in one step.
func (s *buildSide) open(at, end int32) int32 {
	from := at
	for at < end && s.hits.has(s.rows[at]) {
		at = max(at+1, atomic.LoadInt32(&s.passed[at]))
	}
	if at > from+1 && atomic.LoadInt32(&s.passed[from]) < at {
		atomic.StoreInt32(&s.passed[from], at)
	}
	return at
}

package join

import (
	"context"
	"sync/atomic"

	"skein/internal/base/threshold"
)

// This file is joins that only ask whether a row has a match (EXISTS, IN) where a
// further condition decides among the candidates with its key. Keys may have very
// many, so a row that has its answer is not paired again.

// matchAny pairs the probe rows that have no match yet with their next candidates:
// in each round with as many as they have been paired with before.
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
	if _, err := j.settle(ctx, j.residual); err != nil {
		return err
	}
	if j.cur.at == j.cur.count && !j.cur.nextRound(starts, until) {
		j.phase = joinRest
	}
	return nil
}

// matchOpen pairs probe rows with those of their candidates that have no match yet,
// where these are what the join asks about.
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

// open is the first place in rows, from at on and before end, of a row without a
// match. What lies between has one for good, and is passed at once the next time.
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

package exec

import (
	"context"
	"sync/atomic"

	"skein/columnar"
)

// This file is joins that only ask whether a row has a match (EXISTS, IN) where a
// further condition decides among the candidates with its key. Keys may have very
// many, so a row that has its answer is not paired again.

// firstCandidates is with how many a probe row is paired at first. Most rows have no
// more.
const firstCandidates = 8

// matchAny pairs the probe rows that have no match yet with their next candidates:
// in each round with as many as they have been paired with before.
func (j *joinOp) matchAny(ctx context.Context) error {
	starts := j.build.starts
	until := j.skip + min(max(j.skip, firstCandidates), columnar.BatchRows)
	for ; j.at < j.count; j.at++ {
		id := j.ids[j.at]
		if id < 0 {
			continue
		}
		candidates := j.build.rows[starts[id]:starts[id+1]]
		candidates = candidates[j.skip:min(until, len(candidates))]
		if len(j.probeRows)+len(candidates) > columnar.BatchRows {
			break
		}
		j.addPairs(int32(rowAt(j.sel, j.at)), candidates)
	}
	if _, err := j.settle(ctx); err != nil {
		return err
	}
	if j.at == j.count {
		j.keepOpen(until)
	}
	return nil
}

// keepOpen begins a round with the probe rows that have no match among their first
// candidates, and have more than these.
func (j *joinOp) keepOpen(tried int) {
	starts := j.build.starts
	kept := j.narrowed[:0] // may be j.sel itself, which is read ahead of writing
	for i, id := range j.ids[:j.count] {
		row := rowAt(j.sel, i)
		if id >= 0 && !j.matched[row] && int(starts[id+1]-starts[id]) > tried {
			j.ids[len(kept)] = id
			kept = append(kept, int32(row))
		}
	}
	j.narrowed, j.sel, j.count = kept, kept, len(kept)
	j.at, j.skip = 0, tried
	if len(kept) == 0 {
		j.phase = joinRest
	}
}

// matchOpen pairs probe rows with those of their candidates that have no match yet,
// where these are what the join asks about.
func (j *joinOp) matchOpen() {
	side := j.build
	for ; j.at < j.count; j.at, j.skip = j.at+1, 0 {
		id := j.ids[j.at]
		if id < 0 {
			continue
		}
		probe, end := int32(rowAt(j.sel, j.at)), side.starts[id+1]
		for at := side.open(side.starts[id]+int32(j.skip), end); at < end; at = side.open(at+1, end) {
			if len(j.probeRows) == columnar.BatchRows {
				j.skip = int(at - side.starts[id])
				return
			}
			j.probeRows, j.buildRows = append(j.probeRows, probe), append(j.buildRows, side.rows[at])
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

package join

import (
	"context"

	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/rangeindex"
)

// This file is range joins: an index of the build side answers the inequalities of the residual
// condition, so a probe row is paired only with the rows that satisfy them.

// minRangeCandidates is the number of candidates per probe row from which a search is cheaper
// than a test of each pair.
const minRangeCandidates = 16

// rowsPerCancelCheck is small because a search with more than two bounds may visit the whole
// index and find nothing.
const rowsPerCancelCheck = 16

// indexRange makes the range index if the join has a range and enough candidates. keyOf is the
// key of each stored row, or nil without keys.
func (s *buildSide) indexRange(ctx context.Context, keyOf []int32) (err error) {
	if s.spec.ranged == nil || s.candidatesPerRow() < minRangeCandidates {
		return nil
	}
	rows := rangeindex.Rows{Store: s.store, Schema: s.input.Schema(), Read: s.spec.usedBuild, GroupOf: keyOf, Groups: len(s.starts) - 1}
	if !s.spec.pairs && s.spec.markBuild {
		rows.Done = func(row int32) bool { return s.hits.has(row) }
	}
	s.rows = mem.Free(s.acct, s.rows)
	s.ranges, err = rangeindex.Build(ctx, rows, s.spec.ranged.Bounds, s.acct)
	return err
}

// candidatesPerRow returns the number of stored rows that share a key with an average stored row.
func (s *buildSide) candidatesPerRow() int {
	if len(s.spec.buildKeys) == 0 {
		return s.store.Len()
	}
	pairs := 0
	for key := 1; key < len(s.starts); key++ {
		rows := int(s.starts[key] - s.starts[key-1])
		pairs += rows * rows
	}
	return pairs / max(1, s.store.Len())
}

// prepareRange compiles what the part needs to search the range index.
func (j *joinOp) prepareRange() (err error) {
	ranged := j.spec.ranged
	if ranged.Rest != nil {
		if j.beyondRange, err = eval.Compile(ranged.Rest, j.spec.pairSchema); err != nil {
			return err
		}
		eval.SetQuota(&j.quota, j.beyondRange)
	}
	j.search, err = rangeindex.NewSearch(ranged.Bounds, j.probe.Schema(), j.build.env.Budget)
	return err
}

// startSearch looks up the rows of the probe batch in the range index.
func (j *joinOp) startSearch(ctx context.Context) error {
	var keys []int32
	if j.coder != nil {
		if !j.cur.dropUnknownKeys() {
			j.phase = joinRest
			return nil
		}
		keys = j.cur.ids
	}
	b := j.cur.batch
	return j.search.Start(ctx, j.build.ranges, &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: j.cur.sel}, keys)
}

// matchRange pairs the next rows of the probe batch with the rows that the search finds.
func (j *joinOp) matchRange(ctx context.Context) (*columnar.Batch, error) {
	condition := j.residual
	if j.search.Exact() {
		condition = j.beyondRange
	}
	if !j.spec.pairs && j.spec.markProbe {
		return nil, j.matchAnyInRange(ctx, condition)
	}
	for j.cur.at < j.cur.count && j.pairs.len() < columnar.BatchRows {
		if err := j.pairFound(ctx, columnar.BatchRows-j.pairs.len()); err != nil {
			return nil, err
		}
		if j.search.Finished(j.cur.at) {
			j.cur.at++
		}
		if !j.spec.pairs && condition == nil { // the next probe row need not find these rows again
			for _, row := range j.pairs.build {
				j.build.hits.add(row)
			}
			j.pairs.truncate(0)
		}
	}
	if j.cur.at == j.cur.count {
		j.phase = joinRest
	}
	return j.settle(ctx, condition)
}

// matchAnyInRange is matchAny for the rows that the search finds.
func (j *joinOp) matchAnyInRange(ctx context.Context, condition *eval.Evaluator) error {
	take := 1
	if condition != nil {
		take = min(max(j.cur.skip, firstCandidates), columnar.BatchRows)
	}
	undecided := func() bool { return !j.cur.matched[j.cur.row()] && !j.search.Finished(j.cur.at) }
	for ; j.cur.at < j.cur.count && j.pairs.len()+take <= columnar.BatchRows; j.cur.at++ {
		if !undecided() {
			continue
		}
		if err := j.pairFound(ctx, take); err != nil {
			return err
		}
	}
	if _, err := j.settle(ctx, condition); err != nil || j.cur.at < j.cur.count {
		return err
	}
	j.cur.skip += take
	for j.cur.at = 0; j.cur.at < j.cur.count; j.cur.at++ {
		if undecided() {
			return nil
		}
	}
	j.phase = joinRest
	return nil
}

// pairFound pairs the current probe row with at most n more rows of its search.
func (j *joinOp) pairFound(ctx context.Context, n int) error {
	j.pairs.build = j.search.Next(j.pairs.build, j.cur.at, n)
	for row := j.cur.row(); len(j.pairs.probe) < len(j.pairs.build); {
		j.pairs.probe = append(j.pairs.probe, row)
	}
	if j.searches++; j.searches%rowsPerCancelCheck == 0 {
		return execerr.Canceled(ctx)
	}
	return nil
}

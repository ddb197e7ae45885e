package join

import (
	"context"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/eval"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/rangeindex"
	"skein/internal/exec/vec"
)

// This file implements range joins. An index of the build side answers the inequalities of the residual condition, so a
// probe row is paired only with the rows that satisfy them.

// rowsPerCancelCheck is small because a search with more than two bounds may visit the whole
// index and find nothing.
const rowsPerCancelCheck = 16

// indexRange makes the range indexes if the join has ranges and enough candidates. keyOf is the
// key of each stored row, or nil without keys.
func (s *buildSide) indexRange(ctx context.Context, keyOf []int32) (err error) {
	if s.spec.ranged == nil || s.spec.nearest == nil && s.candidatesPerRow() < threshold.IndexedCandidates.Int() {
		return nil
	}
	rows := rangeindex.Rows{Store: s.store, Schema: s.input.Schema(), Read: s.spec.usedBuild, GroupOf: keyOf, Groups: len(s.starts) - 1}
	if s.starts == nil { // each row has its own key
		rows.Groups = len(keyOf)
	}
	if !s.spec.pairs && s.spec.markBuild {
		rows.Done = func(row int32) bool { return s.hits.has(row) }
	}
	s.rows = mem.Free(s.acct, s.rows)
	indexes := make([]*rangeindex.Index, len(s.spec.ranged))
	for i, r := range s.spec.ranged {
		indexes[i], err = rangeindex.Build(ctx, rows, r.Bounds, s.acct)
		if err != nil {
			return err
		}
	}
	s.ranges = indexes
	return nil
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

// rangeSearch is a part's search of one range.
type rangeSearch struct {
	*rangeindex.Search
	condition *eval.Evaluator
	rest      *eval.Evaluator // the part of condition that the index does not answer, or nil
}

// prepareRange compiles what the part needs to search the range indexes.
func (j *joinOp) prepareRange() (err error) {
	for _, r := range j.spec.ranged {
		var s rangeSearch
		s.condition, err = eval.Compile(r.Condition, j.spec.pairSchema)
		if err != nil {
			return err
		}
		if r.Rest != nil {
			s.rest, err = eval.Compile(r.Rest, j.spec.pairSchema)
			if err != nil {
				return err
			}
		}
		eval.SetQuota(&j.quota, s.condition, s.rest)
		s.Search, err = rangeindex.NewSearch(r.Bounds, j.probe.Schema(), j.build.env.Budget)
		if err != nil {
			return err
		}
		j.searches = append(j.searches, s)
	}
	return nil
}

// startSearch looks up the rows of the probe batch in the next range index.
func (j *joinOp) startSearch(ctx context.Context) error {
	var keys []int32
	if j.coder != nil {
		keys = j.cur.ids
	}
	b, index := j.cur.batch, j.build.ranges[j.nextSearch]
	j.search, j.cur.at, j.cur.skip = &j.searches[j.nextSearch], 0, 0
	j.nextSearch++
	return j.search.Start(ctx, index, &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: j.cur.sel}, keys)
}

// endSearch moves on to the next range, or past the last one.
func (j *joinOp) endSearch() {
	j.search = nil
	if j.nextSearch == len(j.searches) {
		j.phase = joinProbeRows
	}
}

// matchRange pairs the next rows of the probe batch with the rows that the search finds.
func (j *joinOp) matchRange(ctx context.Context) (*columnar.Batch, error) {
	if j.search == nil {
		if err := j.startSearch(ctx); err != nil {
			return nil, err
		}
	}
	condition := j.search.condition
	if j.search.Exact() {
		condition = j.search.rest
	}
	if !j.spec.pairs && j.spec.markProbe {
		return nil, j.matchAnyInRange(ctx, condition)
	}
	for j.cur.at < j.cur.count && j.pairs.len() < j.batchRows {
		if j.spec.pairs && j.pairSole() {
			continue
		}
		if err := j.pairFound(ctx, j.batchRows-j.pairs.len()); err != nil {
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
		j.endSearch()
	}
	return j.filterAndEmit(ctx, condition)
}

// matchAnyInRange is matchAny for the rows that the search finds.
func (j *joinOp) matchAnyInRange(ctx context.Context, condition *eval.Evaluator) error {
	take := 1
	if condition != nil {
		take = min(max(j.cur.skip, threshold.FirstCandidates.Int()), j.batchRows)
	}
	undecided := func() bool { return !j.cur.matched[j.cur.row()] && !j.search.Finished(j.cur.at) }
	for ; j.cur.at < j.cur.count && j.pairs.len()+take <= j.batchRows; j.cur.at++ {
		if !undecided() {
			continue
		}
		if err := j.pairFound(ctx, take); err != nil {
			return err
		}
	}
	if _, err := j.filterAndEmit(ctx, condition); err != nil || j.cur.at < j.cur.count {
		return err
	}
	j.cur.skip += take
	for j.cur.at = 0; j.cur.at < j.cur.count; j.cur.at++ {
		if undecided() {
			return nil
		}
	}
	j.endSearch()
	return nil
}

// pairSole moves past the next probe rows that are known to have one partner or none, and pairs them.
// It reports whether there were any.
func (j *joinOp) pairSole() bool {
	sole, probe, build, from := j.search.Sole(), j.pairs.probe, j.pairs.build, j.cur.at
	at := from
	for ; at < len(sole) && len(build) < j.batchRows; at++ {
		if sole[at] >= 0 {
			probe, build = append(probe, int32(vec.RowAt(j.cur.sel, at))), append(build, sole[at])
		} else if !j.search.Finished(at) {
			break
		}
	}
	j.pairs.probe, j.pairs.build, j.cur.at = probe, build, at
	return at > from
}

// pairFound pairs the current probe row with at most n more rows of its search.
func (j *joinOp) pairFound(ctx context.Context, n int) error {
	j.pairs.build = j.search.Next(j.pairs.build, j.cur.at, n)
	for row := j.cur.row(); len(j.pairs.probe) < len(j.pairs.build); {
		j.pairs.probe = append(j.pairs.probe, row)
	}
	j.lookups++
	if j.lookups%rowsPerCancelCheck == 0 {
		return execerr.Canceled(ctx)
	}
	return nil
}

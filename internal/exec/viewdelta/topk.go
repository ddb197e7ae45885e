package viewdelta

import (
	"slices"

	"skein/catalog"
	"skein/planner"
)

// topK maintains a window of ranks of which the query keeps the first k. Its stage stores only those rows.
type topK struct {
	window *planner.Window
	rank   planner.WindowFunc
	k      int64
}

// topKOf returns nil unless a condition on the output of w limits its ranks.
func topKOf(w *planner.Window, condition planner.Expr) *topK {
	rank, k := planner.RankLimit(&planner.WindowOp{Calls: w.Calls, Schema: w.Schema()}, condition)
	if k == 0 {
		return nil
	}
	return &topK{window: w, rank: rank, k: k}
}

func (t *topK) compute(input planner.Node) planner.Node {
	if len(t.window.PartitionBy) == 0 && t.rank == planner.RowNumber {
		if len(t.window.OrderBy) > 0 {
			input = &planner.Sort{Input: input, Keys: t.window.OrderBy, Limit: -1}
		}
		return over(t.window, &planner.Limit{Input: input, Limit: t.k})
	}
	ranked := over(t.window, input)
	at := slices.IndexFunc(t.window.Calls, func(c planner.WindowCall) bool { return c.Func == t.rank })
	return filter(ranked, compare("<=", columns(ranked)[width(input)+at], bigint(t.k)))
}

// updateTopK ranks the stored rows of the touched partitions together with the delta.
func (p *plan) updateTopK(s *stage, c *stageChange, delta planner.Node) planner.Node {
	own := width(s.input())
	old := firstColumns(c.removed, own)
	if c.grows {
		return s.compute(union(old, unweighted(delta)))
	}
	known := p.share(candidates(old, delta))
	c.rescanned = p.share(s.top.depleted(known))
	all := columns(known)
	copies := all[own]
	kept := repeat(filter(known, positive(copies)), all[:own], copies)
	return s.compute(union(without(kept, s.inputKeys, c.rescanned), p.rescan(s, c.rescanned)))
}

// candidates returns each different row among stored rows and a delta. Two counts follow it: the copies that are known
// to exist after the delta, and the stored ones.
func candidates(stored, delta planner.Node) planner.Node {
	rows := union(weighted(weighted(stored, 1), 1), weighted(delta, 0))
	all := columns(rows)
	keyed := project(rows, all, variants(all[2:]))
	totals := &planner.Aggregate{Input: keyed, GroupBy: span(2, width(keyed)), Calls: []planner.AggCall{addCounts(1), addCounts(0)}}
	out := columns(totals)
	copies, old := out[len(out)-2], out[len(out)-1]
	return project(totals, out[:width(stored)], list(ifElse(positive(copies), copies, bigint(0)), old))
}

// depleted returns the keys of the partitions whose first rows may not all be candidates. No unknown row precedes the last
// stored one, so k candidates up to that row suffice. A partition with fewer than k stored rows has no unknown ones.
func (t *topK) depleted(candidates planner.Node) planner.Node {
	own, keys := width(t.window.Input), len(t.window.PartitionBy)
	measure, needed := planner.Min, int64(1) // A dense rank does not count rows, so each stored row must remain.
	rows, count := candidates, own
	if t.rank != planner.DenseRank {
		measure, needed, count = planner.Max, t.k, own+2
		rows = &planner.Window{Input: candidates, PartitionBy: t.window.PartitionBy, OrderBy: t.window.OrderBy, Calls: []planner.WindowCall{
			{Func: planner.WindowFunc(planner.Sum), Args: []int{own}, Frame: planner.DefaultFrame(), DataType: catalog.BigInt, Name: "preceding"},
		}}
	}
	partitions := &planner.Aggregate{Input: filter(rows, positive(columns(rows)[own+1])), GroupBy: t.window.PartitionBy, Calls: []planner.AggCall{
		addCounts(own + 1), {Func: measure, Arg: count, DataType: catalog.BigInt, Name: "remaining"},
	}}
	all := columns(partitions)
	return filter(partitions, planner.And(compare(">=", all[keys], bigint(t.k)), compare("<", all[keys+1], bigint(needed))))
}

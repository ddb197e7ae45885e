package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/aggregate"
	"skein/internal/types/coltype"
	"skein/planner/internal/logical"
)

// maxMergedTotals bounds the aggregates that are compared with one another.
const maxMergedTotals = 256

// maxSafeSumDigits is the greatest precision of a decimal whose sum and average fit 38 digits.
const maxSafeSumDigits = 22

// mergedTotals are aggregates without groups that read the same rows.
type mergedTotals struct {
	input   logical.Node
	members []*logical.Aggregate
	common  *logical.Common
	first   []int // the column of each member's first call
}

// mergeTotals computes the aggregates without groups that read the same rows in one pass, as
// a common table. It must run before columns are pruned, while their inputs are still equal.
func mergeTotals(sizes *estimates, root logical.Node) logical.Node {
	w, ok := root.(*logical.With)
	if !ok {
		w = &logical.With{Main: root}
	}
	var all []*mergedTotals
	of := make(map[logical.Node]*mergedTotals)
	var collect func(n logical.Node)
	collect = func(n logical.Node) {
		a, ok := n.(*logical.Aggregate)
		if !ok || !mergeable(a) {
			for _, in := range n.Inputs() {
				collect(in)
			}
			return
		}
		if of[a] != nil || len(of) == maxMergedTotals {
			return
		}
		input, _ := underProjection(a.Input)
		at := slices.IndexFunc(all, func(m *mergedTotals) bool { return sameNode(m.input, input) })
		if at < 0 {
			at, all = len(all), append(all, &mergedTotals{input: input})
		}
		all[at].members, of[a] = append(all[at].members, a), all[at]
	}
	collect(w.Main)
	out, next := &logical.With{Commons: slices.Clone(w.Commons)}, nextCommonID(root)
	for _, m := range all {
		if len(m.members) > 1 && large(sizes.scanned(m.input)) {
			m.merge(next)
			sizes.estimator.SetCTE(next, sizes.of(m.common.Input))
			out.Commons, next = append(out.Commons, m.common), next+1
		}
	}
	if len(out.Commons) == len(w.Commons) {
		return root
	}
	var replace func(n logical.Node) logical.Node
	replace = func(n logical.Node) logical.Node {
		m := of[n]
		if m == nil || m.common == nil {
			return logical.MapInputs(n, replace)
		}
		a := n.(*logical.Aggregate)
		return logical.SelectColumns(m.common.Scan(), sequence(m.first[slices.Index(m.members, a)], len(a.Calls)))
	}
	out.Main = replace(w.Main)
	return out
}

// mergeable reports whether an aggregate has no groups, and may be computed although only
// another one is asked for.
func mergeable(a *logical.Aggregate) bool {
	if len(a.GroupBy) > 0 || slices.ContainsFunc(a.Calls, func(c logical.AggCall) bool { return !c.Decomposable() || mayFail(c, a.Input) }) {
		return false
	}
	input, exprs := underProjection(a.Input)
	return repeatable(input) && !slices.ContainsFunc(exprs, func(e logical.Expr) bool { return logical.CanFail(e) || logical.IsVolatile(e) })
}

// mayFail reports whether the values of an input can make a call fail.
func mayFail(c logical.AggCall, input logical.Node) bool {
	f := aggregate.Get(c.Func)
	if f.ZeroIfEmpty || f.Extremum != aggregate.NoExtremum {
		return false
	}
	if f.SharedState != "sum" {
		return true
	}
	switch t := input.Schema().Field(c.Arg).Type.(type) {
	case *arrow.Decimal128Type:
		return t.Precision > maxSafeSumDigits
	case *coltype.NumericType:
		return false
	default:
		return !arrow.IsInteger(t.ID()) && !arrow.IsFloating(t.ID())
	}
}

func (m *mergedTotals) merge(id logical.CommonID) {
	merged, all := &logical.Aggregate{}, []logical.Expr(nil)
	for _, a := range m.members {
		_, exprs := underProjection(a.Input)
		m.first = append(m.first, len(merged.Calls))
		for _, c := range a.Calls {
			merged.Calls = append(merged.Calls, logical.RemapCall(c, sequence(len(all), len(exprs))))
		}
		all = append(all, exprs...)
	}
	var at []int
	merged.Input, at = extended(m.input, "value", all)
	for i, c := range merged.Calls {
		merged.Calls[i] = logical.RemapCall(c, at)
	}
	m.common = &logical.Common{ID: id, Input: merged}
}

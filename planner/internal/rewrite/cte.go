package rewrite

import (
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// inlineAgain inlines the common tables that the other rules have left cheap or with one reader, and those that are
// joins which multiply rows.
func inlineAgain(e *estimates, root logical.Node) logical.Node {
	return inlineCommons(root, func(c *logical.Common, readers int) bool {
		return e.inlinesFreely(c, readers) || e.on(rules.CopyJoinCTEs) && readers <= maxCopiedJoins && multipliesRows(e.estimator, c.Input)
	})
}

// inlinesFreely reports whether inlining a common table costs nothing: it is read once, or only reads a table. A
// volatile one that is read more than once is never inlined.
func (e *estimates) inlinesFreely(c *logical.Common, readers int) bool {
	return e.on(rules.InlineCTEs) && (readers == 1 || cheap(c.Input))
}

// inlineCommons inlines the common tables that merges accepts, except those declared AS MATERIALIZED. It drops unused
// ones.
func inlineCommons(root logical.Node, merges func(c *logical.Common, readers int) bool) logical.Node {
	w, ok := root.(*logical.With)
	if !ok {
		return root
	}
	counts := make(map[logical.CommonID]int)
	logical.CountCTERefs(w.Main, counts)
	// A later one may read an earlier one, so the last comes first.
	kept := make([]*logical.Common, 0, len(w.Commons))
	inlined := make(map[logical.CommonID]logical.Node)
	for i := len(w.Commons) - 1; i >= 0; i-- {
		c := w.Commons[i]
		n := counts[c.ID]
		if n == 0 {
			continue
		}
		if !c.Keep && merges(c, n) {
			inlined[c.ID] = c.Input
			each := make(map[logical.CommonID]int)
			logical.CountCTERefs(c.Input, each)
			for id, more := range each {
				counts[id] += n * more
			}
			continue
		}
		logical.CountCTERefs(c.Input, counts)
		kept = append(kept, c)
	}
	var expand func(n logical.Node) logical.Node
	expand = func(n logical.Node) logical.Node {
		return logical.MapNodes(n, func(n logical.Node) logical.Node {
			scan, ok := n.(*logical.CommonScan)
			if !ok || inlined[scan.ID] == nil {
				return n
			}
			return selectedAs(expand(inlined[scan.ID]), scan)
		})
	}
	out := &logical.With{Main: w.Main}
	if len(inlined) > 0 {
		out.Main = expand(w.Main)
	}
	for i := len(kept) - 1; i >= 0; i-- {
		c := *kept[i]
		if len(inlined) > 0 {
			c.Input = expand(c.Input)
		}
		out.Commons = append(out.Commons, &c)
	}
	if len(out.Commons) == 0 {
		return out.Main
	}
	return out
}

// selectedAs is a common table's node in place of a scan of it.
func selectedAs(n logical.Node, scan *logical.CommonScan) logical.Node {
	return withNullability(logical.SelectColumns(n, scan.Columns), logical.OutputFields(scan))
}

// cheap reports whether computing a subtree twice costs as little as reading it
// twice: it filters and picks columns of one table, or is a few constant rows.
func cheap(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Scan:
		return n.Filter == nil || !logical.IsVolatile(n.Filter)
	case *logical.Values:
		return len(n.Rows) <= 1 && !logical.IsVolatileNode(n)
	case *logical.Filter:
		return !logical.IsVolatile(n.Predicate) && cheap(n.Input)
	case *logical.Project:
		return onlyColumns(n.Exprs) && cheap(n.Input)
	case *logical.CommonScan:
		return true
	}
	return false
}

// maxCopiedJoins is the most readers that each get their own copy of a join.
const maxCopiedJoins = 4

// multipliesRows reports whether n only joins tables, to at least twice their rows.
// Keeping such rows costs more than joining again, and a copy can use the runtime filters
// of its reader.
func multipliesRows(estimator *cost.Estimator, n logical.Node) bool {
	read, plain := uint64(0), !logical.IsVolatileNode(n)
	logical.MapNodes(n, func(n logical.Node) logical.Node {
		switch n := n.(type) {
		case *logical.Scan:
			est, err := estimator.Estimate(&logical.Scan{Table: n.Table, Files: n.Files, Projection: n.Projection})
			read, plain = cost.SaturatingAdd(read, est.Rows), plain && err == nil && n.Files == nil
		case *logical.Join:
			plain = plain && len(n.On) > 0
		case *logical.Filter, *logical.Project:
		default:
			plain = false
		}
		return n
	})
	if !plain || !large(read) {
		return false
	}
	est, err := estimator.Estimate(n)
	return err == nil && reduces(est.Rows, read, threshold.Reduction)
}

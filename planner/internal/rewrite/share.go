package rewrite

import (
	"context"
	"slices"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// shareEqual turns the largest equal subtrees into common tables, where buffering their rows costs less than computing
// them again.
func shareEqual(ctx context.Context, s *cost.Estimator, root logical.Node) (logical.Node, error) {
	shapes := &treeShapes{of: make(map[logical.Node]uint64), trees: make(map[uint64][]logical.Node)}
	shapes.add(root)
	if !shapes.repeat() {
		return root, nil
	}
	w, ok := root.(*logical.With)
	if !ok {
		w = &logical.With{Main: root}
	}
	sh := &sharing{ctx: ctx, estimator: s, shapes: shapes, next: nextCommonID(root)}
	out := &logical.With{}
	for _, c := range w.Commons {
		copied := *c
		var err error
		copied.Input, err = sh.replace(c.Input)
		if err != nil {
			return nil, err
		}
		out.Commons = append(append(out.Commons, sh.flush()...), &copied)
	}
	main, err := sh.replace(w.Main)
	if err != nil {
		return nil, err
	}
	out.Main = main
	out.Commons = append(out.Commons, sh.flush()...)
	if n, ok := sh.inlineSingleUse(out); ok {
		return n, nil
	}
	return root, nil
}

// sharing is one pass over a tree that shares its equal subtrees.
type sharing struct {
	ctx       context.Context
	estimator *cost.Estimator
	shapes    *treeShapes
	next      logical.CommonID
	found     []*sharedTree
	fresh     []*logical.Common // of found, not yet placed
}

// sharedTree is a repeated subtree. Its other occurrences may lie within larger shared subtrees.
type sharedTree struct {
	node   logical.Node
	common *logical.Common
	uses   int
}

// flush hands out the common tables that were made since the last call.
func (s *sharing) flush() []*logical.Common {
	out := s.fresh
	s.fresh = nil
	return out
}

// replace replaces repeated subtrees by scans of common tables.
func (s *sharing) replace(n logical.Node) (logical.Node, error) {
	if err := s.ctx.Err(); err != nil {
		return nil, err
	}
	if s.shapes.hasDuplicate(n) && !(rules.From(s.ctx).On(rules.SystemLookup) && readsOnlyCatalog(n)) {
		for _, f := range s.found {
			if sameNode(f.node, n) {
				f.uses++
				return f.common.Scan(), nil
			}
		}
		worthwhile, err := s.worthwhile(n)
		if err != nil {
			return nil, err
		}
		if worthwhile {
			return s.share(n)
		}
	}
	return s.replaceBelow(n)
}

// readsOnlyCatalog reports whether all leaves of a tree are system tables. The joins above each copy of such a tree
// restrict its scans, while a shared one would list the whole catalog.
func readsOnlyCatalog(n logical.Node) bool {
	if scan, ok := n.(*logical.Scan); ok {
		return scan.Table.System && scan.Table.ID == 0 // The stored result of a step has an id.
	}
	inputs := n.Inputs()
	return len(inputs) > 0 && !slices.ContainsFunc(inputs, func(in logical.Node) bool { return !readsOnlyCatalog(in) })
}

func (s *sharing) share(n logical.Node) (logical.Node, error) {
	input, err := s.replaceBelow(n)
	if err != nil {
		return nil, err
	}
	f := &sharedTree{node: n, uses: 1, common: &logical.Common{ID: s.next, Input: input}}
	s.next++
	s.found = append(s.found, f)
	s.fresh = append(s.fresh, f.common)
	est, err := s.estimator.Estimate(n)
	s.estimator.SetCTE(f.common.ID, est)
	return f.common.Scan(), err
}

func (s *sharing) replaceBelow(n logical.Node) (logical.Node, error) {
	inputs := n.Inputs()
	built := make([]logical.Node, len(inputs))
	same := true
	for i, in := range inputs {
		var err error
		built[i], err = s.replace(in)
		if err != nil {
			return nil, err
		}
		same = same && built[i] == in
	}
	if same {
		return n, nil
	}
	return logical.WithInputs(n, built), nil
}

// worthwhile reports whether buffering a subtree's rows beats computing them twice. Its input must be large, and at
// least twice its output.
func (s *sharing) worthwhile(n logical.Node) (bool, error) {
	est, err := s.estimator.Estimate(n)
	if err != nil {
		return false, err
	}
	_, groups := n.(*logical.Aggregate)
	read, err := s.read(n, groups && !large(est.Rows))
	return read >= threshold.SharedBytes.Uint() && reduces(read, est.Bytes, threshold.Reduction), err
}

// read is how many bytes a subtree takes from tables. With all, it includes the rows that
// the scans filter out.
func (s *sharing) read(n logical.Node, all bool) (uint64, error) {
	if scan, ok := n.(*logical.Scan); ok && all {
		n = unfiltered(scan)
	}
	inputs := n.Inputs()
	if len(inputs) == 0 {
		est, err := s.estimator.Estimate(n)
		return est.Bytes, err
	}
	total := uint64(0)
	for _, in := range inputs {
		bytes, err := s.read(in, all)
		if err != nil {
			return 0, err
		}
		total = cost.SaturatingAdd(total, bytes)
	}
	return total, nil
}

// inlineSingleUse inlines the shared subtrees that turned out to be read once. It reports whether any shared subtree is
// left.
func (s *sharing) inlineSingleUse(w *logical.With) (logical.Node, bool) {
	single := make(map[logical.CommonID]logical.Node)
	shared := false
	for _, f := range s.found {
		if f.uses == 1 {
			single[f.common.ID] = f.common.Input
		} else {
			shared = true
		}
	}
	if !shared {
		return nil, false
	}
	var restore func(n logical.Node) logical.Node
	restore = func(n logical.Node) logical.Node {
		return logical.MapNodes(n, func(n logical.Node) logical.Node {
			if scan, ok := n.(*logical.CommonScan); ok && single[scan.ID] != nil {
				return restore(single[scan.ID])
			}
			return n
		})
	}
	out := &logical.With{Main: restore(w.Main)}
	for _, c := range w.Commons {
		if single[c.ID] == nil {
			copied := *c
			copied.Input = restore(c.Input)
			out.Commons = append(out.Commons, &copied)
		}
	}
	return out, true
}

func nextCommonID(n logical.Node) logical.CommonID {
	next := logical.CommonID(1)
	switch n := n.(type) {
	case *logical.With:
		for _, c := range n.Commons {
			next = max(next, c.ID+1)
		}
	case *logical.Recursive:
		next = n.ID + 1
	}
	for _, in := range n.Inputs() {
		next = max(next, nextCommonID(in))
	}
	return next
}

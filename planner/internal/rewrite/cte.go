package rewrite

import (
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// inlineAgain merges the common tables that the other rules have left with one reader or with
// little work, and the joins that multiply rows.
func inlineAgain(e *estimates, root logical.Node) logical.Node {
	return inlineCommons(root, func(c *logical.Common, readers int) bool {
		return e.inlinesFreely(c, readers) || e.on(rules.CopyJoinCTEs) && readers <= maxCopiedJoins && multipliesRows(e.estimator, c.Input)
	})
}

// inlinesFreely reports whether merging a common table costs nothing: it is read once, or merely
// reads a table. One with a volatile function that is read more than once stays.
func (e *estimates) inlinesFreely(c *logical.Common, readers int) bool {
	return e.on(rules.InlineCTEs) && (readers == 1 || cheap(c.Input))
}

// inlineCommons merges the common tables that merges accepts into what reads them. What nobody
// reads is dropped. A common table that the statement wants computed on its own stays.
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

// throughWith pushes conditions into Main, and into a common table what each of
// its readers asks for: a row that none of them wants need not be kept.
func (p *pushdown) throughWith(n *logical.With, conds []logical.Expr) (logical.Node, error) {
	main, err := p.push(n.Main, conds)
	if err != nil {
		return nil, err
	}
	out := &logical.With{Main: main}
	wanted := make(map[logical.CommonID]*wantedRows)
	collectWanted(main, nil, wanted)
	out.Commons = make([]*logical.Common, len(n.Commons))
	for i := len(n.Commons) - 1; i >= 0; i-- {
		c := *n.Commons[i]
		implied, _ := partition(wanted[c.ID].conds(&c), func(e logical.Expr) bool { return p.on(rules.FilterIntoCTE) && p.grow(logical.ExprSize(e)) })
		if c.Input, err = p.push(c.Input, implied); err != nil {
			return nil, err
		}
		collectWanted(c.Input, nil, wanted)
		out.Commons[i] = &c
	}
	if err := p.estimator.AddCTEs(out); err != nil {
		return nil, err
	}
	return out, nil
}

// maxWantedTerms bounds the size of a condition that is made of the readers'
// ones.
const maxWantedTerms = 8

// wantedRows is what the scans of one common table keep of it.
type wantedRows struct {
	all   bool           // a scan keeps everything, or what is not simple
	terms []logical.Expr // one per scan
}

// collectWanted notes the filters right above the scans in a subtree; filter is
// that above n.
func collectWanted(n logical.Node, filter logical.Expr, into map[logical.CommonID]*wantedRows) {
	if scan, ok := n.(*logical.CommonScan); ok {
		w := into[scan.ID]
		if w == nil {
			w = &wantedRows{}
			into[scan.ID] = w
		}
		if filter == nil || logical.IsVolatile(filter) {
			w.all = true
			return
		}
		w.terms = append(w.terms, logical.MapColumns(filter, func(c *logical.Column) logical.Expr { return logical.ColumnOf(scan.Fields, scan.Columns[c.Index]) }))
		return
	}
	if f, ok := n.(*logical.Filter); ok {
		collectWanted(f.Input, f.Predicate, into)
		return
	}
	for _, in := range n.Inputs() {
		collectWanted(in, nil, into)
	}
}

// conds is the condition under which some scan keeps a row, none if there is no
// simple one.
func (w *wantedRows) conds(c *logical.Common) []logical.Expr {
	if w == nil || w.all || c.Keep || len(w.terms) == 0 || len(w.terms) > maxWantedTerms || logical.IsVolatileNode(c.Input) {
		return nil
	}
	return []logical.Expr{logical.Tolerate(logical.Or(w.terms...))}
}

// aroundRecursive orders what is below a recursion. Conditions stay above it: a
// row that they reject may lead to others that they do not.
func (p *pushdown) aroundRecursive(n *logical.Recursive, conds []logical.Expr) (logical.Node, error) {
	seed, err := p.push(n.Seed, nil)
	if err != nil {
		return nil, err
	}
	est, err := p.estimator.Estimate(seed)
	if err != nil {
		return nil, err
	}
	p.estimator.SetCTE(n.ID, est.Recursive(n.Fields))
	step, err := p.push(n.Step, nil)
	if err != nil {
		return nil, err
	}
	return filterBy(logical.WithInputs(n, []logical.Node{seed, step}), conds), nil
}

// pruneCommons drops the columns of common tables that no scan reads.
func pruneCommons(w *logical.With) logical.Node {
	out := &logical.With{Main: pruneColumns(w.Main), Commons: make([]*logical.Common, len(w.Commons))}
	read := make(map[logical.CommonID][]bool)
	markRead(out.Main, read)
	moved := make(map[logical.CommonID][]int)
	for i := len(w.Commons) - 1; i >= 0; i-- {
		c := *w.Commons[i]
		fields := logical.OutputFields(c.Input)
		need := read[c.ID]
		if need == nil {
			need = make([]bool, len(fields))
		}
		if !anyOf(need) && len(need) > 0 {
			need[narrowest(fields)] = true
		}
		var columns []int
		for k, n := range need {
			if n {
				columns = append(columns, k)
			}
		}
		moved[c.ID] = densely(need)
		c.Input = pruneColumns(withNullability(logical.SelectColumns(c.Input, columns), logical.SelectFields(fields, columns)))
		markRead(c.Input, read)
		out.Commons[i] = &c
	}
	schemas := make(map[logical.CommonID]*logical.Common)
	for _, c := range out.Commons {
		schemas[c.ID] = c
	}
	narrow := func(n logical.Node) logical.Node {
		scan, ok := n.(*logical.CommonScan)
		if !ok {
			return n
		}
		whole := schemas[scan.ID].Scan()
		whole.Name, whole.Columns = scan.Name, logical.RemapColumns(scan.Columns, moved[scan.ID])
		return whole
	}
	for _, c := range out.Commons {
		c.Input = logical.MapNodes(c.Input, narrow)
	}
	out.Main = logical.MapNodes(out.Main, narrow)
	return out
}

// markRead notes which columns of common tables a subtree reads.
func markRead(n logical.Node, read map[logical.CommonID][]bool) {
	if scan, ok := n.(*logical.CommonScan); ok {
		if read[scan.ID] == nil {
			read[scan.ID] = make([]bool, scan.Fields.NumFields())
		}
		for _, c := range scan.Columns {
			read[scan.ID][c] = true
		}
	}
	for _, in := range n.Inputs() {
		markRead(in, read)
	}
}

func pruneCommonScan(n *logical.CommonScan, need []bool) (logical.Node, []int) {
	keep := append([]bool(nil), need...)
	if !anyOf(keep) && len(keep) > 0 {
		keep[narrowest(logical.OutputFields(n))] = true
	}
	out := &logical.CommonScan{ID: n.ID, Name: n.Name, Fields: n.Fields}
	for i, k := range keep {
		if k {
			out.Columns = append(out.Columns, n.Columns[i])
		}
	}
	return out, densely(keep)
}

package rewrite

import (
	"skein/internal/base/rules"
	"skein/planner/internal/logical"
)

// throughWith pushes conditions into Main. Into each common table it pushes the OR of its readers' filters, so that
// rows which no reader needs are not buffered.
func (p *pushdown) throughWith(n *logical.With, conds []logical.Expr) (logical.Node, error) {
	main, err := p.push(n.Main, conds)
	if err != nil {
		return nil, err
	}
	out := &logical.With{Main: main}
	wanted := make(map[logical.CommonID]*readerFilters)
	collectWanted(main, nil, wanted)
	out.Commons = make([]*logical.Common, len(n.Commons))
	for i := len(n.Commons) - 1; i >= 0; i-- {
		c := *n.Commons[i]
		implied, _ := partition(wanted[c.ID].conds(&c), func(e logical.Expr) bool { return p.on(rules.FilterIntoCTE) && p.grow(logical.ExprSize(e)) })
		c.Input, err = p.push(c.Input, implied)
		if err != nil {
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

// readerFilters collects the filters above the scans of one common table.
type readerFilters struct {
	all   bool           // some scan has no filter, or one that is not simple
	terms []logical.Expr // one per scan
}

// collectWanted notes the filters right above the scans in a subtree; filter is
// that above n.
func collectWanted(n logical.Node, filter logical.Expr, into map[logical.CommonID]*readerFilters) {
	if scan, ok := n.(*logical.CommonScan); ok {
		w := into[scan.ID]
		if w == nil {
			w = &readerFilters{}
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
func (w *readerFilters) conds(c *logical.Common) []logical.Expr {
	if w == nil || w.all || c.Keep || len(w.terms) == 0 || len(w.terms) > maxWantedTerms || logical.IsVolatileNode(c.Input) {
		return nil
	}
	return []logical.Expr{logical.Tolerate(logical.Or(w.terms...))}
}

// aroundRecursive optimizes the inputs of a recursive CTE. Conditions stay above it, because a row that they reject may
// produce rows that they accept.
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

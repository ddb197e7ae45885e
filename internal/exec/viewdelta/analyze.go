package viewdelta

import (
	"slices"

	"skein/catalog"
	"skein/planner"
)

// maxReads bounds the tables and stages that the input of one stage reads, counting each use of a WITH query. A chain of
// WITH queries can double them at each step.
const maxReads = 1024

// Analyze prepares the maintenance of a bound query, whose columns are those of the view. It fails with 0A000 and names
// the part that cannot be maintained.
func Analyze(query planner.Node) (*View, error) { return analyze(query, false) }

// AnalyzeAsRelease05 is Analyze with the forms, the state and the fingerprints of release 0.5.
func AnalyzeAsRelease05(query planner.Node) (*View, error) { return analyze(query, true) }

func analyze(query planner.Node, asRelease05 bool) (*View, error) {
	root, err := planner.Normalize(query)
	if err != nil {
		return nil, err
	}
	a := &analyzer{
		view:        &View{query: query, stageOf: map[planner.Node]*stage{}},
		commons:     map[planner.CommonID]planner.Node{},
		done:        map[planner.Node]subquery{},
		asRelease05: asRelease05,
	}
	if with, ok := root.(*planner.With); ok {
		for _, c := range with.Commons {
			a.commons[c.ID] = c.Input
		}
		root = with.Main
	}
	top, err := a.visit(root)
	if err != nil {
		return nil, err
	}
	a.view.root = top.node
	a.view.fingerprint = fingerprint(a.view)
	return a.view, nil
}

// analyzer checks a query, removes its sorts and common tables, and finds its sources and stages.
type analyzer struct {
	view        *View
	commons     map[planner.CommonID]planner.Node
	done        map[planner.Node]subquery
	asRelease05 bool
}

// subquery is an analyzed subtree.
type subquery struct {
	node   planner.Node
	sorted bool     // an ORDER BY was removed above its stages
	reads  int      // see maxReads
	stages []*stage // those whose rows reach node without a join or another stage
}

func (a *analyzer) visit(n planner.Node) (out subquery, err error) {
	if known, ok := a.done[n]; ok {
		return known, nil
	}
	if err = checkNode(n); err == nil && a.asRelease05 {
		err = checkRelease05(n)
	}
	if err != nil {
		return out, err
	}
	if limit := asLimit(n); limit != nil {
		out, err = a.visitLimit(limit)
	} else {
		out, err = a.visitOperator(n)
	}
	a.done[n] = out
	return out, err
}

// visitInputs returns n over its analyzed inputs.
func (a *analyzer) visitInputs(n planner.Node) (out subquery, err error) {
	inputs := slices.Clone(inputsOf(n))
	if scan, ok := n.(*planner.CommonScan); ok {
		inputs = append(inputs, a.commons[scan.ID])
	}
	for i := range inputs {
		in, err := a.visitInput(n, inputs[i])
		if err != nil {
			return out, err
		}
		inputs[i] = in.node
		out.sorted, out.reads, out.stages = out.sorted || in.sorted, out.reads+in.reads, append(out.stages, in.stages...)
	}
	out.reads = max(out.reads, 1)
	if out.reads > maxReads {
		return out, refuse("Make a part of it a materialized view of its own.", "a query that reads tables more than %d times", maxReads)
	}
	if out.sorted {
		if err := checkSortedInput(n); err != nil {
			return out, err
		}
	}
	if scan, ok := n.(*planner.CommonScan); ok {
		out.node = project(inputs[0], pick(columns(inputs[0]), scan.Columns))
	} else {
		out.node = planner.Rebuild(n, inputs, planner.NodeExprs(n))
	}
	return out, nil
}

// visitInput is visit, except that a window below a limit on its ranks becomes a top k.
func (a *analyzer) visitInput(parent, n planner.Node) (subquery, error) {
	f, filtered := parent.(*planner.Filter)
	w, ranks := n.(*planner.Window)
	if a.asRelease05 || !filtered || !ranks || topKOf(w, f.Predicate) == nil {
		return a.visit(n)
	}
	out, err := a.visitInputs(w)
	if err != nil {
		return out, err
	}
	out.markInner()
	w = out.node.(*planner.Window)
	return stageOutput(a.view.addWindow(w, topKOf(w, f.Predicate))), nil
}

func (a *analyzer) visitOperator(n planner.Node) (subquery, error) {
	out, err := a.visitInputs(n)
	if err != nil {
		return out, err
	}
	if readsClock(n) {
		a.view.clocked = append(a.view.clocked, out.node)
	}
	switch n := out.node.(type) {
	case *planner.Scan:
		if !slices.ContainsFunc(a.view.sources, func(t *catalog.Table) bool { return t.ID == n.Table.ID }) {
			a.view.sources = append(a.view.sources, n.Table)
		}
	case *planner.Sort:
		out.node, out.sorted = n.Input, true
	case *planner.Join:
		out.markInner()
	case *planner.Aggregate:
		out.markInner()
		out = stageOutput(a.addAggregate(n))
	case *planner.Window:
		out.markInner()
		out = stageOutput(a.view.addWindow(n, nil))
	}
	return out, nil
}

func stageOutput(s *stage) subquery { return subquery{node: s.node, reads: 1, stages: []*stage{s}} }

func (q *subquery) markInner() {
	for _, s := range q.stages {
		s.inner = true
	}
	q.stages = nil
}

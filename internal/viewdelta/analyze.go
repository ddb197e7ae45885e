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
func Analyze(query planner.Node) (*View, error) {
	root, err := planner.Normalize(query)
	if err != nil {
		return nil, err
	}
	a := &analyzer{
		view:    &View{stageOf: map[planner.Node]*stage{}},
		commons: map[planner.CommonID]planner.Node{},
		done:    map[planner.Node]subquery{},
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
	a.view.root, a.view.fingerprint = top.node, fingerprint(top.node)
	return a.view, nil
}

// analyzer checks a query, removes its sorts and common tables, and finds its sources and stages.
type analyzer struct {
	view    *View
	commons map[planner.CommonID]planner.Node
	done    map[planner.Node]subquery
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
	if err := checkNode(n); err != nil {
		return out, err
	}
	inputs := slices.Clone(inputsOf(n))
	if scan, ok := n.(*planner.CommonScan); ok {
		inputs = append(inputs, a.commons[scan.ID])
	}
	for i := range inputs {
		in, err := a.visit(inputs[i])
		if err != nil {
			return out, err
		}
		inputs[i] = in.node
		out.sorted, out.reads, out.stages = out.sorted || in.sorted, out.reads+in.reads, append(out.stages, in.stages...)
	}
	if out.reads = max(out.reads, 1); out.reads > maxReads {
		return out, refuse("Make a part of it a materialized view of its own.", "a query that reads tables more than %d times", maxReads)
	}
	if out.sorted {
		if err := checkSortedInput(n); err != nil {
			return out, err
		}
	}
	out.node = planner.Rebuild(n, inputs, planner.NodeExprs(n))
	switch n := out.node.(type) {
	case *planner.Scan:
		if !slices.ContainsFunc(a.view.sources, func(t *catalog.Table) bool { return t.ID == n.Table.ID }) {
			a.view.sources = append(a.view.sources, n.Table)
		}
	case *planner.CommonScan:
		out.node = project(inputs[0], pick(columns(inputs[0]), n.Columns))
	case *planner.Sort:
		out.node, out.sorted = n.Input, true
	case *planner.Join:
		out.markInner()
	case *planner.Aggregate:
		out.markInner()
		out = stageOutput(a.view.addAggregate(n))
	case *planner.Window:
		out.markInner()
		out = stageOutput(a.view.addStage(&stage{node: n, stored: n, keys: n.PartitionBy, inputKeys: n.PartitionBy}))
	}
	a.done[n] = out
	return out, nil
}

func stageOutput(s *stage) subquery { return subquery{node: s.node, reads: 1, stages: []*stage{s}} }

func (q *subquery) markInner() {
	for _, s := range q.stages {
		s.inner = true
	}
	q.stages = nil
}

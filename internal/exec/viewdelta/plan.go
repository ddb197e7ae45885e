package viewdelta

import "skein/planner"

// firstCommonID is above the ids that the binder gives to common tables and recursions.
const firstCommonID = 1 << 24

// plan is the query of one refresh while it is being built.
type plan struct {
	view    *View // nil for Recompute
	in      Inputs
	commons []*planner.Common
	deltas  map[planner.Node]planner.Node
	changed map[*stage]*stageChange
}

func newPlan(v *View, in Inputs) *plan {
	return &plan{view: v, in: in, deltas: map[planner.Node]planner.Node{}, changed: map[*stage]*stageChange{}}
}

// share returns a node with the rows of n that may be read several times. The optimizer inlines it if it is read once.
func (p *plan) share(n planner.Node) planner.Node {
	if _, shared := n.(*planner.CommonScan); shared || n == nil {
		return n
	}
	return p.addCommon(&planner.Common{Input: n})
}

// once returns a node with the rows of n that may be read several times, and that the optimizer never inlines. All its readers
// thus get the same rows, even if a second computation would round floats or break ties differently.
func (p *plan) once(n planner.Node) planner.Node {
	return p.addCommon(&planner.Common{Input: n, Keep: true})
}

func (p *plan) addCommon(c *planner.Common) planner.Node {
	c.ID = planner.CommonID(firstCommonID + len(p.commons))
	p.commons = append(p.commons, c)
	return c.Scan()
}

func (p *plan) finish(main planner.Node) planner.Node {
	if len(p.commons) == 0 {
		return main
	}
	return &planner.With{Commons: p.commons, Main: main}
}

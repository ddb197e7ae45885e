package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/planner"
)

// caseNode is the searched CASE. Each condition is evaluated only for rows that no earlier branch took, and each result
// only for the rows of its branch.
type caseNode struct {
	conds   []node
	results []node // one per condition, then ELSE
	dt      arrow.DataType

	picker picker
	taken  []int32
}

// branch compiles the result of a branch, whose type must be dt but for an
// untyped NULL.
func (c *compiler) branch(e planner.Expr, dt arrow.DataType) (node, error) {
	n, err := c.compile(e)
	if err != nil {
		return nil, err
	}
	switch {
	case arrow.TypeEqual(n.typ(), dt):
		return n, nil
	case n.typ().ID() == arrow.NULL:
		return &literalNode{v: *columnar.NewNull(dt, 1)}, nil
	}
	return nil, execerr.Internalf("a branch %s has type %s where %s is expected: a cast is missing", e, n.typ(), dt)
}

func (c *compiler) caseWhen(x *planner.Case) (node, error) {
	n := &caseNode{dt: catalog.PhysicalType(x.DataType)}
	for _, w := range x.Whens {
		cond, err := c.branch(w.Cond, catalog.Boolean)
		if err != nil {
			return nil, err
		}
		then, err := c.branch(w.Then, n.dt)
		if err != nil {
			return nil, err
		}
		n.conds = append(n.conds, cond)
		n.results = append(n.results, then)
	}
	otherwise, err := c.branch(x.Else, n.dt)
	if err != nil {
		return nil, err
	}
	n.results = append(n.results, otherwise)
	return n, nil
}

func (n *caseNode) typ() arrow.DataType { return n.dt }

func (n *caseNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	p := &n.picker
	p.start(b, sel)
	for k, cond := range n.conds {
		if p.open.count == 0 {
			break
		}
		taken, err := choose(cond, b, p.open.selection(), n.taken[:0])
		if err != nil {
			return nil, err
		}
		n.taken = taken
		if len(taken) == 0 {
			continue
		}
		if len(p.sources) == 0 && len(taken) == p.open.count {
			return n.results[k].eval(b, sel)
		}
		v, err := n.results[k].eval(b, taken)
		if err != nil {
			return nil, err
		}
		p.take(v, taken)
		p.open.remove(taken)
	}
	if len(p.sources) == 0 && p.open.count > 0 {
		return n.results[len(n.conds)].eval(b, sel)
	}
	if err := p.takeRest(n.results[len(n.conds)], b); err != nil {
		return nil, err
	}
	return p.finish(n.dt, b.Len)
}

// coalesceNode yields the first argument that is not NULL.
type coalesceNode struct {
	args   []node
	dt     arrow.DataType
	picker picker
	taken  []int32
}

func (c *compiler) coalesce(x *planner.Call) (node, error) {
	if len(x.Args) == 0 {
		return nil, execerr.Internalf("coalesce has no arguments")
	}
	n := &coalesceNode{dt: catalog.PhysicalType(x.DataType)}
	for _, a := range x.Args {
		arg, err := c.branch(a, n.dt)
		if err != nil {
			return nil, err
		}
		n.args = append(n.args, arg)
	}
	return n, nil
}

func (n *coalesceNode) typ() arrow.DataType { return n.dt }

func (n *coalesceNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	p := &n.picker
	p.start(b, sel)
	last := len(n.args) - 1
	for k, a := range n.args[:last] {
		if p.open.count == 0 {
			break
		}
		open := p.open.selection()
		v, err := a.eval(b, open)
		if err != nil {
			return nil, err
		}
		if k == 0 && v.Valid == nil {
			return v, nil
		}
		if vec.AllNull(v) {
			continue
		}
		n.taken = vec.AppendRows(n.taken[:0], open, b.Len)
		if !v.Const {
			n.taken = kernel.DropNulls(v.Valid, n.taken, 0)
		}
		p.take(v, n.taken)
		p.open.remove(n.taken)
	}
	if len(p.sources) == 0 && p.open.count > 0 {
		return n.args[last].eval(b, sel)
	}
	if err := p.takeRest(n.args[last], b); err != nil {
		return nil, err
	}
	return p.finish(n.dt, b.Len)
}

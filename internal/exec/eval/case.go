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

// caseNode is the searched CASE. Each condition sees only the rows that no
// earlier branch took, each result only the rows of its branch.
type caseNode struct {
	conds   []node
	results []node // one per condition, then ELSE
	dt      arrow.DataType

	picker picker
	taken  []int32
}

// picker assembles a result from several vectors, row by row.
type picker struct {
	out     columnar.Vector
	mem     kernel.Scratch
	pick    []int32
	sources []*columnar.Vector
	rows    []int32 // those of each source, one after another
	ends    []int   // by source: the end of its rows
	open    []int32
}

func (p *picker) start(b *columnar.Batch, sel []int32) {
	p.sources, p.rows, p.ends = p.sources[:0], p.rows[:0], p.ends[:0]
	p.open = vec.AppendRows(p.open[:0], sel, b.Len)
}

// take assigns rows to a vector.
func (p *picker) take(v *columnar.Vector, rows []int32) {
	p.sources, p.rows = append(p.sources, v), append(p.rows, rows...)
	p.ends = append(p.ends, len(p.rows))
}

func (p *picker) finish(dt arrow.DataType, n int) (*columnar.Vector, error) {
	p.out = columnar.Vector{Type: dt, Len: n}
	f := kernel.Frame{N: n, Out: &p.out, Scratch: &p.mem}
	if columnar.Width(dt) > 0 {
		kernel.Scatter(&f, p.sources, p.rows, p.ends)
		return &p.out, nil
	}
	p.pick = kernel.Sized(p.pick, n)
	vec.FillMissing(p.pick, n)
	from := 0
	for k, end := range p.ends {
		for _, row := range p.rows[from:end] {
			p.pick[row] = int32(k)
		}
		from = end
	}
	if err := kernel.MergePicks(&f, p.sources, p.pick); err != nil {
		return nil, err
	}
	return &p.out, nil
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
		if len(p.open) == 0 {
			break
		}
		open := p.open
		if len(p.sources) == 0 {
			open = sel // nil keeps the dense kernels
		}
		taken, err := choose(cond, b, open, n.taken[:0])
		if err != nil {
			return nil, err
		}
		if n.taken = taken; len(p.sources) == 0 && len(taken) == len(p.open) {
			return n.results[k].eval(b, sel)
		}
		if err := n.branch(b, k, taken); err != nil {
			return nil, err
		}
		p.open = subtract(p.open, taken)
	}
	if len(p.sources) == 0 && len(p.open) > 0 {
		return n.results[len(n.conds)].eval(b, sel)
	}
	if err := n.branch(b, len(n.conds), p.open); err != nil {
		return nil, err
	}
	return p.finish(n.dt, b.Len)
}

func (n *caseNode) branch(b *columnar.Batch, k int, rows []int32) error {
	if len(rows) == 0 {
		return nil
	}
	v, err := n.results[k].eval(b, rows)
	if err != nil {
		return err
	}
	n.picker.take(v, rows)
	return nil
}

// coalesceNode yields the first argument that is not NULL.
type coalesceNode struct {
	args   []node
	dt     arrow.DataType
	picker picker
	taken  []int32
}

func (c *compiler) coalesce(x *planner.Call) (node, error) {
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
	for k, a := range n.args {
		if len(p.open) == 0 {
			break
		}
		v, err := a.eval(b, p.open)
		if err != nil {
			return nil, err
		}
		if k == 0 && v.Valid == nil {
			return v, nil
		}
		n.taken = n.taken[:0]
		left := p.open[:0]
		for _, i := range p.open {
			if v.IsNull(int(i)) {
				left = append(left, i)
			} else {
				n.taken = append(n.taken, i)
			}
		}
		p.take(v, n.taken)
		p.open = left
	}
	return p.finish(n.dt, b.Len)
}

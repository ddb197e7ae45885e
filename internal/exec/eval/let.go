package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/planner"
)

// letNode evaluates its values once per batch and then its body.
type letNode struct {
	values []*letValue
	body   node
}

// letValue returns the vector that its letNode computed for the current batch.
type letValue struct {
	source node
	v      *columnar.Vector
}

func (c *compiler) let(x *planner.Call) (node, error) {
	if len(x.Args) == 0 {
		return nil, execerr.Internalf("a let expression has no body")
	}
	last := len(x.Args) - 1
	sources, err := c.compileAll(x.Args[:last])
	if err != nil {
		return nil, err
	}
	n := &letNode{}
	for _, source := range sources {
		n.values = append(n.values, &letValue{source: source})
	}
	outer := c.values
	c.values = n.values
	n.body, err = c.compile(x.Args[last])
	c.values = outer
	return n, err
}

// letPosition returns which of count values a call of let_value reads.
func letPosition(x *planner.Call, count int) (int, bool) {
	if len(x.Args) != 1 {
		return 0, false
	}
	l, ok := x.Args[0].(*planner.Literal)
	if !ok {
		return 0, false
	}
	at, ok := l.Value.(int64)
	return int(at), ok && at >= 0 && at < int64(count)
}

func (c *compiler) letValue(x *planner.Call) (node, error) {
	at, ok := letPosition(x, len(c.values))
	if !ok {
		return nil, execerr.Internalf("%s names no value of a let expression", x)
	}
	return c.values[at], nil
}

// nullIf compiles NULLIF as a CASE that evaluates the first argument once.
func (c *compiler) nullIf(x *planner.Call) (node, error) {
	if len(x.Args) != 2 {
		return nil, execerr.Internalf("nullif takes two arguments, not %d", len(x.Args))
	}
	value := planner.LetValue(0, x.Args[0])
	equal := &planner.Call{Func: "=", Args: []planner.Expr{value, x.Args[1]}, DataType: catalog.Boolean, Null: true}
	return c.compile(planner.Let(x.Args[:1], &planner.Case{
		Whens: []planner.When{{Cond: equal, Then: &planner.Literal{DataType: x.DataType}}},
		Else:  value, DataType: x.DataType,
	}))
}

func (n *letNode) typ() arrow.DataType { return n.body.typ() }

func (n *letNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	for _, value := range n.values {
		var err error
		value.v, err = value.source.eval(b, sel)
		if err != nil {
			return nil, err
		}
	}
	return n.body.eval(b, sel)
}

func (n *letValue) typ() arrow.DataType { return n.source.typ() }

func (n *letValue) eval(*columnar.Batch, []int32) (*columnar.Vector, error) { return n.v, nil }

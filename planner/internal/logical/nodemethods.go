package logical

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// This file has the methods of the basic nodes. validate.go has their checks.

// Schema is the projected columns of the table.
func (n *Scan) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is empty.
func (n *Scan) Inputs() []Node { return nil }

func (n *Scan) fields() []arrow.Field { return ScanFields(n.Table, n.Projection) }

func (n *Scan) passed() []int { return passing(0, len(n.Projection)) }

func (n *Scan) exprs() []Expr { return Optional(n.Filter) }

func (n *Scan) with(_ []Node, exprs []Expr) Node {
	out := *n
	out.Filter = Sole(exprs)
	return &out
}

func (n *Scan) same(other Node) bool {
	o, ok := other.(*Scan)
	return ok && n.Table.ID == o.Table.ID && n.Table.AsOf == o.Table.AsOf && n.Table.ChangesAfter == o.Table.ChangesAfter &&
		n.Files == o.Files && slices.Equal(n.Projection, o.Projection)
}

// Schema is Fields.
func (n *Values) Schema() *arrow.Schema { return n.Fields }

// Inputs is empty.
func (n *Values) Inputs() []Node { return nil }

func (n *Values) fields() []arrow.Field { return n.Fields.Fields() }

func (n *Values) passed() []int { return passing(0, n.Fields.NumFields()) }

func (n *Values) exprs() []Expr { return slices.Concat(n.Rows...) }

func (n *Values) with(_ []Node, exprs []Expr) Node {
	return &Values{Fields: n.Fields, Rows: Reshape(exprs, n.Rows)}
}

func (n *Values) same(other Node) bool {
	o, ok := other.(*Values)
	return ok && len(n.Rows) == len(o.Rows)
}

// Schema is the input's.
func (n *Filter) Schema() *arrow.Schema { return n.Input.Schema() }

// Inputs is the one input.
func (n *Filter) Inputs() []Node { return []Node{n.Input} }

func (n *Filter) fields() []arrow.Field { return OutputFields(n.Input) }

func (n *Filter) passed() []int { return passing(OutputWidth(n.Input), 0) }

func (n *Filter) exprs() []Expr { return []Expr{n.Predicate} }

func (n *Filter) with(inputs []Node, exprs []Expr) Node {
	return &Filter{Input: inputs[0], Predicate: exprs[0]}
}

func (n *Filter) same(other Node) bool {
	_, ok := other.(*Filter)
	return ok
}

// Schema has one column per expression.
func (n *Project) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is the one input.
func (n *Project) Inputs() []Node { return []Node{n.Input} }

func (n *Project) fields() []arrow.Field { return ProjectFields(n.Exprs, n.Names) }

func (n *Project) passed() []int {
	out := passing(0, len(n.Exprs))
	for i, e := range n.Exprs {
		if c, ok := e.(*Column); ok {
			out[i] = c.Index
		}
	}
	return out
}

func (n *Project) exprs() []Expr { return n.Exprs }

func (n *Project) with(inputs []Node, exprs []Expr) Node {
	return &Project{Input: inputs[0], Exprs: exprs, Names: n.Names}
}

func (n *Project) same(other Node) bool {
	_, ok := other.(*Project)
	return ok
}

// Schema is the group columns, then one column per call. A count is never NULL, and neither is ANY_VALUE of a group's
// NOT NULL column. Other aggregates may be.
func (n *Aggregate) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is the one input.
func (n *Aggregate) Inputs() []Node { return []Node{n.Input} }

func (n *Aggregate) fields() []arrow.Field {
	return AggregateFields(OutputFields(n.Input), n.GroupBy, n.Calls)
}

func (n *Aggregate) passed() []int { return slices.Concat(n.GroupBy, passing(0, len(n.Calls))) }

func (n *Aggregate) exprs() []Expr { return nil }

func (n *Aggregate) with(inputs []Node, _ []Expr) Node {
	out := *n
	out.Input = inputs[0]
	return &out
}

func (n *Aggregate) same(other Node) bool {
	o, ok := other.(*Aggregate)
	return ok && n.Partial == o.Partial && slices.Equal(n.GroupBy, o.GroupBy) && slices.EqualFunc(n.Calls, o.Calls, sameCall)
}

func sameCall(a, b AggCall) bool {
	return a.Func == b.Func && a.Arg == b.Arg && a.Distinct == b.Distinct && a.Name == b.Name &&
		arrow.TypeEqual(a.DataType, b.DataType) && slices.Equal(a.Args, b.Args) && slices.Equal(a.OrderBy, b.OrderBy)
}

// Schema is the left input's columns, then those that the kind of join adds.
func (n *Join) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs are the left and the right input.
func (n *Join) Inputs() []Node { return []Node{n.Left, n.Right} }

func (n *Join) fields() []arrow.Field { return appendFields(make([]arrow.Field, 0, OutputWidth(n)), n) }

func (n *Join) passed() []int {
	if n.Kind == MarkJoin {
		return passing(OutputWidth(n.Left), 1)
	}
	return passing(OutputWidth(n), 0)
}

func (n *Join) exprs() []Expr { return Optional(n.Residual) }

func (n *Join) with(inputs []Node, exprs []Expr) Node {
	out := *n
	out.Left, out.Right, out.Residual = inputs[0], inputs[1], Sole(exprs)
	return &out
}

func (n *Join) same(other Node) bool {
	o, ok := other.(*Join)
	return ok && n.Kind == o.Kind && slices.Equal(n.On, o.On) && slices.Equal(n.Nearest, o.Nearest)
}

// Schema is the first branch's, columns nullable if they are in any branch.
func (n *Union) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs are the branches.
func (n *Union) Inputs() []Node { return n.Branches }

func (n *Union) fields() []arrow.Field {
	branches := make([][]arrow.Field, len(n.Branches))
	for i, b := range n.Branches {
		branches[i] = OutputFields(b)
	}
	return unionFields(branches)
}

func (n *Union) passed() []int { return passing(0, OutputWidth(n)) }

func (n *Union) exprs() []Expr { return nil }

func (n *Union) with(inputs []Node, _ []Expr) Node { return &Union{Branches: inputs} }

func (n *Union) same(other Node) bool {
	_, ok := other.(*Union)
	return ok
}

// Schema is the input's, then one column per call.
func (n *Window) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is the one input.
func (n *Window) Inputs() []Node { return []Node{n.Input} }

func (n *Window) fields() []arrow.Field {
	return appendFields(make([]arrow.Field, 0, OutputWidth(n)), n)
}

func (n *Window) passed() []int { return passing(OutputWidth(n.Input), len(n.Calls)) }

func (n *Window) exprs() []Expr { return nil }

func (n *Window) with(inputs []Node, _ []Expr) Node {
	out := *n
	out.Input = inputs[0]
	return &out
}

func (n *Window) same(other Node) bool {
	o, ok := other.(*Window)
	return ok && slices.Equal(n.PartitionBy, o.PartitionBy) && slices.Equal(n.OrderBy, o.OrderBy) &&
		slices.EqualFunc(n.Calls, o.Calls, sameWindowCall)
}

func sameWindowCall(a, b WindowCall) bool {
	return a.Func == b.Func && a.Name == b.Name && arrow.TypeEqual(a.DataType, b.DataType) && slices.Equal(a.Args, b.Args) &&
		a.Distinct == b.Distinct && slices.Equal(a.OrderBy, b.OrderBy) && a.IgnoreNulls == b.IgnoreNulls &&
		a.Frame.Mode == b.Frame.Mode && a.Frame.Exclude == b.Frame.Exclude && a.Frame.Zone == b.Frame.Zone &&
		sameBound(a.Frame.Start, b.Frame.Start) && sameBound(a.Frame.End, b.Frame.End)
}

func sameBound(a, b FrameBound) bool {
	if a.Kind != b.Kind || (a.Offset == nil) != (b.Offset == nil) {
		return false
	}
	return a.Offset == nil || EqualExpr(a.Offset, b.Offset)
}

// Schema is the input's.
func (n *Sort) Schema() *arrow.Schema { return n.Input.Schema() }

// Inputs is the one input.
func (n *Sort) Inputs() []Node { return []Node{n.Input} }

func (n *Sort) fields() []arrow.Field { return OutputFields(n.Input) }

func (n *Sort) passed() []int { return passing(OutputWidth(n.Input), 0) }

func (n *Sort) exprs() []Expr { return nil }

func (n *Sort) with(inputs []Node, _ []Expr) Node {
	out := *n
	out.Input = inputs[0]
	return &out
}

func (n *Sort) same(other Node) bool {
	o, ok := other.(*Sort)
	return ok && n.Limit == o.Limit && slices.Equal(n.Keys, o.Keys)
}

// Schema is the input's.
func (n *Limit) Schema() *arrow.Schema { return n.Input.Schema() }

// Inputs is the one input.
func (n *Limit) Inputs() []Node { return []Node{n.Input} }

func (n *Limit) fields() []arrow.Field { return OutputFields(n.Input) }

func (n *Limit) passed() []int { return passing(OutputWidth(n.Input), 0) }

func (n *Limit) exprs() []Expr { return nil }

func (n *Limit) with(inputs []Node, _ []Expr) Node {
	out := *n
	out.Input = inputs[0]
	return &out
}

func (n *Limit) same(other Node) bool {
	o, ok := other.(*Limit)
	return ok && n.Limit == o.Limit && n.Offset == o.Offset
}

package systemscan

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/system"
	"skein/planner"
)

// stream is the output of an operator on the coordinator.
type stream struct {
	op     planner.Operator
	schema *arrow.Schema
	// inputs of an ExchangeSource has its producer, or nothing if the rows come from a worker or from several producers.
	inputs []*stream
	// whole says that the operator needs all its input, because it has other consumers or calls a volatile function.
	whole bool
	// constant says that the rows are cheap to compute, and come from no table.
	constant bool
	edges    []edge // from a scan or a constant stream
}

// streamColumn is a column of a stream.
type streamColumn struct {
	stream *stream
	column int
}

// edge says that a scan may drop the rows whose key is not in a column of another stream.
type edge struct {
	from  int
	to    streamColumn
	nulls nullRule
}

// nullRule says what a NULL key matches.
type nullRule int

const (
	neverMatch nullRule = iota
	matchNulls          // IS NOT DISTINCT FROM
	matchAll            // The result of "NULL IN (...)" depends on whether there is any row.
)

// joinGraph has the streams of a plan that are at an end of an edge.
type joinGraph struct {
	scans, constants []*stream

	plan    *planner.Plan
	outputs map[planner.FragmentID]*stream
	steps   int
}

// maxSteps bounds the search for edges. A plan with thousands of joins gets only some of them.
const maxSteps = 1 << 16

func newJoinGraph(plan *planner.Plan) *joinGraph {
	g := &joinGraph{plan: plan, outputs: map[planner.FragmentID]*stream{}}
	g.output(plan.Root())
	return g
}

// output adds the edges of a fragment and of its producers, and returns its last stream.
func (g *joinGraph) output(f *planner.Fragment) *stream {
	if s, ok := g.outputs[f.ID]; ok {
		return s
	}
	var stack []*stream
	var previous *planner.ExchangeSource
	for _, op := range f.Operators {
		if _, sink := op.(*planner.ExchangeSink); sink {
			break
		}
		n, schema := planner.Streams(op)
		s := &stream{op: op, schema: schema, inputs: slices.Clone(stack[len(stack)-n:])}
		if schema == nil {
			s.schema = s.inputs[0].schema
		}
		g.add(s)
		source, _ := op.(*planner.ExchangeSource)
		if source != nil && previous != nil && source.Input == previous.Input {
			n, s = 1, &stream{op: op, schema: schema}
		}
		stack, previous = append(stack[:len(stack)-n], s), source
	}
	g.outputs[f.ID] = stack[0]
	return stack[0]
}

// add completes a stream, and adds the edges of its conditions.
func (g *joinGraph) add(s *stream) {
	constantInputs := !slices.ContainsFunc(s.inputs, func(in *stream) bool { return !in.constant })
	switch op := s.op.(type) {
	case *planner.ExchangeSource:
		if f := g.plan.Fragments[g.plan.Exchanges[op.Exchange].Producer]; f.Assignment == planner.Coordinator {
			s.inputs, s.whole = []*stream{g.output(f)}, len(g.plan.ExchangesFrom(f.ID)) > 1
			s.constant = s.inputs[0].constant && !s.whole
		}
	case *planner.TabletScan:
		s.whole = isVolatile(op.Filter)
	case *planner.ValuesSource:
		s.constant = !slices.ContainsFunc(op.Rows, func(row []planner.Expr) bool { return slices.ContainsFunc(row, isVolatile) })
	case *planner.UnnestOp, *planner.UnionAll:
		s.constant = constantInputs
	case *planner.ProjectOp:
		s.whole = slices.ContainsFunc(op.Exprs, isVolatile)
		s.constant = constantInputs && !s.whole
	case *planner.FilterOp:
		s.whole = isVolatile(op.Predicate)
		if !s.whole {
			for _, pair := range equalColumns(op.Predicate) {
				a, b := streamColumn{s.inputs[0], pair[0]}, streamColumn{s.inputs[0], pair[1]}
				g.connect(a, b, neverMatch)
				g.connect(b, a, neverMatch)
			}
		}
	case *planner.HashJoin:
		s.whole = isVolatile(op.Residual) || op.Nearest != nil
		if !s.whole {
			g.addJoin(op, s.inputs[0], s.inputs[1])
		}
	}
}

func (g *joinGraph) addJoin(op *planner.HashJoin, left, right *stream) {
	connect := func(l, r int, nulls nullRule) {
		if op.Kind != planner.RightJoin && op.Kind != planner.FullJoin {
			g.connect(streamColumn{left, l}, streamColumn{right, r}, nulls)
		}
		if op.Kind == planner.InnerJoin || op.Kind == planner.SemiJoin || op.Kind == planner.RightJoin {
			g.connect(streamColumn{right, r}, streamColumn{left, l}, nulls)
		}
	}
	for _, k := range op.On {
		switch {
		case k.NullSafe:
			connect(k.Left, k.Right, matchNulls)
		case op.Kind == planner.MarkJoin:
			connect(k.Left, k.Right, matchAll)
		default:
			connect(k.Left, k.Right, neverMatch)
		}
	}
	for _, pair := range equalColumns(op.Residual) {
		if width := left.schema.NumFields(); pair[0] < width && pair[1] >= width {
			connect(pair[0], pair[1]-width, neverMatch)
		}
	}
}

// equalColumns returns the pairs of columns that a condition requires to be equal, each in ascending order.
func equalColumns(cond planner.Expr) (pairs [][2]int) {
	for _, e := range planner.Conjuncts(cond) {
		if c, ok := e.(*planner.Call); ok && c.Func == "=" {
			if a, b := columnOf(c.Args[0]), columnOf(c.Args[1]); a >= 0 && b >= 0 {
				pairs = append(pairs, [2]int{min(a, b), max(a, b)})
			}
		}
	}
	return pairs
}

// connect adds the edges for a stream that needs only the rows whose key is in a column of another.
func (g *joinGraph) connect(from, to streamColumn, nulls nullRule) {
	if !sameValues(from.stream.schema.Field(from.column).Type, to.stream.schema.Field(to.column).Type) {
		return
	}
	targets := g.trace(to, path{dropping: true}, nil)
	if len(targets) == 0 {
		return
	}
	for _, source := range g.trace(from, path{padded: nulls != matchAll}, nil) {
		for _, target := range targets {
			s, scan := source.stream, target.stream.op.(*planner.TabletScan)
			e := edge{source.column, target, nulls}
			g.steps++
			if slices.Contains(s.edges, e) || s.constant && !system.LooksUp(scan.Table, scan.Projection[target.column]) {
				continue
			}
			s.edges = append(s.edges, e)
			g.include(s)
			g.include(target.stream)
		}
	}
}

func (g *joinGraph) include(s *stream) {
	list := &g.scans
	if s.constant {
		list = &g.constants
	}
	if !slices.Contains(*list, s) {
		*list = append(*list, s)
	}
}

// path says which operators a trace may pass.
type path struct {
	// dropping asks for the scans in which dropping the rows with a value only drops the stream's rows with that value.
	// Otherwise the trace asks for columns that each have all the stream's values.
	dropping bool
	// padded admits the inputs that an outer join extends with NULLs.
	padded bool
}

// trace follows a column down to scans and constant streams, and appends their columns to found.
func (g *joinGraph) trace(c streamColumn, p path, found []streamColumn) []streamColumn {
	s, column := c.stream, c.column
	g.steps++
	if g.steps > maxSteps || p.dropping && (s.whole || s.constant) {
		return found
	}
	if s.constant {
		return append(found, c)
	}
	switch op := s.op.(type) {
	case *planner.TabletScan:
		if system.Computed(op.Table) && !slices.Contains(found, c) {
			found = append(found, c)
		}
		return found
	case *planner.HashJoin:
		return g.traceJoin(c, op, p, found)
	}
	if column = s.inputColumn(column, p.dropping); column >= 0 {
		for _, in := range s.inputs {
			found = g.trace(streamColumn{in, column}, p, found)
		}
	}
	return found
}

// inputColumn returns the column of the inputs at which a trace continues, or -1.
func (s *stream) inputColumn(column int, dropping bool) int {
	var groups []int
	passes := false
	switch op := s.op.(type) {
	case *planner.ProjectOp:
		return columnOf(op.Exprs[column])
	case *planner.ExchangeSource, *planner.FilterOp:
		passes = true
	case *planner.UnionAll:
		passes = dropping
	case *planner.LimitOp, *planner.TopK:
		passes = !dropping
	case *planner.MergeSort:
		passes = !dropping || op.Limit < 0
	case *planner.UnnestOp:
		passes = column < s.inputs[0].schema.NumFields()-op.Lists
	case *planner.WindowOp:
		passes = slices.Contains(op.PartitionBy, column) || !dropping && column < s.inputs[0].schema.NumFields()
	case *planner.PartialAggregate:
		groups = op.GroupBy
	case *planner.FinalAggregate:
		groups = op.GroupBy
	case *planner.CompleteAggregate:
		groups = op.GroupBy
	}
	switch {
	case passes:
		return column
	case column < len(groups):
		return groups[column]
	}
	return -1
}

func (g *joinGraph) traceJoin(c streamColumn, op *planner.HashJoin, p path, found []streamColumn) []streamColumn {
	inputs, side, column := c.stream.inputs, 0, c.column
	padded := op.Kind == planner.RightJoin || op.Kind == planner.FullJoin
	if width := inputs[0].schema.NumFields(); column >= width {
		side, column = 1, column-width
		padded = op.Kind != planner.InnerJoin && op.Kind != planner.CrossJoin && op.Kind != planner.RightJoin
	}
	if padded && !p.padded || side == 1 && op.Kind == planner.MarkJoin {
		return found
	}
	found = g.trace(streamColumn{inputs[side], column}, p, found)
	if op.Kind == planner.InnerJoin || op.Kind == planner.SemiJoin {
		for _, k := range op.On {
			if key := [2]int{k.Left, k.Right}; key[side] == column {
				return g.trace(streamColumn{inputs[1-side], key[1-side]}, p, found)
			}
		}
	}
	return found
}

// program appends the operators of a constant stream.
func (s *stream) program(ops []planner.Operator) []planner.Operator {
	for _, in := range s.inputs {
		ops = in.program(ops)
	}
	if _, received := s.op.(*planner.ExchangeSource); received {
		return ops
	}
	return append(ops, s.op)
}

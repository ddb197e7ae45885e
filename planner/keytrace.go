package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// stream is the output of one operator in a fragment's program, or of all sources of one input.
type stream struct {
	op        physical.Operator
	first, at int // the operators from first to at compute it
	width     int
	rows      uint64 // expected
	inputs    []*stream
	sources   []*physical.ExchangeSource
}

// Streams returns how many streams an operator pops, and the schema of the one that it pushes.
// The schema is nil if it is that of the only input.
func Streams(op Operator) (inputs int, output *arrow.Schema) { return physical.Streams(op) }

// streamsOf returns the streams of a fragment in the order of its program. The last is its output.
func streamsOf(f *physical.Fragment) (all []*stream) {
	var stack []*stream
	for i, op := range f.Operators {
		if _, sink := op.(*physical.ExchangeSink); sink {
			break
		}
		source, receives := op.(*physical.ExchangeSource)
		if receives && physical.ContinuesInput(f.Operators, i) {
			top := stack[len(stack)-1]
			top.at, top.sources, top.rows = i, append(top.sources, source), cost.SaturatingAdd(top.rows, f.OperatorRows[i])
			continue
		}
		n, schema := physical.Streams(op)
		s := &stream{op: op, first: i, at: i, rows: f.OperatorRows[i], inputs: slices.Clone(stack[len(stack)-n:])}
		if n > 0 {
			s.first, s.width = s.inputs[0].first, s.inputs[0].width
		}
		if schema != nil {
			s.width = schema.NumFields()
		}
		if receives {
			s.sources = []*physical.ExchangeSource{source}
		}
		stack, all = append(stack[:len(stack)-n], s), append(all, s)
	}
	return all
}

// trace follows a column to the exchanges that a runtime filter on it reaches, as operator.PushFilter does. It passes
// to visit whether the path includes the build side of a join.
func (s *stream) trace(column int, built bool, visit func(received *stream, column int, built bool)) {
	through := func(columns []int) {
		if column < len(columns) {
			s.inputs[0].trace(columns[column], built, visit)
		}
	}
	switch op := s.op.(type) {
	case *physical.ExchangeSource:
		visit(s, column, built)
	case *physical.FilterOp:
		s.inputs[0].trace(column, built, visit)
	case *physical.ProjectOp:
		if c, ok := op.Exprs[column].(*logical.Column); ok {
			s.inputs[0].trace(c.Index, built, visit)
		}
	case *physical.PartialAggregate:
		through(op.GroupBy)
	case *physical.FinalAggregate:
		through(op.GroupBy)
	case *physical.CompleteAggregate:
		through(op.GroupBy)
	case *physical.HashJoin:
		s.traceJoin(op, column, built, visit)
	}
}

func (s *stream) traceJoin(op *physical.HashJoin, column int, built bool, visit func(*stream, int, bool)) {
	side := s.inputs[0]
	if column >= side.width {
		if op.Kind == logical.MarkJoin || op.Nearest != nil {
			return
		}
		column, side = column-side.width, s.inputs[1]
	}
	probe, stored := s.sides(op)
	if side == stored {
		if op.Kind.DropsUnmatched(op.Build) && op.Kind != logical.SingleJoin {
			stored.trace(column, true, visit)
		}
		return
	}
	probe.trace(column, built, visit)
	for _, key := range op.On {
		if p, b := keyColumns(op, key); p == column && (op.Kind == logical.InnerJoin || op.Kind == logical.SemiJoin) {
			stored.trace(b, true, visit)
			return
		}
	}
}

// sides are the inputs of a join.
func (s *stream) sides(op *physical.HashJoin) (probe, stored *stream) {
	if op.Build == logical.BuildLeft {
		return s.inputs[1], s.inputs[0]
	}
	return s.inputs[0], s.inputs[1]
}

// keyColumns are the columns of a join's key in its probe side and its build side.
func keyColumns(op *physical.HashJoin, key logical.JoinKey) (probe, stored int) {
	if op.Build == logical.BuildLeft {
		return key.Right, key.Left
	}
	return key.Left, key.Right
}

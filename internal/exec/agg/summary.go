package agg

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/planner"
)

// summaryOp emits partial states that come from metadata, one row per segment.
type summaryOp struct {
	schema *arrow.Schema
	states [][]*columnar.Vector // by column, then by row
	out    columnar.Batch
}

// Summarize answers a partial aggregate over an unfiltered scan from metadata, for the
// segments that allow it. The scan then leaves them out. The result is a further part of
// the aggregate's output, or nil if there is no such segment.
func Summarize(scan operator.Scan, op *planner.PartialAggregate) operator.Operator {
	statistics := make([]operator.Statistic, len(op.Calls))
	for i, c := range op.Calls {
		if c.Func != planner.Count && c.Func != planner.Min && c.Func != planner.Max {
			return nil
		}
		statistics[i] = operator.Statistic{Func: c.Func, Column: c.Arg}
	}
	if len(op.GroupBy) > 0 {
		return nil
	}
	states := scan.Summarize(statistics)
	if len(states) == 0 || len(states[0]) == 0 {
		return nil
	}
	return &summaryOp{schema: vec.PhysicalSchema(op.Schema), states: states}
}

func (s *summaryOp) Schema() *arrow.Schema { return s.schema }
func (s *summaryOp) Close() error          { return nil }

func (s *summaryOp) Next(context.Context) (*columnar.Batch, error) {
	s.out = columnar.Batch{Len: min(len(s.states[0]), threshold.BatchRows.Int())}
	if s.out.Len == 0 {
		return nil, nil
	}
	for i, rows := range s.states {
		v, err := columnar.Concat(s.schema.Field(i).Type, rows[:s.out.Len])
		if err != nil {
			return nil, err
		}
		s.out.Cols, s.states[i] = append(s.out.Cols, v), rows[s.out.Len:]
	}
	return &s.out, nil
}

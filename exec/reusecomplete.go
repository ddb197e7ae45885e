package exec

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/reuse"
	"skein/planner"
)

// A complete aggregate is fastest for counts of distinct values and for large states, but has no states to cache. If its
// query repeats, a partial aggregate is therefore put below it, which also groups by the counted values.

// reuseComplete returns the aggregate to build on the top stream: op, or one over such a partial aggregate.
func (b *builder) reuseComplete(op *planner.CompleteAggregate) (*planner.CompleteAggregate, error) {
	if b.top().pipeline == nil {
		return op, nil
	}
	lower, upper := inTwoLevels(op, b.top().parts[0].Schema())
	if lower == nil {
		return op, nil
	}
	run := b.prepareReuse(lower)
	if !run.Repeats() {
		return op, nil
	}
	if err := b.addPartial(lower, false); err != nil {
		return nil, err
	}
	run.Attach(b.top().parts)
	return upper, nil
}

// inTwoLevels divides an aggregate whose only calls without states are count(DISTINCT x). It returns nil for another, and
// for one without calls, whose input a limit may cut short.
func inTwoLevels(op *planner.CompleteAggregate, input *arrow.Schema) (*planner.PartialAggregate, *planner.CompleteAggregate) {
	lower := &planner.PartialAggregate{GroupBy: slices.Clone(op.GroupBy)}
	for _, call := range op.Calls {
		switch {
		case countsDistinct(call):
			lower.GroupBy = append(lower.GroupBy, call.Arg)
		case call.Decomposable() && aggregate.Get(call.Func).Phases != nil && reuse.AllowsAggregate(call.Func):
			lower.Calls = append(lower.Calls, call)
		default:
			return nil, nil
		}
	}
	if len(op.Calls) == 0 || !readsColumnsOf(lower, input) {
		return nil, nil
	}
	lower.Schema = planner.PartialSchema(publicSchema(input), lower.GroupBy, lower.Calls)
	upper := &planner.CompleteAggregate{Schema: op.Schema}
	for key := range op.GroupBy {
		upper.GroupBy = append(upper.GroupBy, key)
	}
	value, state := len(op.GroupBy), len(lower.GroupBy)
	for _, call := range op.Calls {
		if countsDistinct(call) {
			call.Arg, value = value, value+1
			upper.Calls = append(upper.Calls, call)
			continue
		}
		f := aggregate.Get(call.Func)
		merge := planner.AggCall{Func: planner.AggFunc(f.Phases.Merge), Arg: state, DataType: call.DataType, Name: call.Name}
		for i := 1; i < len(f.State); i++ {
			merge.Args = append(merge.Args, state+i)
		}
		upper.Calls, state = append(upper.Calls, merge), state+len(f.State)
	}
	return lower, upper
}

func countsDistinct(call planner.AggCall) bool {
	return call.Func == planner.Count && call.Distinct && call.Arg >= 0 && len(call.Args)+len(call.OrderBy) == 0
}

// readsColumnsOf reports whether the ordinals of an aggregate are valid. Otherwise the planned operator reports the error.
func readsColumnsOf(op *planner.PartialAggregate, input *arrow.Schema) bool {
	columns := slices.Clone(op.GroupBy)
	for _, call := range op.Calls {
		columns = append(columns, call.Args...)
		if call.Arg >= 0 {
			columns = append(columns, call.Arg)
		}
	}
	return execerr.CheckOrdinals("aggregate", columns, input) == nil
}

func publicSchema(physical *arrow.Schema) *arrow.Schema {
	fields := physical.Fields()
	for i := range fields {
		fields[i].Type = catalog.PublicType(fields[i].Type)
	}
	return arrow.NewSchema(fields, nil)
}

package logical

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/aggregate"
)

// Phases splits calls into a partial and a final aggregate. The partial one reads the columns in and computes states.
// The final one reads those states, starting at column first, and its merges yield the results of the calls. ok is
// false if a call cannot be split.
func Phases(calls []AggCall, in []arrow.Field, first int) (states, merges []AggCall, ok bool) {
	schema := arrow.NewSchema(in, nil)
	for _, c := range calls {
		f := aggregate.Get(c.Func)
		if f.Phases == nil || !c.Decomposable() {
			return nil, nil, false
		}
		var columns []int
		for i, field := range PartialSchema(schema, nil, []AggCall{c}).Fields() {
			state := AggCall{Func: AggFunc(f.Phases.States[i]), Arg: c.Arg, Args: c.Args, DataType: field.Type}
			at := slices.IndexFunc(states, func(s AggCall) bool { return s.Func == state.Func && s.Arg == c.Arg && slices.Equal(s.Args, c.Args) })
			if at < 0 {
				at, state.Name = len(states), fmt.Sprintf("__state_%d", len(states))
				states = append(states, state)
			}
			columns = append(columns, first+at)
		}
		merge := AggCall{Func: AggFunc(f.Phases.Merge), Arg: columns[0], DataType: c.DataType, Name: c.Name}
		merge.Args = append(merge.Args, columns[1:]...)
		merges = append(merges, merge)
	}
	return states, merges, true
}

// InPhases returns an aggregate with the groups of n that computes states, and the calls
// that compute the results of n from its output. lower is nil if n cannot be divided.
func (n *Aggregate) InPhases() (lower *Aggregate, merges []AggCall) {
	states, merges, ok := Phases(n.Calls, OutputFields(n.Input), len(n.GroupBy))
	if !ok {
		return nil, nil
	}
	return &Aggregate{Input: n.Input, GroupBy: n.GroupBy, Calls: states}, merges
}

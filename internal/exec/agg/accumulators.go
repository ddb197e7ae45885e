package agg

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/planner"
	"skein/sqlstate"
)

// NewAccumulator returns the accumulator that computes a call from rows in one step. out is
// the physical result type. Memory per group is charged to acct, and memory per row to kept.
func NewAccumulator(call planner.AggCall, schema *arrow.Schema, out arrow.DataType, acct, kept *mem.Account) (aggregate.Accumulator, error) {
	filter, err := splitFilter(&call, schema)
	if err != nil {
		return nil, err
	}
	state, err := rowState(call, schema, out, acct, kept)
	if err != nil {
		return nil, err
	}
	if err := checkResult(state, arrow.Field{Name: call.Name, Type: out}); err != nil {
		return nil, err
	}
	if call.Distinct && call.Arg >= 0 && !aggregate.Get(call.Func).IgnoresDuplicates {
		state, err = newDistinctState(state, append([]int{call.Arg}, call.Args...), schema, kept)
	}
	return filter(state), err
}

// rowState is NewAccumulator without DISTINCT and FILTER.
func rowState(call planner.AggCall, schema *arrow.Schema, out arrow.DataType, acct, kept *mem.Account) (aggregate.Accumulator, error) {
	f := aggregate.Get(call.Func)
	if f.Holistic != nil {
		return newCollectState(call, f.Holistic, schema, out, kept)
	}
	if f.KeepsRows {
		acct = kept
	}
	in, err := arguments(call, schema, acct)
	if err != nil {
		return nil, err
	}
	if len(call.OrderBy) == 0 || f.AppliesOrder || call.Arg < 0 {
		return f.New(in)
	}
	ordered, err := inOrder(f, in)
	if err != nil {
		return nil, err
	}
	return newCollectState(call, ordered, schema, out, kept)
}

// arguments checks a call of a decomposable function and describes its arguments.
func arguments(call planner.AggCall, schema *arrow.Schema, acct *mem.Account) (aggregate.Input, error) {
	f, in := aggregate.Get(call.Func), aggregate.Input{Account: acct}
	if f.Star && call.Arg < 0 {
		return in, nil
	}
	in.Columns = append([]int{call.Arg}, call.Args...)
	if err := execerr.CheckOrdinals(string(call.Func), in.Columns, schema); err != nil {
		return in, err
	}
	for _, k := range call.OrderBy {
		if err := execerr.CheckOrdinals(string(call.Func), []int{k.Column}, schema); err != nil {
			return in, err
		}
		in.Order = append(in.Order, aggregate.SortKey(k))
	}
	in.Types = typesAt(schema, in.Columns)
	if f.New == nil || !slices.EqualFunc(f.Params, in.Types, func(p aggregate.Param, dt arrow.DataType) bool {
		if public := catalog.PublicType(dt); p.Convert != nil {
			return p.Accepts(public) && arrow.TypeEqual(p.Convert(public), public)
		}
		return p.Type == nil || catalog.PhysicalType(p.Type).ID() == dt.ID()
	}) {
		return in, sqlstate.New(sqlstate.FeatureNotSupported, "aggregate function %s of type %s is not supported", call.Func, in.Types[0])
	}
	return in, nil
}

// sharingKey is equal for the calls of a partial aggregation that can use one accumulator.
func sharingKey(f *aggregate.Func, call planner.AggCall) string {
	key := cmp.Or(f.SharedState, f.Name) + " " + strconv.Itoa(call.Arg)
	if len(call.Args)+len(call.OrderBy) > 0 {
		key += fmt.Sprint(call.Args, call.OrderBy)
	}
	return key
}

// NewMerger returns the accumulator that merges the partial states at column first.
func NewMerger(call planner.AggCall, schema *arrow.Schema, first int, acct *mem.Account) (aggregate.Accumulator, error) {
	f := aggregate.Get(call.Func)
	if f.New == nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "aggregate function %s is not supported", call.Func)
	}
	if first+len(f.State) > schema.NumFields() {
		return nil, execerr.Malformed("the final aggregate %s has no state column", call.Func)
	}
	columns := make([]int, len(f.State))
	for i := range columns {
		columns[i] = first + i
	}
	return f.New(aggregate.Input{Merge: true, Columns: columns, Types: typesAt(schema, columns), Account: acct})
}

func typesAt(schema *arrow.Schema, columns []int) []arrow.DataType {
	types := make([]arrow.DataType, len(columns))
	for i, c := range columns {
		types[i] = schema.Field(c).Type
	}
	return types
}

// checkState checks that the columns of out, starting at first, can hold the state of f.
func checkState(f *aggregate.Func, in aggregate.Input, out *arrow.Schema, first int) error {
	if first+len(f.State) > out.NumFields() {
		return execerr.Malformed("the partial aggregate %s has no state column", f.Name)
	}
	args := make([]arrow.DataType, len(in.Types))
	for i, dt := range in.Types {
		args[i] = catalog.PublicType(dt)
	}
	for i, column := range f.State {
		if field := out.Field(first + i); field.Type.ID() != catalog.PhysicalType(column.Type(args)).ID() {
			return wrongType(field)
		}
	}
	return nil
}

func checkResult(state aggregate.Accumulator, result arrow.Field) error {
	if !state.CanReturn(result.Type) {
		return wrongType(result)
	}
	return nil
}

func wrongType(f arrow.Field) error {
	return execerr.Malformed("aggregate column %q cannot have type %s", f.Name, f.Type)
}

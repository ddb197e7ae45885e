package agg

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/internal/exec/cutoff"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
)

// If at most one in sparseSurvivors groups of a batch passes the cutoff, each is finished on its own.
const sparseSurvivors = 32

// emit returns the next groups, nil when there are no more.
func (a *aggregateOp) emit(ctx context.Context) (*columnar.Batch, error) {
	for len(a.survivors) == 0 {
		lo := a.at
		if lo >= a.len() {
			return nil, nil
		}
		hi, err := a.batchEnd(lo)
		if err != nil {
			return nil, err
		}
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		a.at = hi
		a.beginBatch(hi - lo)
		if !a.final {
			a.emitStates(lo, hi)
			return &a.out, nil
		}
		if !a.cutoff.Ready() {
			return a.emitResults(lo, hi)
		}
		passed, err := a.cutoff.Pass(vec.Rows(nil, hi-lo), 0, func(column int) (*columnar.Vector, error) { return a.finish(column, lo, hi) })
		if err != nil {
			return nil, err
		}
		if len(passed)*sparseSurvivors > hi-lo {
			a.out.Sel = passed
			return a.emitResults(lo, hi)
		}
		a.survivors, a.survivorsFrom = passed, lo
	}
	group := a.survivorsFrom + int(a.survivors[0])
	a.survivors = a.survivors[1:]
	a.beginBatch(1)
	return a.emitResults(group, group+1)
}

func (a *aggregateOp) beginBatch(groups int) {
	a.out.Len, a.out.Sel = groups, nil
	a.finished = kernel.Sized(a.finished, len(a.out.Cols))
	clear(a.finished)
}

func (a *aggregateOp) emitStates(lo, hi int) {
	for column := range a.keys() {
		a.groups.Keys().Cols[column].Lend(lo, hi, a.out.Cols[column])
	}
	for _, call := range a.calls {
		call.state.EmitState(lo, hi, a.out.Cols[call.first:call.first+call.width])
	}
}

// emitResults completes the output with the results of groups [lo, hi).
func (a *aggregateOp) emitResults(lo, hi int) (*columnar.Batch, error) {
	for column := range a.out.Cols {
		if _, err := a.finish(column, lo, hi); err != nil {
			return nil, err
		}
	}
	return &a.out, nil
}

// finish returns a column of the results of groups [lo, hi), and computes it if necessary.
func (a *aggregateOp) finish(column, lo, hi int) (*columnar.Vector, error) {
	out := a.out.Cols[column]
	if a.finished[column] {
		return out, nil
	}
	a.finished[column] = true
	if column < a.keys() {
		a.groups.Keys().Cols[column].Lend(lo, hi, out)
		return out, nil
	}
	state := a.calls[column-a.keys()].state
	if quantile, ok := state.(*quantileCall); ok { // The first call of a set computes all its results.
		if _, err := a.finish(a.columnOf(quantile.set.calls[0]), lo, hi); err != nil {
			return nil, err
		}
	}
	return out, state.EmitResult(lo, hi, out)
}

// columnOf returns the output column of a quantile.
func (a *aggregateOp) columnOf(quantile *quantileCall) int {
	return a.keys() + slices.IndexFunc(a.calls, func(call aggOutput) bool { return call.state == quantile })
}

// keys returns the number of group keys.
func (a *aggregateOp) keys() int {
	if a.groups == nil {
		return 0
	}
	return len(a.groups.KeyColumns())
}

var _ operator.CutoffTaker = (*aggregateOp)(nil)

// TakeCutoff implements operator.CutoffTaker. Only results are tested.
func (a *aggregateOp) TakeCutoff(test *cutoff.Test) { a.cutoff = test }

// CountsRows implements operator.GroupSink.
func (a *aggregateOp) CountsRows(column int) (weights int, ok bool) {
	weights, ok = a.counts[column]
	return weights, ok
}

package agg

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/fastpath"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/cutoff"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/planner"
)

// aggregateOp is a hash aggregate. A partial aggregate emits states, and flushes its groups when memory runs out. A
// final aggregate combines states into results. Groups are emitted in no particular order.
type aggregateOp struct {
	input  operator.Operator
	schema *arrow.Schema
	final  bool
	acct   *mem.Account
	kept   *mem.Account     // of the rows that complete aggregates keep, else nil
	groups *hashing.Grouper // nil for a global aggregate, which is the one group 0
	states []aggregate.Accumulator
	sums   *aggregate.BatchSums // of states; nil before the first row
	// columns of the output: outs[i] is those of calls[i], which may share
	// its state with another call
	calls []aggOutput
	// counts has the results that are at most the number of a group's rows. It gives the input column of their partial
	// counts, or -1.
	counts   map[int]int
	cutoff   *cutoff.Test // of a top-k above, or nil
	finished []bool       // by column: the current batch has its results
	// survivors are the groups, counted from survivorsFrom, that have passed the cutoff and are still to be emitted.
	survivors     []int32
	survivorsFrom int

	spill     *stateSpill     // set if a final aggregate may spill states
	rowSpill  *rowSpill       // set if a complete aggregate may spill rows
	bypass    *bypass         // of a partial aggregate that may stop grouping
	clustered bool            // the input is clustered by group, so groups are flushed early
	mayJump   bool            // the input was clustered since its keys last jumped
	reused    bool            // the operator processes several partitions in sequence
	held      *columnar.Batch // a batch that did not fit; added after the flush
	done      bool            // the input has ended
	emits     bool            // groups are being emitted, starting with group at
	at        int
	closed    bool
	out       columnar.Batch

	keepsGroups bool // only a lack of memory flushes the groups
}

// aggOutput maps a call's state to its output columns.
type aggOutput struct {
	state aggregate.Accumulator
	first int // output column
	width int // output columns
}

// NewPartial returns an operator that aggregates rows into states. It may emit a group
// more than once.
func NewPartial(input operator.Operator, op *planner.PartialAggregate, budget *mem.Budget) (operator.Operator, error) {
	a, err := newAggregate(input, op.GroupBy, op.Schema, mem.NewSpillingAccount(budget, "partial aggregation", 0))
	if err != nil {
		return nil, err
	}
	shared := map[string]aggregate.Accumulator{}
	at := len(op.GroupBy)
	var order scanOrder
	for _, call := range op.Calls {
		f := aggregate.Get(call.Func)
		key := sharingKey(f, call)
		filter, err := splitFilter(&call, input.Schema())
		if err != nil {
			return nil, err
		}
		in, err := arguments(call, input.Schema(), a.acct)
		if err != nil {
			return nil, err
		}
		state, ok := shared[key]
		if !ok {
			if state, err = f.New(in); err != nil {
				return nil, err
			}
			order.add(f, in, state)
			state = filter(state)
			shared[key] = state
			a.states = append(a.states, state)
		}
		if err := checkState(f, in, a.schema, at); err != nil {
			return nil, err
		}
		width := len(f.State)
		a.calls = append(a.calls, aggOutput{state: state, first: at, width: width})
		at += width
	}
	order.request(input)
	return a, a.check("partial", at)
}

// NewFinal returns an operator that combines partial states into results. depth is the
// number of times that the input was partitioned by spilling.
func NewFinal(input operator.Operator, op *planner.FinalAggregate, env *operator.Env, depth int) (operator.Operator, error) {
	a, err := newAggregate(input, op.GroupBy, op.Schema, aggAccount(env, depth))
	if err != nil {
		return nil, err
	}
	a.final = true
	if operator.CanSpill(env) && len(op.GroupBy) > 0 && depth < spill.MaxDepth {
		a.spill = &stateSpill{op: op, env: env, depth: depth}
	}
	col := len(op.GroupBy)
	for i, call := range op.Calls {
		width := len(aggregate.Get(call.Func).State)
		state, err := NewMerger(call, input.Schema(), col, a.acct)
		if err != nil {
			return nil, err
		}
		if a.spill != nil {
			a.spill.states = append(a.spill.states, aggOutput{state: state, first: col, width: width})
		}
		if call.Func == planner.Count {
			a.counts[len(op.GroupBy)+i] = col
		}
		col += width
		a.states = append(a.states, state)
		a.calls = append(a.calls, aggOutput{state: state, first: len(op.GroupBy) + i, width: 1})
	}
	return a, a.check("final", len(op.GroupBy)+len(op.Calls))
}

// aggAccount opens the account for an aggregate's groups. At the maximum spill depth, the account overflows to mapped
// files.
func aggAccount(env *operator.Env, depth int) *mem.Account {
	if depth >= spill.MaxDepth {
		return operator.OverflowAccount(env, "aggregation")
	}
	return operator.SpillingAccount(env, "aggregation", depth)
}

func newAggregate(input operator.Operator, groupBy []int, schema *arrow.Schema, acct *mem.Account) (*aggregateOp, error) {
	a := &aggregateOp{input: input, schema: vec.PhysicalSchema(schema), acct: acct, counts: map[int]int{}}
	if err := execerr.CheckOrdinals("GROUP BY", groupBy, input.Schema()); err != nil {
		return nil, err
	}
	a.out.Cols = vec.ForSchema(a.schema)
	if len(groupBy) == 0 {
		return a, nil
	}
	var err error
	a.groups, err = hashing.NewGrouper(input.Schema(), groupBy, acct)
	return a, err
}

// check compares the output schema with what the states will write.
func (a *aggregateOp) check(kind string, columns int) error {
	if columns != a.schema.NumFields() {
		return execerr.Malformed("a %s aggregate of %d columns has an output schema of %d", kind, columns, a.schema.NumFields())
	}
	if a.groups != nil {
		for i, c := range a.groups.Keys().Cols {
			if !arrow.TypeEqual(c.Type(), a.schema.Field(i).Type) {
				return execerr.Malformed("group column %d has type %s instead of %s", i, c.Type(), a.schema.Field(i).Type)
			}
		}
	}
	if !a.final {
		return nil
	}
	for _, call := range a.calls {
		if err := checkResult(call.state, a.schema.Field(call.first)); err != nil {
			return err
		}
	}
	return nil
}

func (a *aggregateOp) Schema() *arrow.Schema { return a.schema }

func (a *aggregateOp) Close() error {
	if a.closed {
		return nil
	}
	a.closed = true
	a.states, a.sums, a.calls, a.groups = nil, nil, nil, nil
	a.acct.Close()
	if a.kept != nil {
		a.kept.Close()
	}
	err := a.input.Close()
	if e := a.spill.close(); err == nil {
		err = e
	}
	if e := a.rowSpill.close(); err == nil {
		err = e
	}
	return err
}

func (a *aggregateOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		if a.spill.started() && a.done {
			return a.spill.next(ctx)
		}
		if a.emits {
			if b, err := a.emit(ctx); b != nil || err != nil {
				return b, err
			}
			a.emits = false
			a.resetGroups() // also at the end: the operators above may need the memory
		}
		if a.done && a.rowSpill.started() {
			return a.rowSpill.next(ctx)
		}
		if a.done {
			return nil, nil
		}
		if a.bypass != nil && a.bypass.active {
			return a.passThrough(ctx)
		}
		if err := a.consume(ctx); err != nil {
			return nil, err
		}
		a.emits, a.at = true, 0
	}
}

// consume folds batches until the input ends or a partial aggregate is full.
func (a *aggregateOp) consume(ctx context.Context) error {
	for {
		b := a.held
		a.held = nil
		if b == nil {
			var err error
			if b, err = a.input.Next(ctx); err != nil {
				return err
			}
		}
		if b == nil {
			a.done = true
			if a.spill.started() {
				return a.spill.set.Finish()
			}
			if a.rowSpill.started() {
				return a.rowSpill.set.Finish()
			}
			return a.reserveOne()
		}
		if full, err := a.add(ctx, b, nil); full || err != nil {
			return err
		}
	}
}

var _ operator.GroupSink = (*aggregateOp)(nil)

// Add implements operator.Sink for a final or complete aggregate.
func (a *aggregateOp) Add(ctx context.Context, b *columnar.Batch) error {
	return a.AddHashed(ctx, b, nil)
}

// AddHashed implements operator.GroupSink.
func (a *aggregateOp) AddHashed(ctx context.Context, b *columnar.Batch, hashes []uint32) error {
	_, err := a.add(ctx, b, hashes)
	return err
}

// Restart implements operator.GroupSink.
func (a *aggregateOp) Restart() bool {
	if a.spilled() {
		return false
	}
	a.reused, a.done = true, false
	a.groups.ExpectManyKeys()
	return true
}

func (a *aggregateOp) spilled() bool { return a.spill.started() || a.rowSpill.started() }

// add aggregates a batch. It returns true if a partial aggregate must flush its groups. A batch that did not fit is
// left in a.held.
func (a *aggregateOp) add(ctx context.Context, b *columnar.Batch, hashes []uint32) (full bool, err error) {
	if b.Rows() == 0 {
		return false, nil
	}
	// Clustered input jumps over the rows that other parts and workers read. A flush keeps its keys in a small array.
	if a.mayJump && a.len() > 0 && a.groups.Jumps(b) {
		a.held, a.clustered, a.mayJump = b, true, false
		return true, nil
	}
	for {
		if a.spill.started() {
			return false, a.spill.feed.Add(b)
		}
		if a.rowSpill.started() {
			return false, a.foldKnown(b)
		}
		ids, err := a.assignGroups(b, hashes)
		if err == nil {
			return a.fold(b, ids)
		}
		if !mem.IsOutOfMemory(err) {
			return false, err
		}
		switch {
		case !a.final && a.len() > 0:
			a.held = b
			return true, nil
		case a.rowSpill != nil:
			err = a.rowSpill.start(a)
		case a.spill != nil:
			err = a.spill.start(ctx, a)
		}
		if err != nil {
			return false, err
		}
	}
}

func (a *aggregateOp) fold(b *columnar.Batch, ids []int32) (full bool, err error) {
	if a.sums == nil {
		a.sums = aggregate.NewBatchSums(a.states)
	}
	for _, s := range a.sums.Update(b, ids) {
		if err := s.Update(b, ids); err != nil {
			return false, err
		}
	}
	// If the input is clustered by group, a partial aggregate flushes before its table outgrows the CPU cache, because
	// those groups are complete or nearly so.
	if !a.final && !a.keepsGroups && a.len() >= threshold.FlushGroups.Int() && allRecent(ids, a.len()) {
		mem.NotePath(a.acct, fastpath.ClusteredGroups)
		a.clustered = a.bypass == nil || !a.bypass.observeClustered(len(ids), len(a.groups.NewRows()))
		a.mayJump = a.clustered
		return true, nil
	}
	if a.bypass == nil {
		return false, nil
	}
	full = a.bypass.observe(len(ids), a.groups.LookedUp(), len(a.groups.NewRows()), a.len())
	a.clustered = full && !a.bypass.active
	return full, nil
}

// allRecent reports whether nearly all rows of a batch fell into groups that
// are new or were made shortly before.
func allRecent(ids []int32, groups int) bool {
	limit := int32(groups - threshold.RecentGroups.Int())
	old := 0
	for i := 0; i < len(ids) && old*16 <= len(ids); i++ {
		old += kernel.BoolToInt(ids[i] < limit)
	}
	return old*16 <= len(ids)
}

// assignGroups returns the group of each row, and reserves memory for new groups.
func (a *aggregateOp) assignGroups(b *columnar.Batch, hashes []uint32) ([]int32, error) {
	if a.groups == nil {
		return nil, a.reserveOne()
	}
	if a.len() > 0 {
		// States can outgrow the budget although no group is added.
		if err := a.reserveStates(a.len()); err != nil {
			return nil, err
		}
		return a.groups.AssignHashed(b, hashes, a.reserveStates)
	}
	var ids []int32
	err := mem.Overcommit(a.acct, func() (err error) { // there is nothing to flush or spill yet
		ids, err = a.groups.AssignHashed(b, hashes, a.reserveStates)
		return err
	})
	return ids, err
}

// reserveOne creates the single group of a global aggregate, even if the budget is exhausted. The group exists without
// input rows.
func (a *aggregateOp) reserveOne() error {
	if a.groups != nil {
		return nil
	}
	return mem.Overcommit(a.acct, func() error { return a.reserveStates(1) })
}

func (a *aggregateOp) reserveStates(groups int) error {
	for _, s := range a.states {
		if err := s.Reserve(groups); err != nil {
			return err
		}
	}
	return nil
}

func (a *aggregateOp) len() int {
	if a.groups == nil {
		return 1
	}
	return a.groups.Len()
}

// resetGroups discards the groups after they have been emitted.
func (a *aggregateOp) resetGroups() {
	keep := a.clustered && !a.done || a.reused && !a.spilled()
	if a.groups != nil && keep {
		skip := a.bypass != nil && a.bypass.skipsNextTable(a.groups.TableFindsFew())
		a.groups.Clear()
		if skip {
			a.groups.SkipTable()
		}
	} else if a.groups != nil {
		a.groups.Reset()
	}
	a.clustered = false
	for _, s := range a.states {
		if keep {
			aggregate.Clear(s)
		} else {
			s.Free()
		}
	}
}

// batchEnd returns the end of the output batch that begins with group lo.
func (a *aggregateOp) batchEnd(lo int) (hi int, err error) {
	hi = a.len()
	if a.groups != nil {
		hi = rowstore.BatchEnd(a.groups.Keys().Cols, lo, hi)
	}
	for _, s := range a.states {
		if c, ok := s.(aggregate.BatchLimiter); ok && err == nil {
			hi, err = c.BatchEnd(lo, hi)
		}
	}
	return hi, err
}

var _ operator.FilterPusher = (*aggregateOp)(nil)

// PushFilter passes a filter on a group key to the input, where it drops whole groups.
func (a *aggregateOp) PushFilter(col int, f *operator.DynamicFilter) bool {
	if a.groups == nil || col >= len(a.groups.KeyColumns()) {
		return false
	}
	a.input = operator.PushFilter(a.input, a.groups.KeyColumns()[col], f)
	return true
}

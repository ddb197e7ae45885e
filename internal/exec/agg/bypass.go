package agg

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
)

// bypass lets a partial aggregate stop grouping when few rows find their group. It then
// emits a state for each row, and the final aggregate has the only large hash table.
type bypass struct {
	active      bool
	sent        bool // the states go to another fragment
	rows, fresh int  // since the last decision
	lookedUp    int  // of those rows
	skipped     int  // flushes since the last one with a hash table
	keys        []*columnar.Vector
	direct      []aggregate.RowStates // by call; nil unless all have one
}

// AllowBypass lets a partial aggregate emit a state per row if grouping does not pay. If the
// states are sent to another fragment, it does so only where grouping saves almost none.
func AllowBypass(partial operator.Operator, sent bool) {
	a := partial.(*aggregateOp)
	costly := func(s aggregate.Accumulator) bool {
		_, large := s.(aggregate.BatchLimiter)
		_, keyed := s.(aggregate.Picker) // its state has an encoded sort key
		return large || keyed
	}
	if a.groups == nil || slices.ContainsFunc(a.states, costly) {
		return
	}
	a.bypass = &bypass{sent: sent, keys: vec.ForSchema(a.schema)}
	direct := make([]aggregate.RowStates, len(a.calls))
	for i, call := range a.calls {
		direct[i] = aggregate.RowStatesOf(call.state)
		if direct[i] == nil {
			return
		}
	}
	a.bypass.direct = direct
}

// observe counts rows, of which some were looked up in the hash table and fresh created a group. It reports whether to
// flush the groups.
//
// At threshold.BypassGroups groups, grouping stops if half of the recent rows created a group. Each doubling of the groups
// halves that share. Most rows may find their group by a dictionary's codes or by a run, while half of the lookups create
// one. Grouping then goes on, but a larger table would only hold keys that the final aggregate stores again.
func (p *bypass) observe(rows, lookedUp, fresh, groups int) (flush bool) {
	if p.sent { // A large table that is still growing may yet reduce the rows substantially.
		return false
	}
	p.rows, p.lookedUp, p.fresh = p.rows+rows, p.lookedUp+lookedUp, p.fresh+fresh
	if p.lookedUp < threshold.BypassSampleRows.Int() {
		return false
	}
	many := threshold.BypassGroups.Int()
	p.active = groups >= many && 2*p.fresh*(groups/many) >= p.rows && 8*p.fresh >= p.rows
	flush = p.active || groups >= many && 2*p.fresh >= p.lookedUp
	p.rows, p.lookedUp, p.fresh = 0, 0, 0
	return flush
}

// observeClustered is observe for input that is clustered by group. Its table stays
// small, so grouping pays unless nearly every row is a group.
func (p *bypass) observeClustered(rows, fresh int) bool {
	if !p.sent {
		p.active = 4*fresh >= 3*rows
	} else {
		p.rows, p.fresh = p.rows+rows, p.fresh+fresh
		if p.rows >= threshold.SentSampleRows.Int() {
			p.active = 16*p.fresh >= 15*p.rows
			p.rows, p.fresh = 0, 0
		}
	}
	return p.active
}

// skipsNextTable is called at a flush, and reports whether the next groups go without a hash table. If runs and
// dictionaries have found nearly all repeated keys, the final aggregate can find the rest. Now and then the table is tried
// again, because the input may change.
func (p *bypass) skipsNextTable(foundFew bool) bool {
	const flushesPerTrial = 8
	switch {
	case p.skipped > 0:
		p.skipped = (p.skipped + 1) % flushesPerTrial
	case foundFew && !p.sent:
		p.skipped = 1
	}
	return p.skipped > 0
}

// passThrough emits the next batch with one group per row.
func (a *aggregateOp) passThrough(ctx context.Context) (*columnar.Batch, error) {
	b, err := a.input.Next(ctx)
	for err == nil && b != nil && b.Rows() == 0 {
		b, err = a.input.Next(ctx)
	}
	a.done = b == nil
	if a.done || err != nil {
		return nil, err
	}
	if a.bypass.direct != nil {
		for i, c := range a.groups.KeyColumns() {
			a.out.Cols[i] = b.Cols[c]
		}
		for i, call := range a.calls {
			a.bypass.direct[i](b, a.out.Cols[call.first:call.first+call.width])
		}
		a.out.Len, a.out.Sel = b.Len, b.Sel
		return &a.out, nil
	}
	n := b.Rows()
	if err := mem.Overcommit(a.acct, func() error { return a.reserveStates(n) }); err != nil {
		return nil, err
	}
	for _, s := range a.states {
		if err := s.Update(b, vec.Rows(nil, n)); err != nil {
			return nil, err
		}
	}
	for i, c := range a.groups.KeyColumns() {
		a.out.Cols[i] = b.Cols[c]
		if b.Sel != nil {
			a.out.Cols[i] = columnar.Gather(b.Cols[c], b.Sel, a.bypass.keys[i])
		}
	}
	for _, call := range a.calls {
		call.state.EmitState(0, n, a.out.Cols[call.first:call.first+call.width])
	}
	for _, s := range a.states {
		aggregate.Clear(s)
	}
	a.out.Len = n
	return &a.out, nil
}

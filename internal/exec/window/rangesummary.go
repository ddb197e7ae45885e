package window

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// The columns of a summary, counted from the end of the input's.
const (
	summaryRange = iota
	summaryPosition
	summaryInnerPeers
	summaryInnerRows
	summaryStates
)

// summaryOp keeps the edges of a range, and aggregates its inner rows.
type summaryOp struct {
	input  operator.Operator // sorted
	op     *planner.RangeSummary
	schema *arrow.Schema
	acct   *mem.Account

	edges       *rowstore.Store // the first rows and, in the end, the last ones
	tail, spare *rowstore.Store // tail has the latest rows that are not in edges
	states      []aggregate.Accumulator
	// allPeers and edgePeers are nil unless the window has a dense_rank.
	allPeers, edgePeers *peerCounter
	unsent              *storeReader // nil until the input has ended
}

// NewRangeSummary returns the operator for a planner.RangeSummary.
func NewRangeSummary(input operator.Operator, op *planner.RangeSummary, env *operator.Env) (_ operator.Operator, err error) {
	in := input.Schema()
	s := &summaryOp{input: input, op: op, schema: vec.PhysicalSchema(op.Schema()), acct: operator.OverflowAccount(env, "window functions")}
	s.edges, err = rowstore.New(in, s.acct)
	if err != nil {
		return nil, err
	}
	s.tail, s.spare = s.edges.CloneEmpty(), s.edges.CloneEmpty()
	for _, call := range op.InnerCalls() {
		state, err := agg.NewAccumulator(call, in, catalog.PhysicalType(call.DataType), s.acct, s.acct)
		if err != nil {
			return nil, err
		}
		s.states = append(s.states, state)
	}
	if slices.ContainsFunc(op.Window.Calls, func(c planner.WindowCall) bool { return c.Func == planner.DenseRank }) {
		changes, err := newKeyWatch(in, op.Window.OrderBy, s.acct)
		if err != nil {
			return nil, err
		}
		s.allPeers, s.edgePeers = &peerCounter{changes: *changes}, &peerCounter{changes: *changes}
	}
	return s, nil
}

func (s *summaryOp) Schema() *arrow.Schema { return s.schema }

func (s *summaryOp) Close() error {
	s.acct.Close()
	return s.input.Close()
}

func (s *summaryOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if s.unsent == nil {
		if err := s.load(ctx); err != nil {
			return nil, err
		}
		s.unsent = s.read(s.edges, 0, s.edges.Len())
	}
	first := s.unsent.from
	b, err := s.unsent.Next(ctx)
	if b == nil {
		return nil, err
	}
	out := &columnar.Batch{Cols: vec.ForSchema(s.schema), Len: b.Len}
	added := out.Cols[copy(out.Cols, b.Cols):]
	fill := func(column int, value, step int64) {
		values := columnar.Values[int64](vec.FixedOutput(added[column], b.Len))
		for i := range values {
			values[i] = value + step*int64(i)
		}
	}
	fill(summaryRange, int64(s.op.Range), 0)
	fill(summaryPosition, int64(first), 1)
	fill(summaryInnerPeers, s.allPeers.count()-s.edgePeers.count(), 0)
	added = added[summaryInnerRows:]
	for i, call := range s.op.InnerCalls() { // All inner rows are in group 0, so the other rows get empty states.
		width := len(aggregate.Get(call.Func).State)
		s.states[i].EmitState(first, first+b.Len, added[:width])
		added = added[width:]
	}
	return out, nil
}

func (s *summaryOp) read(store *rowstore.Store, from, to int) *storeReader {
	return &storeReader{schema: s.input.Schema(), store: store, from: from, to: to}
}

func (s *summaryOp) load(ctx context.Context) error {
	for _, state := range s.states {
		if err := state.Reserve(2 * s.op.Edge); err != nil {
			return err
		}
	}
	if err := forEachBatch(ctx, s.input, func(b *columnar.Batch) error { return cmp.Or(s.allPeers.add(b), s.add(ctx, b)) }); err != nil {
		return err
	}
	if err := forEachBatch(ctx, s.read(s.tail, 0, s.tail.Len()), appendTo(s.edges)); err != nil {
		return err
	}
	return forEachBatch(ctx, s.read(s.edges, 0, s.edges.Len()), s.edgePeers.add)
}

// add fills the first edge, and aggregates the rows that can no longer be in the last one.
func (s *summaryOp) add(ctx context.Context, b *columnar.Batch) error {
	rows := vec.Rows(b.Sel, b.Len)
	take := func(n int, f func(*columnar.Batch) error) error {
		if n == 0 {
			return nil
		}
		part := &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: rows[:n]}
		rows = rows[n:]
		return f(part)
	}
	if err := take(min(s.op.Edge-s.edges.Len(), len(rows)), appendTo(s.edges)); err != nil {
		return err
	}
	inner := max(0, s.tail.Len()+len(rows)-s.op.Edge)
	stored := min(inner, s.tail.Len())
	err := cmp.Or(
		forEachBatch(ctx, s.read(s.tail, 0, stored), s.fold),
		forEachBatch(ctx, s.read(s.tail, stored, s.tail.Len()), appendTo(s.spare)),
		take(inner-stored, s.fold),
	)
	if err != nil {
		return err
	}
	s.tail.Reset()
	s.tail, s.spare = s.spare, s.tail
	return take(len(rows), appendTo(s.tail))
}

func (s *summaryOp) fold(b *columnar.Batch) error {
	for _, state := range s.states {
		if err := state.Update(b, nil); err != nil {
			return err
		}
	}
	return nil
}

// peerCounter counts the groups of peers in sorted rows. A nil counter counts nothing.
type peerCounter struct {
	changes keyChangeDetector
	bounds  []rowBound
	groups  int64
}

func (c *peerCounter) add(b *columnar.Batch) error {
	if c == nil {
		return nil
	}
	c.bounds = vec.Resize(c.bounds, b.Rows())
	clear(c.bounds)
	err := c.changes.mark(b, c.bounds, newPeers)
	for _, bound := range c.bounds {
		c.groups += int64(bound)
	}
	return err
}

func (c *peerCounter) count() int64 {
	if c == nil {
		return 0
	}
	return c.groups
}

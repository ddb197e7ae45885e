package agg

import (
	"context"
	"math/bits"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
)

// aggShards is a final or complete aggregate that several goroutines build: its
// groups are divided by a hash of their keys, each input runs in a goroutine of
// its own, and folds every batch into all shards, which it locks one at a time.
// The shards then are parts of a stream like any other.
type aggShards struct {
	inputs  []operator.Operator
	groupBy []int
	shards  []*aggShard

	mu    sync.Mutex
	state chan struct{} // closed when all inputs have ended; nil before they began
	err   error
	users int // shards that are not closed
}

// aggShard is the groups of one shard.
type aggShard struct {
	all    *aggShards
	index  int
	mu     sync.Mutex   // of agg, while inputs run
	agg    *aggregateOp // over an input that has only a schema
	closed bool
}

// endedOp is an empty input.
type endedOp struct{ schema *arrow.Schema }

func (e *endedOp) Schema() *arrow.Schema                         { return e.schema }
func (e *endedOp) Next(context.Context) (*columnar.Batch, error) { return nil, nil }
func (e *endedOp) Close() error                                  { return nil }

// NewShards returns n operators that aggregate inputs in parallel, each a disjoint set
// of groups. build must return a final or complete aggregate.
func NewShards(inputs []operator.Operator, groupBy []int, n int, build func(operator.Operator) (operator.Operator, error)) ([]operator.Operator, error) {
	all := &aggShards{inputs: inputs, groupBy: groupBy, users: n}
	parts := make([]operator.Operator, n)
	for i := range parts {
		op, err := build(&endedOp{schema: inputs[0].Schema()})
		if err != nil {
			return nil, err
		}
		shard := &aggShard{all: all, index: i, agg: op.(*aggregateOp)}
		all.shards = append(all.shards, shard)
		parts[i] = shard
	}
	return parts, nil
}

func (s *aggShard) Schema() *arrow.Schema { return s.agg.schema }

func (s *aggShard) Next(ctx context.Context) (*columnar.Batch, error) {
	if err := s.all.await(ctx); err != nil {
		return nil, err
	}
	return s.agg.Next(ctx)
}

func (s *aggShard) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	err := s.agg.Close()
	s.all.mu.Lock()
	s.all.users--
	last := s.all.users == 0
	s.all.mu.Unlock()
	if last {
		if e := operator.CloseAll(s.all.inputs); err == nil {
			err = e
		}
	}
	return err
}

// await runs the inputs, or waits for the part that does.
func (a *aggShards) await(ctx context.Context) error {
	a.mu.Lock()
	state := a.state
	mine := state == nil
	if mine {
		state = make(chan struct{})
		a.state = state
	}
	a.mu.Unlock()
	if mine {
		a.err = a.run(ctx)
		close(state)
		return a.err
	}
	select {
	case <-state:
		return a.err
	case <-ctx.Done():
		return execerr.Canceled(ctx)
	}
}

// run folds all inputs and waits for its goroutines.
func (a *aggShards) run(ctx context.Context) error {
	return operator.RunParallel(ctx, "aggregating", len(a.inputs), func(ctx context.Context, i int) error {
		return a.drive(ctx, a.inputs[i], i)
	})
}

// drive folds one input.
func (a *aggShards) drive(ctx context.Context, in operator.Operator, number int) error {
	hasher := hashing.PartitionHasher{Keys: a.groupBy}
	sels := make([][]int32, len(a.shards))
	part := &columnar.Batch{}
	for {
		b, err := in.Next(ctx)
		if b == nil || err != nil {
			return err
		}
		if b.Rows() == 0 {
			continue
		}
		for p := range sels {
			sels[p] = sels[p][:0]
		}
		for i, h := range hasher.Hash(b) {
			p := shardOf(h, len(sels))
			sels[p] = append(sels[p], int32(vec.RowAt(b.Sel, i)))
		}
		// The inputs begin with different shards, so that they seldom meet.
		for k := range sels {
			p := (number + k) % len(sels)
			if len(sels[p]) == 0 {
				continue
			}
			part.Cols, part.Len, part.Sel = b.Cols, b.Len, sels[p]
			if err := a.shards[p].fold(ctx, part); err != nil {
				return err
			}
		}
	}
}

func (s *aggShard) fold(ctx context.Context, b *columnar.Batch) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.agg.add(ctx, b)
	return err
}

// shardOf maps a hash to one of n shards. Rows may have been routed by the hash
// itself, so it is mixed anew.
func shardOf(hash uint64, n int) int {
	p, _ := bits.Mul64(hashing.Mix64(hash, hashing.PartitionSeed), uint64(n))
	return int(p)
}

var _ operator.FilterPusher = (*aggShard)(nil)

// PushFilter passes a filter on a group key to the inputs. The shards share their
// inputs, so the first shard does it for all.
func (s *aggShard) PushFilter(col int, f *operator.DynamicFilter) bool {
	if col >= len(s.all.groupBy) {
		return false
	}
	if s.index == 0 {
		for i, in := range s.all.inputs {
			s.all.inputs[i] = operator.PushFilter(in, s.all.groupBy[col], f)
		}
	}
	return true
}

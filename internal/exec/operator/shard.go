package operator

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// Sink is a blocking operator whose rows can also be pushed to it, before its first Next.
type Sink interface {
	Operator
	Add(ctx context.Context, b *columnar.Batch) error
}

// Sharding describes a blocking operator that treats the rows of each key on their own,
// as an aggregate or a window does.
type Sharding struct {
	// Keys are the input columns by whose hash the rows are divided.
	Keys []int
	// Grain is how many low bits of a single integer key the hash ignores, so that runs of
	// neighbouring keys stay together.
	Grain uint
	// Outputs are the output columns that repeat Keys.
	Outputs []int
	// New returns the operator for one shard. Its input is empty.
	New func(input Operator) (Sink, error)
}

const (
	// With several shards per part, goroutines seldom wait for a shard, and a shard's sort
	// or rehash touches less memory.
	shardsPerPart = 4
	maxShards     = 64
	// shardBudget is the least budget for each of those shards. Each spills on its own.
	shardBudget = 64 << 20
)

// shardSet runs each input in a goroutine, and pushes its rows to the shards.
type shardSet struct {
	Sharding
	env    *Env
	inputs []Operator
	shards []shard

	mu     sync.Mutex
	loaded chan struct{} // closed when all inputs have ended; nil before they began
	err    error
	users  int // parts that are not closed
}

type shard struct {
	mu   sync.Mutex // held during Add
	sink Sink
}

// shardPart emits some shards, one after another.
type shardPart struct {
	set    *shardSet
	schema *arrow.Schema
	first  bool
	left   []Operator // the shards that are not closed
	closed bool
}

// emptyOp is an input without rows.
type emptyOp struct{ schema *arrow.Schema }

func (e emptyOp) Schema() *arrow.Schema                         { return e.schema }
func (e emptyOp) Next(context.Context) (*columnar.Batch, error) { return nil, nil }
func (e emptyOp) Close() error                                  { return nil }

// NewShards returns n parts that share the work of one operator. The first part that is
// read loads the shards for all.
func NewShards(inputs []Operator, n int, by Sharding, env *Env) ([]Operator, error) {
	each := int(max(1, min(shardsPerPart, maxShards/int64(n), mem.Limit(env.Budget)/shardBudget/int64(n))))
	set := &shardSet{Sharding: by, env: env, inputs: inputs, shards: make([]shard, n*each), users: n}
	sinks := make([]Operator, len(set.shards))
	for i := range set.shards {
		sink, err := by.New(emptyOp{inputs[0].Schema()})
		if err != nil {
			return nil, err
		}
		set.shards[i].sink, sinks[i] = sink, sink
	}
	var parts []Operator
	for own := range slices.Chunk(sinks, each) {
		parts = append(parts, &shardPart{set: set, schema: own[0].Schema(), first: parts == nil, left: own})
	}
	return parts, nil
}

func (p *shardPart) Schema() *arrow.Schema { return p.schema }

func (p *shardPart) Next(ctx context.Context) (*columnar.Batch, error) {
	if err := p.set.await(ctx); err != nil {
		return nil, err
	}
	for len(p.left) > 0 {
		sink := p.left[0]
		if b, err := sink.Next(ctx); b != nil || err != nil {
			return b, err
		}
		p.left = p.left[1:]
		if err := sink.Close(); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (p *shardPart) Close() error {
	if p.closed {
		return nil
	}
	p.closed = true
	err := CloseAll(p.left)
	p.set.mu.Lock()
	p.set.users--
	last := p.set.users == 0
	p.set.mu.Unlock()
	if last {
		err = cmp.Or(err, CloseAll(p.set.inputs))
	}
	return err
}

// PushFilter passes a filter on a key to the inputs. The parts share their inputs, so the
// first part does it for all.
func (p *shardPart) PushFilter(col int, f *DynamicFilter) bool {
	key := slices.Index(p.set.Outputs, col)
	if key >= 0 && p.first {
		for i, in := range p.set.inputs {
			p.set.inputs[i] = PushFilter(in, p.set.Keys[key], f)
		}
	}
	return key >= 0
}

// await loads the shards, or waits for the part that does.
func (s *shardSet) await(ctx context.Context) error {
	s.mu.Lock()
	mine := s.loaded == nil
	if mine {
		s.loaded = make(chan struct{})
	}
	s.mu.Unlock()
	if mine {
		s.err = LoadInTurn(ctx, s.env, func(ctx context.Context) error {
			return RunParallel(ctx, "dividing rows by key", len(s.inputs), s.drive)
		})
		close(s.loaded)
		return s.err
	}
	select {
	case <-s.loaded:
		return s.err
	case <-ctx.Done():
		return execerr.Canceled(ctx)
	}
}

// drive pushes the rows of one input to their shards.
func (s *shardSet) drive(ctx context.Context, input int) error {
	hasher := hashing.PartitionHasher{Keys: s.Keys, Sampled: true}
	sels := make([][]int32, len(s.shards))
	var piece columnar.Batch
	for {
		b, err := s.inputs[input].Next(ctx)
		if b == nil || err != nil {
			return err
		}
		if b.Rows() == 0 {
			continue
		}
		rows := vec.Rows(b.Sel, b.Len)
		for i, hash := range hasher.HashGrains(b, s.Grain) {
			// An exchange may have routed the rows by this hash, so it is mixed again.
			to, _ := bits.Mul64(hashing.Mix64(hash, hashing.PartitionSeed), uint64(len(sels)))
			sels[to] = append(sels[to], rows[i])
		}
		// The first round skips the shards that are busy.
		for _, wait := range []bool{false, true} {
			for k := range sels {
				to := (input*shardsPerPart + k) % len(sels)
				if len(sels[to]) == 0 {
					continue
				}
				piece = columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: sels[to]}
				added, err := s.shards[to].add(ctx, &piece, wait)
				if err != nil {
					return err
				}
				if added {
					sels[to] = sels[to][:0]
				}
			}
		}
	}
}

func (s *shard) add(ctx context.Context, b *columnar.Batch, wait bool) (added bool, err error) {
	if wait {
		s.mu.Lock()
	} else if !s.mu.TryLock() {
		return false, nil
	}
	defer s.mu.Unlock()
	return true, s.sink.Add(ctx, b)
}

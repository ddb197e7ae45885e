package operator

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/cutoff"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/partition"
)

// Sink is a blocking operator whose rows can also be pushed to it, before its first Next.
type Sink interface {
	Operator
	Add(ctx context.Context, b *columnar.Batch) error
}

// GroupSink is a Sink that groups its rows. Its rows are first stored by partition, for as long as
// they have many keys and fit in memory or on disk. Each part then groups one partition after another, in one GroupSink.
type GroupSink interface {
	Sink
	CutoffTaker
	// AddHashed is Add with the hashes of hashing.Grouper.AssignHashed, or with none.
	AddHashed(ctx context.Context, b *columnar.Batch, hashes []uint32) error
	// Restart prepares a sink that is new, or has emitted all rows, for a partition. It reports false if it cannot.
	Restart() bool
	// CountsRows reports whether an output column is at most the sum of an input column over the group's rows. Column -1
	// stands for ones.
	CountsRows(column int) (weights int, ok bool)
}

// Sharding describes a blocking operator that processes each key's rows independently, such as an aggregate or a
// window.
type Sharding struct {
	// Keys are the input columns by whose hash the rows are divided.
	Keys []int
	// Grain is how many low bits of a single integer key the hash ignores, so that runs of
	// neighbouring keys stay together.
	Grain uint
	// FindGrain lets the first batch choose a grain, if its keys come in runs.
	FindGrain bool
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

// shardSet runs each input in a goroutine, which stores its rows by partition or pushes them to the shards.
type shardSet struct {
	Sharding
	env        *Env
	inputs     []Operator
	schema     *arrow.Schema // of the inputs
	shards     []shard
	loaders    []*shardLoader    // by input
	kept       []*partition.Rows // by input
	hashed     bool              // the sinks take the hashes of the loaders
	grainFound sync.Once
	pushing    atomic.Bool // rows go to the shards, and are not stored by partition

	// A task is a shard, or else some partitions. Each part takes the next one when it needs rows.
	tasks       int
	taken, read atomic.Int32

	mu     sync.Mutex
	loaded chan struct{} // closed when all inputs have ended; nil before they began
	err    error
	users  int // parts that are not closed
}

type shard struct {
	mu   sync.Mutex // held during Add
	sink Sink
}

// shardPart emits the rows of some tasks, one after another.
type shardPart struct {
	set       *shardSet
	schema    *arrow.Schema
	index     int
	sink      Sink // of the current task, or nil
	reader    partition.Reader
	cutoff    *cutoff.Test     // of the top-k above, or nil
	sieve     *partition.Sieve // set if that top-k wants the largest counts
	sampled   bool             // only the sample of task has been grouped
	hadSample bool             // of some task
	task      int
	closed    bool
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
	set := &shardSet{Sharding: by, env: env, inputs: inputs, schema: inputs[0].Schema(), shards: make([]shard, n*each), users: n}
	for i := range set.shards {
		var err error
		set.shards[i].sink, err = by.New(emptyOp{inputs[0].Schema()})
		if err != nil {
			return nil, err
		}
	}
	_, grouped := set.shards[0].sink.(GroupSink)
	set.pushing.Store(!grouped)
	for i := range inputs {
		set.loaders = append(set.loaders, newShardLoader(set, i))
		set.kept = append(set.kept, set.loaders[i].kept)
	}
	set.hashed = grouped && hashing.TakesHashes(set.loaders[0].types)
	if set.hashed {
		set.keepHashes()
	}
	parts := make([]Operator, n)
	for i := range parts {
		parts[i] = &shardPart{set: set, schema: set.shards[0].sink.Schema(), index: i}
	}
	return parts, nil
}

func (p *shardPart) Schema() *arrow.Schema { return p.schema }

func (p *shardPart) Next(ctx context.Context) (*columnar.Batch, error) {
	if err := p.set.await(ctx); err != nil {
		return nil, err
	}
	for {
		if p.sink != nil {
			if b, err := p.sink.Next(ctx); b != nil || err != nil {
				return b, err
			}
		}
		if !p.sampled {
			p.task = int(p.set.taken.Add(1)) - 1
		}
		if p.task >= p.set.tasks {
			return nil, p.replaceSink(nil)
		}
		var err error
		if p.set.pushing.Load() {
			err = p.replaceSink(p.set.shards[p.task].take())
		} else {
			err = p.group(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
}

func (p *shardPart) replaceSink(next Sink) (err error) {
	if p.sink != nil {
		err = p.sink.Close()
	}
	p.sink = next
	if grouping, ok := next.(GroupSink); ok {
		grouping.TakeCutoff(p.cutoff)
	}
	return err
}

// group adds the stored rows of the part's task to its sink. A sieve needs a cutoff, so the part's first task
// takes two rounds.
func (p *shardPart) group(ctx context.Context) (err error) {
	if err := p.restartSink(); err != nil {
		return err
	}
	s := p.set
	add := func(b *columnar.Batch, hashes []uint32) error {
		if !s.hashed {
			hashes = nil
		}
		return p.sink.(GroupSink).AddHashed(ctx, b, hashes)
	}
	partitions := partition.Range{From: p.task * partition.Count / s.tasks, To: (p.task + 1) * partition.Count / s.tasks}
	if p.sieve == nil {
		err = p.reader.Each(ctx, s.kept, partitions, add)
	} else {
		err = p.sieve.Each(ctx, s.kept, partitions, p.nextRound(), add)
	}
	if err == nil && !p.sampled && int(s.read.Add(1)) == s.tasks {
		return s.freeRows()
	}
	return err
}

func (p *shardPart) nextRound() partition.Round {
	switch {
	case p.sampled:
		p.sampled = false
		return partition.Rest
	case p.sieve.Ready() || p.hadSample:
		return partition.All
	}
	p.sampled, p.hadSample = true, true
	return partition.Sample
}

// restartSink gives the part an empty GroupSink.
func (p *shardPart) restartSink() error {
	s := p.set
	if p.sink == nil {
		if err := p.replaceSink(s.shards[p.index].take()); err != nil {
			return err
		}
	}
	for !p.sink.(GroupSink).Restart() {
		next, err := s.New(emptyOp{s.schema})
		if err = cmp.Or(err, p.replaceSink(next)); err != nil {
			return err
		}
	}
	return nil
}

// TakeCutoff implements CutoffTaker.
func (p *shardPart) TakeCutoff(test *cutoff.Test) {
	s := p.set
	sink, grouped := s.shards[0].sink.(GroupSink)
	if !grouped {
		return
	}
	p.cutoff = test
	weights, counted := sink.CountsRows(test.First().Column)
	if !counted || !test.First().Descending {
		return
	}
	s.keepHashes()
	p.sieve = partition.NewSieve(test.Below(1, s.keyOf), weights, s.env.Budget)
}

// keyOf returns the input column that an output column repeats, or -1.
func (s *shardSet) keyOf(column int) int {
	if key := slices.Index(s.Outputs, column); key >= 0 {
		return s.Keys[key]
	}
	return -1
}

func (s *shardSet) keepHashes() {
	for _, kept := range s.kept {
		kept.KeepHashes()
	}
}

func (s *shardSet) freeRows() (err error) {
	for _, kept := range s.kept {
		err = cmp.Or(err, kept.Free())
	}
	return err
}

func (p *shardPart) Close() error {
	if p.closed {
		return nil
	}
	p.closed = true
	if p.sieve != nil {
		p.sieve.Close()
	}
	s, err := p.set, p.replaceSink(nil)
	s.mu.Lock()
	s.users--
	last := s.users == 0
	s.mu.Unlock()
	if !last {
		return err
	}
	err = cmp.Or(err, s.freeRows())
	for i := range s.shards {
		if sink := s.shards[i].take(); sink != nil {
			err = cmp.Or(err, sink.Close())
		}
	}
	return cmp.Or(err, CloseAll(s.inputs))
}

// PushFilter passes a filter on a key to the inputs. The parts share their inputs, so the
// first part does it for all.
func (p *shardPart) PushFilter(col int, f *DynamicFilter) bool {
	key := slices.Index(p.set.Outputs, col)
	if key >= 0 && p.index == 0 {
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
		s.err = LoadInTurn(ctx, s.env, s.load)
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

// load reads all inputs, and counts the tasks.
func (s *shardSet) load(ctx context.Context) error {
	const name = "dividing rows by key"
	if err := RunMetered(ctx, s.env, name, len(s.loaders), func(ctx context.Context, i int) error { return s.loaders[i].load(ctx) }); err != nil {
		return err
	}
	rows := 0
	for _, kept := range s.kept {
		rows += kept.Len()
	}
	if !s.pushing.Load() {
		// A power of two divides the partitions evenly. Even a few groups may be expensive, so every part gets a task.
		least := min(rows/threshold.BatchRows.Int(), len(s.shards))
		s.tasks = min(1<<bits.Len(uint(max(rows/threshold.PartitionTaskRows.Int()/2, least-1, 0))), partition.Count)
		if slices.ContainsFunc(s.kept, (*partition.Rows).Spilled) {
			s.tasks = partition.Count
		}
		return nil
	}
	s.tasks = len(s.shards)
	if rows > 0 { // An input has ended before the others began to push.
		return RunMetered(ctx, s.env, name, len(s.loaders), func(ctx context.Context, i int) error { return s.loaders[i].pushKept(ctx) })
	}
	return nil
}

// take returns the sink, which the caller must close, or nil if it was taken before.
func (s *shard) take() Sink {
	sink := s.sink
	s.sink = nil
	return sink
}

func (s *shard) add(ctx context.Context, b *columnar.Batch, hashes []uint32, wait bool) (added bool, err error) {
	if wait {
		s.mu.Lock()
	} else if !s.mu.TryLock() {
		return false, nil
	}
	defer s.mu.Unlock()
	if len(hashes) > 0 {
		return true, s.sink.(GroupSink).AddHashed(ctx, b, hashes)
	}
	return true, s.sink.Add(ctx, b)
}

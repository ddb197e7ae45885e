package sorting

import (
	"cmp"
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/planner"
)

// parallelSortOp emits buckets in key order, while other goroutines sort the next ones.
type parallelSortOp struct {
	set    *bucketSet
	merged operator.Operator // loads the keepers, and sorts the rows after an overflow
	loaded bool
	closed bool

	lanes   []*laneOp                // lane i has every len(lanes)-th bucket from i on
	running *operator.ParallelInputs // of the lanes; nil if there is only one
	begun   int                      // buckets
	current *laneOp
}

// NewParallelSort returns an operator that sorts the rows of all inputs together, on all cores. With one
// input the sort is stable. It spills sorted runs if env allows it.
func NewParallelSort(inputs []operator.Operator, keys []planner.SortKey, env *operator.Env) (operator.Operator, error) {
	set, inputs, err := newBucketSet(inputs, keys, 0, 1, env)
	if err != nil {
		return nil, err
	}
	if set != nil {
		env = operator.WithLoadSlots(env, nil) // the keepers share one load slot
	}
	sorts := make([]operator.Operator, len(inputs))
	for i, input := range inputs {
		sorts[i], err = NewSort(input, keys, env)
		if err != nil {
			return nil, err
		}
	}
	merged, err := NewMerge(sorts, keys, -1, env.Budget)
	if err != nil || set == nil {
		return merged, err
	}
	return &parallelSortOp{set: set, merged: merged}, nil
}

func (p *parallelSortOp) Schema() *arrow.Schema { return p.set.schema }

func (p *parallelSortOp) Close() error {
	if p.closed {
		return nil
	}
	p.closed = true
	err := cmp.Or(p.merged.Close(), p.closeLanes())
	p.set.leave()
	return err
}

func (p *parallelSortOp) closeLanes() (err error) {
	if p.running != nil {
		err = p.running.Close()
	} else if len(p.lanes) > 0 {
		err = p.lanes[0].Close()
	}
	p.running, p.lanes, p.current = nil, nil, nil
	return err
}

func (p *parallelSortOp) Next(ctx context.Context) (b *columnar.Batch, err error) {
	overflowed := &p.set.blockBuffering.overflowed
	if !p.loaded {
		p.loaded = true
		err = operator.LoadInTurn(ctx, p.set.env, func(ctx context.Context) (err error) {
			b, err = p.merged.Next(ctx)
			return err
		})
		if err != nil || overflowed.Load() {
			return b, err
		}
		if err := p.start(ctx); err != nil {
			return nil, err
		}
	}
	if overflowed.Load() {
		return p.merged.Next(ctx)
	}
	if p.current != nil {
		if b = p.current.following(); b != nil {
			return b, execerr.Canceled(ctx)
		}
		if p.running != nil {
			p.running.Release((p.begun - 1) % len(p.lanes))
		}
	}
	if p.begun == len(p.set.buckets) {
		return nil, p.closeLanes() // the consumer may need this memory to continue
	}
	lane := p.begun % len(p.lanes)
	p.current, p.begun = p.lanes[lane], p.begun+1
	if p.running == nil {
		return p.current.Next(ctx)
	}
	return p.running.Next(ctx, lane)
}

// start divides the rows. A lane waits while its bucket is emitted, so there is one more than there are cores.
func (p *parallelSortOp) start(ctx context.Context) error {
	if err := p.set.divide(ctx); err != nil {
		return err
	}
	n, ahead := min(1, len(p.set.buckets)), 1
	if cores := p.set.env.Parallelism; cores > 1 && len(p.set.buckets) > 1 {
		n, ahead = min(cores+1, len(p.set.buckets)), threshold.SortAheadBatches.Int()
	}
	lanes := make([]operator.Operator, n)
	for i := range lanes {
		reader, err := p.set.newReader()
		if err != nil {
			return err
		}
		p.lanes = append(p.lanes, &laneOp{schema: p.set.schema, reader: reader, next: i, stride: n, ahead: make([]columnar.Batch, ahead)})
		lanes[i] = p.lanes[i]
	}
	if n > 1 {
		p.running = operator.NewParallelInputs(lanes)
	}
	return nil
}

// laneOp sorts some of the buckets. Next returns the first batch of the next one. The consumer
// reads the others through following, while it holds that batch.
type laneOp struct {
	schema       *arrow.Schema
	reader       *bucketReader
	next, stride int
	ahead        []columnar.Batch // the first batches of the bucket
	ready, at    int              // of ahead: how many are filled, and how many emitted
	charged      int              // bytes, for ahead
}

func (l *laneOp) Schema() *arrow.Schema { return l.schema }

func (l *laneOp) Close() error {
	l.reader.close()
	return nil
}

func (l *laneOp) Next(ctx context.Context) (*columnar.Batch, error) {
	buckets := l.reader.set.buckets
	if l.next >= len(buckets) {
		return nil, l.Close()
	}
	if err := l.reader.load(ctx, buckets[l.next]); err != nil {
		return nil, err
	}
	l.next, l.ready, l.at = l.next+l.stride, 0, 0
	size := 0
	for ; l.ready < len(l.ahead) && l.reader.emit(&l.ahead[l.ready]); l.ready++ {
		size += vec.VariableBytes(&l.ahead[l.ready])
		for _, v := range l.ahead[l.ready].Cols {
			size += v.Len * columnar.Width(v.Type)
		}
	}
	mem.Charge(l.reader.acct, int64(size-l.charged))
	l.charged = max(l.charged, size)
	return l.following(), nil
}

// following returns the next batch of the bucket, or nil.
func (l *laneOp) following() *columnar.Batch {
	if l.at < l.ready {
		l.at++
		return &l.ahead[l.at-1]
	}
	if l.reader.emit(&l.ahead[0]) {
		return &l.ahead[0]
	}
	return nil
}

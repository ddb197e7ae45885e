package sorting

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/operator"
	"skein/planner"
)

// groupedOp is one part of a sort that need only make groups contiguous. Each part claims the next bucket when it needs
// rows.
type groupedOp struct {
	set     *bucketSet
	shards  operator.Operator // load the keepers, and sort the rows after an overflow
	taken   *atomic.Int32     // buckets, by all parts
	reader  *bucketReader
	divided bool
	closed  bool
	out     columnar.Batch
}

// NewGrouped returns n parts that share the rows of the inputs. Rows that agree in the first
// grouped keys follow each other in one part, sorted by the other keys. by.Keys are the columns of
// those first keys. The parts pass runtime filters on them to the inputs.
func NewGrouped(inputs []operator.Operator, n int, keys []planner.SortKey, by operator.Sharding, env *operator.Env) ([]operator.Operator, error) {
	set, inputs, err := newBucketSet(inputs, keys, len(by.Keys), n, env)
	if err != nil {
		return nil, err
	}
	by.Outputs = slices.Clone(by.Keys)
	by.New = func(in operator.Operator) (operator.Sink, error) {
		sorted, err := NewSort(in, keys, operator.WithLoadSlots(env, nil))
		if err != nil {
			return nil, err
		}
		return sorted.(operator.Sink), nil
	}
	parts, err := operator.NewShards(inputs, n, by, env)
	if err != nil || set == nil {
		return parts, err
	}
	taken := new(atomic.Int32)
	for i, shards := range parts {
		parts[i] = &groupedOp{set: set, shards: shards, taken: taken}
	}
	return parts, nil
}

func (g *groupedOp) Schema() *arrow.Schema { return g.set.schema }

func (g *groupedOp) PushFilter(col int, f *operator.DynamicFilter) bool {
	return g.shards.(operator.FilterPusher).PushFilter(col, f)
}

func (g *groupedOp) Close() error {
	if g.closed {
		return nil
	}
	g.closed = true
	err := g.shards.Close()
	g.reader.close()
	g.set.leave()
	return err
}

func (g *groupedOp) Next(ctx context.Context) (_ *columnar.Batch, err error) {
	if !g.divided {
		if b, err := g.shards.Next(ctx); err != nil || g.set.blockBuffering.overflowed.Load() {
			return b, err
		}
		if err := g.set.divide(ctx); err != nil {
			return nil, err
		}
		g.divided = true
	}
	for g.reader == nil || !g.reader.emit(&g.out) {
		i := int(g.taken.Add(1)) - 1
		if i >= len(g.set.buckets) {
			g.reader.close() // the consumer may need this memory to continue
			return nil, nil
		}
		if g.reader == nil {
			g.reader, err = g.set.newReader()
			if err != nil {
				return nil, err
			}
		}
		if err := g.reader.load(ctx, g.set.buckets[i]); err != nil {
			return nil, err
		}
	}
	return &g.out, execerr.Canceled(ctx)
}

package reuse

import (
	"context"
	"errors"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/querycache"
)

// queue is the nodes that some readers share.
type queue struct {
	mu    sync.Mutex
	nodes []*node
}

func (q *queue) add(nodes []*node) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.nodes = append(q.nodes, nodes...)
}

// take returns nil if there is no node.
func (q *queue) take() *node {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.nodes) == 0 {
		return nil
	}
	n := q.nodes[0]
	q.nodes = q.nodes[1:]
	return n
}

// reader returns the states of nodes: of roots to the query, or of children to their parent.
type reader struct {
	run   *Run
	nodes *queue
	tier  querycache.Tier
	// counts receives the segments of the nodes, if they are children.
	counts *counts

	batches []*columnar.Batch // what is left of the current node
	stream  operator.Operator // replaces batches for a root that bypasses the cache
}

func (r *reader) Schema() *arrow.Schema { return r.run.schema }

func (r *reader) Close() error {
	stream := r.stream
	r.stream, r.batches = nil, nil
	if stream == nil {
		return nil
	}
	return stream.Close()
}

func (r *reader) Next(ctx context.Context) (*columnar.Batch, error) {
	for len(r.batches) == 0 {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		if r.stream != nil {
			if b, err := r.stream.Next(ctx); b != nil || err != nil {
				return b, err
			}
			if err := r.Close(); err != nil {
				return nil, err
			}
		}
		n := r.nodes.take()
		if n == nil {
			return nil, nil
		}
		if err := r.begin(ctx, n); err != nil {
			return nil, err
		}
	}
	b := r.batches[0]
	r.batches = r.batches[1:]
	return view(b), nil
}

func (r *reader) begin(ctx context.Context, n *node) error {
	if r.tier == querycache.Read {
		return r.beginRoot(ctx, n)
	}
	states, err := r.run.states(ctx, n, r.tier, r.counts)
	if err == nil {
		r.batches = states.Batches
	}
	return err
}

// beginRoot reads the rows of a root whose states prove too large to hold. None of them has been returned by then.
// It does the same after an error that may come from a group which a runtime filter drops, as a fresh run would.
func (r *reader) beginRoot(ctx context.Context, n *node) (err error) {
	filters := r.run.pushedFilters()
	if !n.streamed {
		var counted counts
		states, err := r.run.states(ctx, n, r.tier, &counted)
		if err == nil {
			r.batches = states.Batches
			r.run.record(n, states, &counted)
			return nil
		}
		switch {
		case errors.Is(err, errTooManyGroups) || mem.IsOutOfMemory(err):
		case len(filters) > 0 && ctx.Err() == nil:
			n.piece.giveUp()
		default:
			return err
		}
	}
	r.stream, err = r.run.aggregate(n)
	if err != nil {
		return err
	}
	for _, pushed := range filters {
		r.stream = operator.PushFilter(r.stream, pushed.column, pushed.filter)
	}
	return nil
}

// view returns a batch that shares only the values of a cached one.
func view(b *columnar.Batch) *columnar.Batch {
	out, vectors := &columnar.Batch{Len: b.Len, Cols: make([]*columnar.Vector, len(b.Cols))}, make([]columnar.Vector, len(b.Cols))
	for i, v := range b.Cols {
		vectors[i] = *v
		out.Cols[i] = &vectors[i]
	}
	return out
}

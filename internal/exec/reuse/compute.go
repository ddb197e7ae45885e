package reuse

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/agg"
	"skein/internal/exec/operator"
	"skein/internal/exec/querycache"
)

// One entry may take at most 1/entryShare of the cache, and the roots of one scan 1/scanShare.
const entryShare, scanShare = 8, 2

// errTooManyGroups ends the computation of states that are not worth their memory. It never leaves this package.
var errTooManyGroups = errors.New("too many groups for the query cache")

// counts has the segments below a root whose states were found, and those that were computed.
type counts struct{ reused, stored atomic.Int64 }

// totals sums the roots of a run.
type totals struct{ states, bytes atomic.Int64 }

// states returns the states of a node from the cache, and computes them if they are missing.
func (r *Run) states(ctx context.Context, n *node, tier querycache.Tier, counted *counts) (*querycache.States, error) {
	computed := false
	states, err := r.cache.Get(ctx, n.key, tier, func() (states *querycache.States, err error) {
		computed = true
		switch {
		case !n.piece.sighting.Wanted():
			return nil, errTooManyGroups
		case n.children != nil:
			return r.merge(ctx, n, counted)
		}
		err = r.leaves.Do(ctx, func(ctx context.Context) error {
			states, err = r.computeLeaf(ctx, n)
			return err
		})
		counted.stored.Add(1)
		return states, err
	})
	if !computed {
		counted.reused.Add(int64(len(n.segments)))
	}
	return states, err
}

// record counts a root. It gives up on a piece whose states cost too much to keep or to merge.
func (r *Run) record(root *node, states *querycache.States, counted *counts) {
	if !root.piece.isMargin { // Its segments count with the other piece.
		reused, stored := int(counted.reused.Load()), int(counted.stored.Load())
		r.cache.Count(reused, stored)
		r.Scan.Count(reused, stored)
	}
	tooLarge := r.totals.bytes.Add(states.Bytes) > r.cache.Size()/scanShare
	tooMany := int(r.totals.states.Add(int64(states.Rows)))*threshold.ScannedPerReusedState.Int() > r.rows
	if tooLarge || tooMany {
		root.piece.giveUp()
	}
}

// aggregate returns a copy of the pipeline over the rows of a node.
func (r *Run) aggregate(n *node) (operator.Operator, error) {
	scan, err := r.Scan.Open(n.segments, n.piece.narrowing.Condition)
	if err != nil {
		return nil, err
	}
	rows, err := r.Copy(scan, n.piece.narrowing)
	if err != nil {
		return nil, err
	}
	partial, err := agg.NewPartial(rows, r.Aggregate, r.Env.Budget)
	if err != nil {
		return nil, errors.Join(err, rows.Close())
	}
	return partial, nil
}

func (r *Run) computeLeaf(ctx context.Context, n *node) (*querycache.States, error) {
	partial, err := r.aggregate(n)
	if err != nil {
		return nil, err
	}
	agg.KeepGroups(partial)
	return r.collect(ctx, n, partial, threshold.ReusedSegmentGroups.Int())
}

// merge combines the states of a node's children, which it reads in parallel.
func (r *Run) merge(ctx context.Context, n *node, counted *counts) (*querycache.States, error) {
	r.prefetch(n.children)
	children := &queue{nodes: slices.Clip(n.children)}
	readers := make([]operator.Operator, min(r.parts, len(n.children)))
	for i := range readers {
		readers[i] = &reader{run: r, nodes: children, tier: querycache.Merged, counts: counted}
	}
	merged, err := agg.NewIntermediate(operator.MeteredUnion(r.Env.Profile, readers), r.Aggregate, r.Env.Budget)
	if err != nil {
		return nil, err
	}
	return r.collect(ctx, n, merged, math.MaxInt)
}

// prefetch announces the missing leaves among some nodes. Each has a scan of its own, which cannot read ahead.
func (r *Run) prefetch(nodes []*node) {
	var missing []Segment
	for _, n := range nodes {
		if n.children == nil && !r.cache.Has(n.key) {
			missing = append(missing, n.segments...)
		}
	}
	r.Scan.Prefetch(missing)
}

// collect copies the output of an aggregate, and closes it.
func (r *Run) collect(ctx context.Context, n *node, aggregate operator.Operator, mostRows int) (_ *querycache.States, err error) {
	account := r.Env.Budget.Account("query cache")
	defer func() {
		account.Close()
		if closeErr := aggregate.Close(); err == nil {
			err = closeErr
		}
	}()
	states := new(querycache.States)
	for {
		b, err := aggregate.Next(ctx)
		if b == nil || err != nil {
			return states, err
		}
		copied, bytes, err := detach(b)
		if err != nil {
			return nil, err
		}
		states.Batches, states.Rows, states.Bytes = append(states.Batches, copied), states.Rows+copied.Len, states.Bytes+bytes
		if states.Rows > mostRows || states.Bytes > r.cache.Size()/entryShare {
			n.piece.giveUp()
			return nil, errTooManyGroups
		}
		if err := account.Reserve(bytes); err != nil {
			return nil, err
		}
	}
}

// detach returns a copy of a batch that keeps no other memory alive, and its size.
func detach(b *columnar.Batch) (_ *columnar.Batch, bytes int64, err error) {
	copied := b.Clone()
	for i, v := range copied.Cols {
		copied.Cols[i], err = v.Flatten()
		if err != nil {
			return nil, 0, err
		}
		bytes += operator.HeldBytes(copied.Cols[i])
	}
	return copied, bytes, nil
}

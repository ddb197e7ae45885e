// Package sequence allocates the values of sequences from the meta group in batches, and records them for currval.
package sequence

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/metastore/sequences"
	"skein/sqlstate"
)

// Allocator serves the statements of one gateway. It is safe for concurrent use.
type Allocator struct {
	cluster  *cluster.Client
	sessions *sessionctx.Manager
	compiler *compiler.Compiler

	mu     sync.Mutex
	caches map[catalog.SequenceID]*cache // of sequences with a CACHE above 1
}

// cache holds values that statements share.
type cache struct {
	turn    chan struct{} // a mutex that can be cancelled; guards the fields below
	version uint64        // of the sequence
	values  metastore.ValueRange
}

// New returns an Allocator.
func New(client *cluster.Client, sessions *sessionctx.Manager, names *compiler.Compiler) *Allocator {
	return &Allocator{cluster: client, sessions: sessions, compiler: names, caches: map[catalog.SequenceID]*cache{}}
}

// draw fills values from a range. When the range is empty, it allocates the values
// that are missing, and no fewer than least. It returns how many it has filled, also with an error.
func (a *Allocator) draw(ctx context.Context, id catalog.SequenceID, from *metastore.ValueRange, least int64, values []int64) (filled int, _ error) {
	for i := range values {
		if from.Count == 0 {
			more, err := a.allocate(ctx, id, max(least, int64(len(values)-i)))
			if err != nil { // The range stays as it is, because takeBack may refill it.
				return i, err
			}
			*from = more
		}
		values[i] = from.First
		from.First, from.Count = from.First+from.Increment, from.Count-1
	}
	return len(values), nil
}

func (a *Allocator) allocate(ctx context.Context, id catalog.SequenceID, count int64) (metastore.ValueRange, error) {
	var reply metastore.TableReply
	err := retry.Usual.Do(ctx, a.cluster.Backoff, func(retry.Attempt) (bool, error) {
		err := a.cluster.Meta(ctx, metastore.AllocateValues{ID: id, Count: count}, &reply)
		return retry.IsTransient(err), err
	})
	if err != nil {
		return metastore.ValueRange{}, err
	}
	return *reply.Values, nil
}

// drawOwn fills values from a position that is private to a transaction.
func drawOwn(own *sequences.Position, values []int64) (filled int, err error) {
	err = own.Update(func(q *metastore.SequenceState) *sqlstate.Error {
		for filled < len(values) {
			run, err := sequences.Allocate(q, int64(len(values)-filled))
			if err != nil {
				return err
			}
			for i := range run.Count {
				values[filled] = run.First + i*run.Increment
				filled++
			}
		}
		return nil
	})
	return filled, err
}

// drawCached fills values from the gateway's cache of a sequence.
func (a *Allocator) drawCached(ctx context.Context, q *catalog.Sequence, least int64, values []int64) (filled int, _ error) {
	a.mu.Lock()
	c := a.caches[q.ID]
	if c == nil {
		maps.DeleteFunc(a.caches, func(id catalog.SequenceID, _ *cache) bool { return a.find(id) == nil })
		c = &cache{turn: make(chan struct{}, 1)}
		a.caches[q.ID] = c
	}
	a.mu.Unlock()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	if c.version < q.Version {
		c.version, c.values = q.Version, metastore.ValueRange{}
	}
	return a.draw(ctx, q.ID, &c.values, max(least, q.Cache), values)
}

// find returns a sequence of the current metadata, or nil.
func (a *Allocator) find(id catalog.SequenceID) *catalog.Sequence {
	if q := stateIn(a.cluster.Current().Meta, id); q != nil {
		return &q.Sequence
	}
	return nil
}

// stateIn returns a sequence of a snapshot, or nil.
func stateIn(meta *metastore.MetaSnapshot, id catalog.SequenceID) *metastore.SequenceState {
	all := meta.Sequences
	at, ok := slices.BinarySearchFunc(all, id, func(q *metastore.SequenceState, id catalog.SequenceID) int { return cmp.Compare(q.ID, id) })
	if !ok {
		return nil
	}
	return all[at]
}

func (a *Allocator) set(ctx context.Context, id catalog.SequenceID, value int64, called bool) error {
	return a.cluster.Apply(ctx, metastore.SetSequence{ID: id, Last: value, Called: called})
}

// Skip advances a sequence so that its next value lies beyond a given value. tx may be nil.
func (a *Allocator) Skip(ctx context.Context, tx *txn.Transaction, id catalog.SequenceID, value int64) error {
	preview, _ := tx.Preview()
	if own := preview.Position(id); own != nil {
		return own.Update(func(q *metastore.SequenceState) *sqlstate.Error {
			sequences.Skip(q, value)
			return nil
		})
	}
	return a.cluster.Apply(ctx, metastore.SetSequence{ID: id, Last: value, Called: true, OnlyAhead: true})
}

// RestartOwned restarts the sequences that the columns of a table own.
func (a *Allocator) RestartOwned(ctx context.Context, t *catalog.Table) error {
	snap, err := a.cluster.Fresh(ctx)
	if err != nil {
		return err
	}
	if now, ok := snap.Latest(t); ok {
		t = now
	}
	for _, q := range metastore.SequencesOwnedBy(snap.Meta, t.ID) {
		if err == nil {
			err = a.set(ctx, q.ID, q.Start, false)
		}
	}
	return err
}

package sorting

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/merge"
	"skein/planner"
	"skein/sqlstate"
)

// Cursor is the consuming end of an exchange whose producer sends sorted rows in pages.
type Cursor interface {
	operator.Operator
	// Unseen returns the bound that came with the latest batch. If it is nil, more rows or the end follow without a
	// request. Otherwise the producer awaits a refill, and no unsent row sorts before the bound.
	Unseen() ([]byte, error)
	// Refill asks a waiting producer for up to rows more rows.
	Refill(ctx context.Context, rows int) error
}

// RefillError reports a producer that violated the top-k protocol.
type RefillError struct {
	Input  int // its place among the inputs of the top-k
	Reason string
}

// Error says which producer did what.
func (e *RefillError) Error() string {
	return fmt.Sprintf("top-k: input %d %s", e.Input, e.Reason)
}

// Unwrap makes it an internal error to users.
func (e *RefillError) Unwrap() error {
	return sqlstate.New(sqlstate.InternalError, "%s", e.Error())
}

// refillOp is the coordinator's half of a distributed top-k. It stores the pages that
// its inputs send and runs merge.ExactTopK over references to the stored rows. The
// result and the refills depend only on the rows, not on timing.
//
// A reference of 0 or more is a row of the store. The reference ^i is the bound of input i.
type refillOp struct {
	lanes   []*refillLane
	schema  *arrow.Schema
	k       int
	first   int
	coder   *KeyEncoder
	acct    *mem.Account
	store   *rowstore.Store // candidates, in order of arrival
	keys    Keys            // of the candidates
	ranked  []int32         // the best k candidates, best first
	charged int64           // bytes of acct that cover references
	done    bool
	at      int // of ranked: rows that were put out
	closed  bool
	out     columnar.Batch
}

// refillLane is one input.
type refillLane struct {
	part   operator.Operator
	source operator.Operator // part without its meter
	rows   int               // received
	asked  int               // rows requested for the page in flight
	bound  []byte            // of the last page; nil at the end
}

// NewRefill returns the coordinator's operator of a distributed top-k. It reads rows
// from parts. sources are the same inputs without profiling wrappers; those that are
// Cursors can be refilled.
func NewRefill(parts, sources []operator.Operator, keys []planner.SortKey, op *planner.TopK, env *operator.Env) (operator.Operator, error) {
	schema := parts[0].Schema()
	coder, err := NewKeyEncoder(schema, keys)
	if err != nil {
		return nil, err
	}
	if op.K > math.MaxInt32 || op.First > op.K {
		return nil, execerr.Malformed("a top-k of %d rows, %d at first, cannot be refilled", op.K, op.First)
	}
	r := &refillOp{schema: schema, k: int(op.K), first: int(op.First), coder: coder, acct: operator.OverflowAccount(env, "top-k")}
	for i := range parts {
		r.lanes = append(r.lanes, &refillLane{part: parts[i], source: sources[i], asked: r.first})
	}
	r.store, err = rowstore.New(schema, r.acct)
	if err != nil {
		return nil, err
	}
	r.out.Cols = vec.ForSchema(schema)
	return r, nil
}

func (r *refillOp) Schema() *arrow.Schema { return r.schema }

func (r *refillOp) Close() error {
	if r.closed {
		return nil
	}
	r.closed = true
	err := r.closeLanes()
	r.store, r.keys = nil, Keys{}
	r.acct.Close()
	return err
}

func (r *refillOp) closeLanes() error {
	parts := make([]operator.Operator, len(r.lanes))
	for i, l := range r.lanes {
		parts[i] = l.part
	}
	r.lanes = nil
	return operator.CloseAll(parts)
}

func (r *refillOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if !r.done {
		if err := r.fetchTopK(ctx); err != nil {
			return nil, err
		}
		r.done = true
	}
	if r.at >= len(r.ranked) {
		return nil, nil
	}
	n := len(rowstore.BatchRows(r.store.Cols, r.ranked[r.at:]))
	r.store.Gather(r.ranked[r.at:r.at+n], r.out.Cols)
	r.out.Len = n
	r.at += n
	return &r.out, nil
}

// fetchTopK receives rows until the first k are certain, and then closes the producers.
func (r *refillOp) fetchTopK(ctx context.Context) error {
	defer func() { r.acct.Release(r.charged - refBytes*int64(len(r.ranked))) }()
	first := make([]merge.Page[int32], len(r.lanes))
	var err error
	for i := range first { // all producers are running; their pages are read in turn
		first[i], err = r.page(ctx, i)
		if err != nil {
			return err
		}
	}
	r.ranked, err = merge.ExactTopK(first, r.k, r.compare, func(refills []merge.Refill) ([]merge.Page[int32], error) {
		return r.fetch(ctx, refills)
	})
	if err != nil {
		return err
	}
	return r.closeLanes()
}

// fetch requests the next pages concurrently and reads them. A request at most doubles
// the rows that an input has sent.
func (r *refillOp) fetch(ctx context.Context, refills []merge.Refill) ([]merge.Page[int32], error) {
	if err := execerr.Canceled(ctx); err != nil {
		return nil, err
	}
	group, groupCtx := errgroup.WithContext(ctx)
	for _, refill := range refills {
		l := r.lanes[refill.Shard]
		l.asked = min(refill.Limit, max(r.first, l.rows))
		cursor := l.source.(Cursor) // only a Cursor has a bound
		group.Go(func() error { return cursor.Refill(groupCtx, l.asked) })
	}
	if err := group.Wait(); err != nil {
		return nil, fmt.Errorf("refilling a top-k: %w", err)
	}
	pages := make([]merge.Page[int32], len(refills))
	for i, refill := range refills {
		var err error
		pages[i], err = r.page(ctx, refill.Shard)
		if err != nil {
			return nil, err
		}
	}
	return pages, nil
}

// refBytes is the size of a reference. A row has at most refCopies of them at a time:
// in its page, and among the winners of two rounds.
const (
	refBytes  = 4
	refCopies = 3
)

// page stores the next page of input i and returns its references.
func (r *refillOp) page(ctx context.Context, i int) (page merge.Page[int32], err error) {
	from := r.store.Len()
	if err := r.receive(ctx, i); err != nil {
		return page, err
	}
	n := r.store.Len() - from
	// References cannot spill. The planner's limit on k bounds their size.
	size := int64(n) * refBytes * refCopies
	mem.Charge(r.acct, size)
	r.charged += size
	page.Rows = vec.AppendRange(make([]int32, 0, n), from, r.store.Len())
	if r.lanes[i].bound != nil {
		page.Bound = new(^int32(i))
	}
	return page, nil
}

// compare orders references by sort key, then by arrival. A bound ranks after the
// stored rows with the same key, because the rows behind it would arrive later.
func (r *refillOp) compare(a, b int32) int {
	if c := bytes.Compare(r.key(a), r.key(b)); c != 0 {
		return c
	}
	return cmp.Compare(uint32(a), uint32(b))
}

// key returns the sort key of a reference.
func (r *refillOp) key(ref int32) []byte {
	if ref < 0 {
		return r.lanes[^ref].bound
	}
	return r.keys.Key(int(ref))
}

// receive reads one page of an input.
func (r *refillOp) receive(ctx context.Context, i int) error {
	l := r.lanes[i]
	before := l.bound
	l.bound = nil
	got := 0
	for {
		b, err := l.part.Next(ctx)
		if err != nil {
			return err
		}
		if b == nil {
			return nil
		}
		from := len(r.keys.ends)
		if err := r.coder.Encode(&r.keys, b.Cols, b.Sel, b.Len, r.acct); err != nil {
			return err
		}
		if err := r.store.Append(b.Cols, b.Sel, b.Rows()); err != nil {
			return err
		}
		got += b.Rows()
		l.rows += b.Rows()
		switch {
		case got > l.asked:
			return &RefillError{i, fmt.Sprintf("sent %d rows when asked for %d", got, l.asked)}
		case b.Rows() > 0 && bytes.Compare(r.keys.Key(from), before) < 0:
			return &RefillError{i, "sent a row below its bound"}
		}
		cursor, ok := l.source.(Cursor)
		if !ok {
			continue
		}
		l.bound, err = cursor.Unseen()
		if err != nil {
			return err
		}
		if l.bound == nil {
			continue
		}
		if got == 0 {
			return &RefillError{i, "made no progress"}
		}
		if bytes.Compare(l.bound, before) < 0 {
			return &RefillError{i, "lowered its bound"}
		}
		return nil
	}
}

package sweep

import (
	"context"
	"log/slog"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/internal/metastore/sweepstate"
	"skein/internal/proto/consistency"
)

// Bucket is the part of coldstore.Bucket that the sweep uses. A request that fails may have taken effect.
type Bucket interface {
	Walk(ctx context.Context, prefix string, visit func(name string, size int64) error) error
	Read(ctx context.Context, name string) ([]byte, error)
	Write(ctx context.Context, name string, data []byte) error
	Remove(ctx context.Context, name string) error
}

// Meta is the meta group. Each result includes all that was committed before the call.
type Meta interface {
	State(context.Context) (sweepstate.State, error)
	Update(context.Context, sweepstate.Update) (sweepstate.State, error)
	Layout(context.Context) (Layout, error)
}

// Layout says where the tablets are.
type Layout struct {
	Workers []catalog.NodeID // all that are not removed
	// Tablets has the workers of every tablet that may run, also those of jobs and of dropped tables.
	Tablets map[catalog.TabletID][]catalog.NodeID
	// NextTablet is above the ids of the tablets that have existed. It was read before Tablets.
	NextTablet catalog.TabletID
}

// Workers reaches the workers.
type Workers interface {
	// Send runs consistency.ListObjects or consistency.VerifyObject.
	Send(ctx context.Context, to catalog.NodeID, request consistency.Request) (consistency.Reply, error)
}

// Sweeper runs the protocol on one worker. It is safe for concurrent use.
type Sweeper struct {
	Cluster string // its id
	Bucket  Bucket
	Meta    Meta
	Workers Workers
	Log     *slog.Logger
	// Token returns a random string of letters, digits and hyphens.
	Token func() string
	// Parallel bounds the requests in flight. With 1, the caller's goroutine makes them all.
	Parallel int
	// Deleted counts the objects of cold rows that were deleted.
	Deleted *atomic.Uint64
}

// each calls f for the numbers below n, until a call fails.
func (s *Sweeper) each(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	if s.Parallel <= 1 {
		for i := range n {
			if err := f(ctx, i); err != nil {
				return err
			}
		}
		return context.Cause(ctx)
	}
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(s.Parallel)
	for i := 0; i < n && running.Err() == nil; i++ {
		group.Go(func() error { return f(running, i) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

package coordinator

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/flightproto"
	"skein/planner"
)

// sameTypes reports whether columns have the same types as those of the client's
// schema.
func sameTypes(columns, public *arrow.Schema) bool {
	if columns.NumFields() != public.NumFields() {
		return false
	}
	for i := range columns.NumFields() {
		if !arrow.TypeEqual(columns.Field(i).Type, public.Field(i).Type) {
			return false
		}
	}
	return true
}

// passOn runs a root fragment that only gathers. Workers are read at the same time;
// emit is called by one goroutine at a time.
func (r *run) passOn(ctx context.Context, emit func(*flightproto.Message) error) error {
	list := gathering(r.plan)
	if len(list) == 1 {
		return r.passOnOne(ctx, list[0].(*planner.ExchangeSource), nil, emit)
	}
	group, ctx := errgroup.WithContext(ctx)
	var turn sync.Mutex
	line := newStartingLine(len(list), r.owner.cfg.FirstRowsWait)
	defer line.timer.Stop()
	for _, op := range list {
		source := op.(*planner.ExchangeSource)
		group.Go(func() error {
			return r.passOnOne(ctx, source, line, func(m *flightproto.Message) error {
				turn.Lock()
				defer turn.Unlock()
				return emit(m)
			})
		})
	}
	return group.Wait()
}

// defaultStartTimeout is for how long the first rows wait for other producers.
const defaultStartTimeout = 250 * time.Millisecond

// startingLine holds the first rows back until all producers have begun, or for some
// time. A tablet that turns out to be split, or a worker that is gone, is
// mostly noticed by then, and the query can run again: no row is with the client.
type startingLine struct {
	missing atomic.Int32
	opening sync.Once
	open    chan struct{}
	timer   *time.Timer
}

func newStartingLine(producers int, timeout time.Duration) *startingLine {
	l := &startingLine{open: make(chan struct{})}
	l.missing.Store(int32(producers))
	l.timer = time.AfterFunc(timeout, l.start)
	return l
}

func (l *startingLine) start() { l.opening.Do(func() { close(l.open) }) }

// await notes that a producer has begun and waits until its rows may pass. There
// is nothing to wait for at a nil line.
func (l *startingLine) await(ctx context.Context) error {
	if l == nil {
		return nil
	}
	if l.missing.Add(-1) == 0 {
		l.start()
	}
	select {
	case <-l.open:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// messages are the encoded batches of an exchange.
type messages interface {
	Next() (*flightproto.Message, error) // nil at the end
	Clock() uint64                       // of the worker, at the end
	Close()
}

// open pulls what a producer sends.
func (r *run) open(ctx context.Context, conn *flightproto.Conn, from *producer) (messages, error) {
	schema := r.streams[from.exchange.ID]
	if r.brief && from.ticket.GetStart() != nil {
		return conn.Pull(ctx, from.ticket, schema)
	}
	return conn.Forward(ctx, from.ticket, schema)
}

func (r *run) passOnOne(ctx context.Context, source *planner.ExchangeSource, line *startingLine, emit func(*flightproto.Message) error) error {
	from := r.producer(r.plan.Exchanges[source.Exchange])
	from.divisible = true
	for {
		began, err := r.passOnFrom(ctx, from, line, emit)
		switch {
		case err == nil && len(from.rest) > 0:
			line, err = nil, r.proceed(ctx, from)
		case err == nil || began:
			return err
		default:
			err = r.again(ctx, from, err)
		}
		if err != nil {
			return err
		}
	}
}

// passOnFrom passes on what a producer sends and reports whether that was
// anything, if only the end.
func (r *run) passOnFrom(ctx context.Context, from *producer, line *startingLine, emit func(*flightproto.Message) error) (began bool, err error) {
	conn, err := r.cluster.Workers().Conn(from.addr)
	if err != nil {
		return false, err
	}
	stream, err := r.open(ctx, conn, from)
	if err != nil {
		return false, r.unpulled(from, err)
	}
	defer stream.Close()
	for {
		m, err := stream.Next()
		if err != nil {
			r.lost(from.addr, err)
			return began, err
		}
		if !began {
			began = true
			if err := line.await(ctx); err != nil {
				if m != nil {
					m.Release()
				}
				return true, err
			}
		}
		if m == nil {
			r.ended(from.addr, stream.Clock())
			return true, nil
		}
		if err := emit(m); err != nil {
			return true, err
		}
	}
}

package coordinator

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/planner"
)

// sameTypes reports whether columns have the same types as those of the client's schema.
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

// forward runs a root fragment that only gathers. It reads the workers concurrently, and serializes the calls of emit.
func (r *run) forward(ctx context.Context, emit func(*flightproto.Message) error) error {
	list := gathering(r.plan)
	if len(list) == 1 || r.allArrived() {
		for _, op := range list {
			if err := r.forwardExchange(ctx, op.(*planner.ExchangeSource), nil, emit); err != nil {
				return err
			}
		}
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	if r.pulls != nil {
		defer context.AfterFunc(ctx, r.cancelPulls)()
	}
	var turn sync.Mutex
	barrier := newStartBarrier(len(list), r.owner.cfg.FirstRowsWait)
	defer barrier.timer.Stop()
	for _, op := range list {
		source := op.(*planner.ExchangeSource)
		group.Go(func() error {
			return r.forwardExchange(ctx, source, barrier, func(m *flightproto.Message) error {
				turn.Lock()
				defer turn.Unlock()
				return emit(m)
			})
		})
	}
	return group.Wait()
}

// defaultFirstRowsWait is the default of Config.FirstRowsWait.
const defaultFirstRowsWait = 250 * time.Millisecond

// startBarrier delays the first rows until all producers have begun, or until a timeout. A split tablet or a failed
// worker is usually detected by then, and the query can still be retried, because the client has no rows yet.
type startBarrier struct {
	missing atomic.Int32
	opening sync.Once
	open    chan struct{}
	timer   *time.Timer
}

func newStartBarrier(producers int, timeout time.Duration) *startBarrier {
	l := &startBarrier{open: make(chan struct{})}
	l.missing.Store(int32(producers))
	l.timer = time.AfterFunc(timeout, l.start)
	return l
}

func (l *startBarrier) start() { l.opening.Do(func() { close(l.open) }) }

// await records that a producer has begun, and waits until the barrier opens. A nil barrier is always open.
func (l *startBarrier) await(ctx context.Context) error {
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
	Usage() *pb.Usage                    // likewise
	Close()
}

// open opens the stream of a producer.
func (r *run) open(ctx context.Context, conn *flightproto.Conn, from *producer) (messages, error) {
	if r.pulls != nil {
		return r.pulls[r.soleIndex(from.exchange)], nil
	}
	schema := r.streams[from.exchange.ID]
	if r.brief && from.ticket.GetStart() != nil {
		return conn.Pull(ctx, from.ticket, schema)
	}
	return conn.Forward(ctx, from.ticket, schema)
}

func (r *run) forwardExchange(ctx context.Context, source *planner.ExchangeSource, barrier *startBarrier, emit func(*flightproto.Message) error) error {
	from := r.producer(r.plan.Exchanges[source.Exchange])
	from.divisible = true
	for {
		began, err := r.forwardStream(ctx, from, barrier, emit)
		switch {
		case err == nil && len(from.rest) > 0:
			barrier, err = nil, r.startRemainder(ctx, from)
		case err == nil || began:
			return err
		default:
			err = r.restartProducer(ctx, from, err)
		}
		if err != nil {
			return err
		}
	}
}

// forwardStream forwards the messages of a producer. It reports whether a message or the end of the stream arrived.
func (r *run) forwardStream(ctx context.Context, from *producer, barrier *startBarrier, emit func(*flightproto.Message) error) (began bool, err error) {
	conn, err := r.cluster.Workers().Conn(from.addr)
	if err != nil {
		return false, err
	}
	stream, err := r.open(ctx, conn, from)
	if err != nil {
		return false, r.pullFailed(from, err)
	}
	defer stream.Close()
	for {
		m, err := stream.Next()
		if err != nil {
			r.reportError(from.addr, err)
			return began, err
		}
		if !began {
			began = true
			if err := barrier.await(ctx); err != nil {
				if m != nil {
					m.Release()
				}
				return true, err
			}
		}
		if m == nil {
			r.answered(from.addr, stream.Clock())
			r.noteUsage(from.addr, from.ticket.GetQueryId(), stream.Usage())
			return true, nil
		}
		r.usage.meter.Tick()
		err = emit(m)
		r.usage.meter.Tick()
		if err != nil {
			return true, err
		}
	}
}

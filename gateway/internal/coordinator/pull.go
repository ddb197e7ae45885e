package coordinator

import (
	"context"
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/planner"
)

// ticket returns the ticket that pulls an exchange.
func (r *run) ticket(x *planner.Exchange) *pb.Ticket {
	t := &pb.Ticket{
		QueryId: r.id, Fragment: uint32(x.Producer), Exchange: uint32(x.ID),
		MetadataVersion:  r.plan.MetadataVersion,
		TabletGeneration: r.snap.Generation(r.plan.Fragments[x.Producer].Assignment.Tablet),
	}
	if r.inline != nil {
		t.Start = r.inline[r.soleIndex(x)]
	} else {
		t.Authorization = r.authorization
	}
	return t
}

// answered notes that a worker has run a ticket. clock may be 0.
func (r *run) answered(addr string, clock uint64) {
	if s := r.placed.starts[addr]; r.inline != nil {
		s.cached.Store(s.program != nil)
	}
	r.cluster.Clock.Observe(clock)
}

// OpenExchange pulls an exchange from the worker that produces it. If the producer is another coordinator fragment,
// OpenExchange builds it locally.
func (r *run) OpenExchange(ctx context.Context, source *planner.ExchangeSource) (exec.Operator, error) {
	x := r.plan.Exchanges[source.Exchange]
	addr := r.placed.address[x.Producer]
	if addr == "" && x.Kind == planner.SharedExchange {
		return r.shared(ctx, x)
	}
	if addr == "" {
		return r.build(ctx, r.plan.Fragments[x.Producer])
	}
	if r.pulls != nil {
		pull := r.pulls[r.soleIndex(x)]
		return pulledRows{pull.Rows(), pull, r, addr}, nil
	}
	w := &watchedStream{run: r, from: r.producer(x), schema: source.Schema, life: ctx}
	if err := w.pull(ctx); err != nil {
		return nil, err
	}
	if x.AwaitsKeys {
		return &keyedStream{watchedStream: w}, nil
	}
	return w, nil
}

// joinKeyWait bounds sending the join keys to a producer.
const joinKeyWait = 5 * time.Second

// keyedStream is a watchedStream whose producer waits for the keys of a join.
type keyedStream struct {
	*watchedStream
	announced bool
}

// Close sends an empty set of keys if none were sent, so that the producer stops waiting.
func (k *keyedStream) Close() error {
	if !k.announced && k.life.Err() == nil {
		k.Announce(k.life, exec.NoKeys(k.schema))
	}
	return k.watchedStream.Close()
}

// Announce implements exec.KeyAwaiter.
func (k *keyedStream) Announce(ctx context.Context, keys []exec.KeySet) {
	k.announced = true
	if err := k.TellKeysWithin(ctx, keys, joinKeyWait); err != nil {
		k.run.owner.log.Debug("announcing the join keys failed", "query_id", k.run.id, "exchange", k.from.exchange.ID, "err", err)
	}
}

// watchedStream is the stream of an exchange. It reports a failure to the list of workers, and observes the worker's
// clock at the end. If the stream fails before its first batch, the producer is restarted.
type watchedStream struct {
	*flightproto.Stream
	run     *run
	from    *producer
	schema  *arrow.Schema
	life    context.Context // of the stream
	began   bool            // a batch or the end has arrived
	drained bool            // the end has arrived
}

// pull opens the stream of the producer, and restarts the producer if that fails.
func (w *watchedStream) pull(ctx context.Context) error {
	for {
		err := w.open()
		if err == nil {
			return nil
		}
		if err = w.run.restartProducer(ctx, w.from, err); err != nil {
			return err
		}
	}
}

func (w *watchedStream) open() error {
	conn, err := w.run.cluster.Workers().Conn(w.from.addr)
	if err != nil {
		return err
	}
	stream, err := conn.FetchExchange(w.life, w.from.ticket, w.from.exchange)
	if err != nil {
		return w.run.pullFailed(w.from, err)
	}
	w.Stream = stream
	return nil
}

// pullFailed reports a failure to open a producer's stream, and returns the error with its context.
func (r *run) pullFailed(p *producer, err error) error {
	r.reportError(p.addr, err)
	return fmt.Errorf("pulling exchange %d from worker %s: %w", p.exchange.ID, p.addr, err)
}

func (w *watchedStream) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		b, err := w.Stream.Next(ctx)
		if err == nil && b == nil && !w.drained {
			w.drained = true
			w.run.drained.Add(1)
			if w.AllClaimed() {
				w.run.claimed.Store(w.from.addr, true)
			}
			w.run.answered(w.from.addr, w.Clock())
			w.run.noteUsage(w.from.addr, w.from.ticket.GetQueryId(), w.Usage())
		}
		if err == nil {
			w.began = true
			return b, nil
		}
		w.run.reportError(w.from.addr, err)
		if w.began {
			return nil, err
		}
		if err = w.run.restartProducer(ctx, w.from, err); err != nil {
			return nil, err
		}
		if err = w.Stream.Close(); err == nil {
			err = w.pull(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
}

func (w *watchedStream) Refill(ctx context.Context, rows int) error {
	err := w.Stream.Refill(ctx, rows)
	if err != nil {
		w.run.reportError(w.from.addr, err)
	}
	return err
}

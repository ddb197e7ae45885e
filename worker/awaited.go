package worker

import (
	"context"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/planner"
)

// A consumer delays its ticket for the join keys by at most the producer's timeout divided by ticketWaitShare.
const ticketWaitShare = 4

// awaitedLocal is a localExchange whose producer waits for keys.
type awaitedLocal struct{ *localExchange }

// Announce implements exec.KeyAwaiter.
func (e awaitedLocal) Announce(_ context.Context, keys []exec.KeySet) {
	f := e.out.fragment
	_, err := f.keys.announce(e.out.index, keys) // The sets are complete, so the producer requests none.
	e.service.announced(f.query, e.out.exchange, err)
}

// awaitedStream is a remote exchange whose producer waits for join keys. The stream opens when the keys are known, so
// that the ticket can carry them. After a short wait it opens without them, because only a claimed exchange extends its
// producer's lease and starts its timeout.
type awaitedStream struct {
	service   *fragmentService
	query     *query
	exchange  *planner.Exchange
	schema    *arrow.Schema
	life      context.Context
	fetch     func(context.Context, *pb.KeysRequest) (*flightproto.Stream, error)
	timer     *time.Timer
	announced bool

	opening sync.Once // must have run before stream and err are read
	stream  *flightproto.Stream
	err     error
}

// open opens the stream, unless that was done. It reports whether the ticket has the keys.
func (e *awaitedStream) open(ctx context.Context, keys *pb.KeysRequest) (sent bool) {
	e.opening.Do(func() {
		e.stream, e.err = e.fetch(ctx, keys)
		sent = keys != nil
	})
	return sent
}

func (e *awaitedStream) Schema() *arrow.Schema { return e.schema }

// Announce implements exec.KeyAwaiter.
func (e *awaitedStream) Announce(ctx context.Context, keys []exec.KeySet) {
	e.announced = true
	if !e.open(e.life, flightproto.TicketKeys(keys, e.query.authorization)) && e.err == nil {
		e.service.announced(e.query, e.exchange, e.stream.TellKeysWithin(ctx, keys, sendKeysFactor*e.service.cfg.joinKeyWait))
	}
}

func (e *awaitedStream) Next(ctx context.Context) (*columnar.Batch, error) {
	if e.err != nil {
		return nil, e.err
	}
	return e.stream.Next(ctx)
}

// Buffered implements operator.Buffered.
func (e *awaitedStream) Buffered() bool { return e.announced && e.err == nil && e.stream.Buffered() }

// ReceivedBytes returns the number of bytes received over the network.
func (e *awaitedStream) ReceivedBytes() int64 {
	if !e.announced || e.err != nil {
		return 0
	}
	return e.stream.ReceivedBytes()
}

// Close announces an empty key set if no keys were announced, as happens in a join with an empty build side. The
// producer's other consumers wait for that announcement. It needs a separate call, because a stream that closes at once
// may never deliver its ticket.
func (e *awaitedStream) Close() error {
	e.timer.Stop()
	if ctx := e.query.ctx; !e.announced && ctx.Err() == nil {
		e.open(ctx, nil)
		e.Announce(ctx, exec.NoKeys(e.exchange.Schema))
	}
	e.opening.Do(func() {}) // It waits for the timer's call, or prevents it.
	if e.stream == nil {
		return nil
	}
	return e.stream.Close()
}

// announced logs a failure to deliver keys. The producer then continues without filtering.
func (s *fragmentService) announced(q *query, x *planner.Exchange, err error) {
	if err != nil {
		s.log.Debug("announcing the join keys failed", "query_id", q.id, "exchange", x.ID, "err", err)
	}
}

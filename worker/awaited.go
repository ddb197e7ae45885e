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

// ticketWaitShare divides a producer's timeout. The result is how long a consumer's ticket waits for the keys.
const ticketWaitShare = 4

// awaitedLocal is a localExchange whose producer waits for keys.
type awaitedLocal struct{ *localExchange }

// Announce implements exec.KeyAwaiter.
func (e awaitedLocal) Announce(_ context.Context, keys []exec.KeySet) {
	f := e.out.fragment
	_, err := f.keys.announce(e.out.index, keys) // The sets are whole, so none is asked for.
	e.service.announced(f.query, e.out.exchange, err)
}

// awaitedStream is an exchange from elsewhere whose producer waits for keys. The stream opens
// when the keys are known, so that the ticket can carry them. After a short wait it opens without
// them, because only a claimed exchange keeps its producer's lease and starts its timeout.
type awaitedStream struct {
	service  *fragmentService
	query    *query
	exchange *planner.Exchange
	schema   *arrow.Schema
	life     context.Context
	fetch    func(context.Context, *pb.KeysRequest) (*flightproto.Stream, error)
	timer    *time.Timer
	told     bool

	opening sync.Once // Others read stream and err only after it.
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
	e.told = true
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
func (e *awaitedStream) Buffered() bool { return e.told && e.err == nil && e.stream.Buffered() }

// ReceivedBytes is what came over the network.
func (e *awaitedStream) ReceivedBytes() int64 {
	if !e.told || e.err != nil {
		return 0
	}
	return e.stream.ReceivedBytes()
}

// Close tells the producer that nothing is looked for, if it has not been told what is, as by a join
// with an empty build side. Other consumers wait until it has been told. That takes a call of its own,
// because a stream that closes at once may never deliver its ticket.
func (e *awaitedStream) Close() error {
	e.timer.Stop()
	if ctx := e.query.ctx; !e.told && ctx.Err() == nil {
		e.open(ctx, nil)
		e.Announce(ctx, exec.NoKeys(e.exchange.Schema))
	}
	e.opening.Do(func() {}) // It waits for the timer's call, or prevents it.
	if e.stream == nil {
		return nil
	}
	return e.stream.Close()
}

// announced notes keys that did not reach the producer, which then goes on without.
func (s *fragmentService) announced(q *query, x *planner.Exchange, err error) {
	if err != nil {
		s.log.Debug("telling keys failed", "query_id", q.id, "exchange", x.ID, "err", err)
	}
}

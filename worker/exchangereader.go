package worker

import (
	"context"
	"sync"
	"time"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/planner"
	"skein/sqlstate"
)

// exchangeReader pulls a fragment's inputs from their producers.
type exchangeReader struct {
	service  *fragmentService
	fragment *fragment
	connect  sync.Once
}

// OpenExchange claims the exchange at once, although rows flow only as they are read. With a later claim, the producer
// could stall other consumers of the same rows. A producer that awaits keys sends nothing until it has the keys of all
// consumers, so its stream can open later, with the keys.
func (r *exchangeReader) OpenExchange(ctx context.Context, source *planner.ExchangeSource) (exec.Operator, error) {
	end, ok := r.fragment.inputs[source.Exchange]
	if !ok {
		return nil, sqlstate.New(sqlstate.InternalError, "fragment %d reads unknown exchange %d", r.fragment.plan.ID, source.Exchange)
	}
	if local, err := r.service.openLocal(r.fragment, end); local != nil || err != nil {
		return local, err
	}
	r.connect.Do(func() { r.service.pool.Connect(ctx, r.remoteProducers) })
	conn, err := r.service.pool.Conn(end.address)
	if err != nil {
		return nil, err
	}
	q := r.fragment.query
	fetch := func(ctx context.Context, keys *pb.KeysRequest) (*flightproto.Stream, error) {
		return conn.FetchExchangeIn(ctx, r.service.node.Metadata().Compatibility, &pb.Ticket{
			QueryId: q.id, Fragment: uint32(end.exchange.Producer), Exchange: uint32(end.exchange.ID),
			MetadataVersion: q.metadataVersion, TabletGeneration: end.generation, Authorization: q.authorization, Keys: keys,
		}, end.exchange)
	}
	if !end.exchange.AwaitsKeys {
		return fetch(ctx, nil)
	}
	awaited := &awaitedStream{service: r.service, query: q, exchange: end.exchange, schema: end.stream.Schema(), life: ctx, fetch: fetch}
	awaited.timer = time.AfterFunc(r.service.cfg.joinKeyWait/ticketWaitShare, func() { awaited.open(ctx, nil) })
	return awaited, nil
}

// DescribeExchange implements operator.ExchangeDescriber.
func (r *exchangeReader) DescribeExchange(source *planner.ExchangeSource) *planner.Exchange {
	return r.fragment.inputs[source.Exchange].exchange
}

// remoteProducers yields the addresses of the fragment's producers on other workers.
func (r *exchangeReader) remoteProducers(yield func(string) bool) {
	self, _ := r.service.node.Metadata().Node(r.service.node.ID())
	for _, end := range r.fragment.inputs {
		if end.address != self.FlightAddress && !yield(end.address) {
			return
		}
	}
}

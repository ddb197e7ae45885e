package worker

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/exec/operator"
	"skein/planner"
	"skein/sqlstate"
)

// keyGate delays a fragment until each of its consumers has announced its join keys or has disconnected.
type keyGate struct {
	over      atomic.Bool // the fragment has ended
	mu        sync.Mutex  // released by unlock
	union     *exec.KeyUnion
	announced []bool // by output
	asked     []bool // by output: the sets that its consumer offered were requested
	missing   int
	closed    bool          // later announcements are ignored
	first     chan struct{} // closed at the first announcement
	all       chan struct{} // closed when missing reaches 0
}

func newKeyGate(f *fragment) *keyGate {
	return &keyGate{
		union:     exec.NewKeyUnion(f.outputs[0].exchange.Schema, f.query.budget),
		announced: make([]bool, len(f.outputs)), asked: make([]bool, len(f.outputs)),
		missing: len(f.outputs), first: make(chan struct{}), all: make(chan struct{}),
	}
}

// announce records the join keys of one output's consumer. If that consumer is the first to offer some key sets,
// announce instead returns the columns whose sets it needs, and expects a second call.
func (g *keyGate) announce(output int, keys []exec.KeySet) (wanted []int, err error) {
	g.mu.Lock()
	defer g.unlock()
	if g.closed || g.announced[output] {
		return nil, nil
	}
	if !g.asked[output] {
		if wanted, err = operator.RequestKeys(g.union, keys); err != nil || len(wanted) > 0 {
			g.asked[output] = err == nil
			return wanted, err
		}
	}
	if err := g.union.Add(keys); err != nil {
		return nil, err
	}
	g.markAnnounced(output)
	return nil, nil
}

// leave records that an output has no consumer any more. g is nil for a fragment that waits for no keys.
func (g *keyGate) leave(output int) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.unlock()
	if !g.closed && !g.announced[output] {
		g.markAnnounced(output)
	}
}

func (g *keyGate) markAnnounced(output int) {
	g.announced[output] = true
	if g.missing == len(g.announced) {
		close(g.first)
	}
	g.missing--
	if g.missing == 0 {
		close(g.all)
	}
}

// These multiply a producer's timeout.
const (
	// firstKeysFactor bounds the wait for the first consumer. No consumer reads before it has sent
	// its keys, so that wait delays nobody unless the message was lost.
	firstKeysFactor = 60
	// sendKeysFactor bounds a consumer's call that sends its keys.
	sendKeysFactor = 5
)

// wait returns the union of all consumers' keys, or nil, which matches every row, if a consumer announces none in time.
// The other consumers get as much extra time as the first one took, and at least timeout.
func (g *keyGate) wait(ctx context.Context, timeout time.Duration) *exec.KeyUnion {
	await := func(announced <-chan struct{}, limit time.Duration) bool {
		select {
		case <-announced:
			return true
		case <-time.After(limit):
		case <-ctx.Done():
		}
		return false
	}
	if began := time.Now(); await(g.first, firstKeysFactor*timeout) {
		await(g.all, max(timeout, time.Since(began)))
	}
	g.mu.Lock()
	defer g.unlock()
	g.closed = true
	if g.missing > 0 {
		return nil
	}
	return g.union
}

// close releases the memory of the keys when the fragment has ended. The caller holds the registry's lock, so close
// must not block on g.mu. If g.mu is held, its holder calls close again in unlock.
func (g *keyGate) close() {
	if g == nil {
		return
	}
	g.over.Store(true)
	if g.mu.TryLock() {
		g.closed = true
		g.union.Close()
		g.mu.Unlock()
	}
}

func (g *keyGate) unlock() {
	g.mu.Unlock()
	if g.over.Load() {
		g.close()
	}
}

// keys answers skein.keys.
func (s *fragmentService) keys(ctx context.Context, request *pb.KeysRequest) (*pb.KeysResponse, error) {
	if request.GetQueryId() == "" {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "keys need a query id")
	}
	if err := s.auth.authorize(ctx, request.GetQueryId(), request.GetAuthorization()); err != nil {
		return nil, err
	}
	return s.takeKeys(request.GetQueryId(), request.GetFragment(), request.GetExchange(), request.GetSets())
}

// takeKeys passes the join keys of one exchange's consumer to the producer.
func (s *fragmentService) takeKeys(query string, fragment, exchange uint32, sets []*pb.KeySet) (*pb.KeysResponse, error) {
	out, err := s.registry.awaiting(query, planner.FragmentID(fragment), planner.ExchangeID(exchange))
	if err != nil {
		return nil, err
	}
	wanted, err := out.fragment.keys.announce(out.index, flightproto.DecodeKeys(sets))
	if err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "keys for exchange %d of query %s: %w", exchange, query, err)
	}
	response := &pb.KeysResponse{}
	for _, column := range wanted {
		response.Wanted = append(response.Wanted, uint32(column))
	}
	return response, nil
}

// awaiting returns an output of a fragment that waits for keys.
func (r *registry) awaiting(queryID string, id planner.FragmentID, exchange planner.ExchangeID) (*output, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, err := r.fragment(queryID, id)
	if err != nil {
		return nil, err
	}
	for _, o := range f.outputs {
		if o.exchange.ID == exchange && f.keys != nil {
			return o, nil
		}
	}
	return nil, sqlstate.New(sqlstate.ProtocolViolation, "exchange %d of fragment %d of query %s awaits no keys", exchange, id, queryID)
}

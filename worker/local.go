package worker

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
	"skein/internal/base/fingerprint"
	"skein/internal/base/threshold"
	"skein/internal/exec/exchange"
	"skein/internal/exec/operator"
	"skein/planner"
)

// localExchange is the consuming end of an exchange whose producer runs on the same worker. It passes queued batches
// directly, without encoding them.
type localExchange struct {
	service *fragmentService
	out     *output
	from    exec.Operator // nil before the first batch was asked for
	closed  bool
}

// openLocal claims an exchange of a local fragment, and starts the fragment if it is not running. It returns nil for
// any other exchange.
func (s *fragmentService) openLocal(consumer *fragment, end input) (exec.Operator, error) {
	q := consumer.query
	if !s.registry.queueHere(q, end.exchange.Producer, onlyBuffersRows(consumer.plan)) {
		return nil, nil
	}
	out, start, err := s.registry.claim(q.id, end.exchange.Producer, end.exchange.ID, end.generation)
	if err != nil {
		return nil, err
	}
	if start {
		s.tasks.Go(func() { s.runShared(out.fragment) })
	}
	local := &localExchange{service: s, out: out}
	if err := fingerprint.Check(uint32(end.exchange.ID), end.exchange.Fingerprint, local.Schema()); err != nil {
		s.leaveOutput(out)
		return nil, err
	}
	if out.fragment.keys != nil {
		return awaitedLocal{local}, nil
	}
	return local, nil
}

// queueHere reports whether a fragment of a query is on this worker and puts its rows into
// queues. It gives a queue to a fragment with one consumer, unless that needs a stream for refills. With pulls,
// that consumer takes the place of the queue.
func (r *registry) queueHere(q *query, id planner.FragmentID, pulls bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, ok := q.fragments[id]
	if ok && !f.running && !f.fansOut() && f.refills == nil && !f.outputs[0].exchange.Public {
		f.queued, f.pulled = true, pulls && f.keys == nil
	}
	return ok && f.fansOut()
}

// queueOutput runs a fragment ahead of its only consumer, which is on this worker.
func queueOutput(ctx context.Context, op exec.Operator, env *exec.Env) (fanout, error) {
	fan, err := exec.NewTee(ctx, op, 1, threshold.QueuedBatches.Int(), env)
	if err == nil {
		exchange.Start(fan)
	}
	return fan, err
}

func (e *localExchange) Schema() *arrow.Schema { return e.out.stream.Schema() }

func (e *localExchange) Next(ctx context.Context) (*columnar.Batch, error) {
	if err := e.connect(ctx); err != nil {
		return nil, err
	}
	b, err := e.from.Next(ctx)
	if b == nil && err == nil {
		e.out.fragment.shared.exhausted.Store(true)
	}
	return b, e.service.ended(ctx, e.out.fragment, err)
}

// connect waits until the producer is built.
func (e *localExchange) connect(ctx context.Context) error {
	if e.from != nil {
		return nil
	}
	shared := e.out.fragment.shared
	select {
	case <-shared.ready:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if shared.err == nil {
		e.from = shared.outputs[e.out.slot()]
	}
	return shared.err
}

// Buffered implements operator.Buffered.
func (e *localExchange) Buffered() bool {
	from, ok := e.from.(operator.Buffered)
	return ok && from.Buffered()
}

func (e *localExchange) Close() error {
	if e.closed {
		return nil
	}
	e.closed = true
	e.service.leaveOutput(e.out)
	return nil
}

// leaveOutput waits until the fragment is built, and then releases the output.
func (s *fragmentService) leaveOutput(out *output) {
	f := out.fragment
	leave := func() {
		if f.shared.err == nil {
			s.closeOutput(f, out.index)
		}
	}
	select {
	case <-f.shared.ready:
		leave()
	default:
		s.tasks.Go(func() {
			<-f.shared.ready
			leave()
		})
	}
}

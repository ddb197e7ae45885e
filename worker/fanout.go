package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/internal/base/growstack"
	"skein/internal/base/threshold"
	"skein/planner"
)

// shared is a running fragment with several consumers. Each consumer waits for ready, uses only its own entry of
// outputs, and then closes and releases that entry.
type shared struct {
	ready   chan struct{} // closed when outputs or err is set
	outputs []exec.Operator
	err     error

	exhausted atomic.Bool // an output has reached its end, so the fragment computes nothing more

	left atomic.Int32  // outputs not yet released
	over chan struct{} // closed when all outputs are released
}

func newShared(outputs int) *shared {
	s := &shared{ready: make(chan struct{}), over: make(chan struct{})}
	s.left.Store(int32(outputs))
	return s
}

func (s *shared) leave() {
	if s.left.Add(-1) == 0 {
		close(s.over)
	}
}

// runShared builds a fragment that fans out, and cleans up its unclaimed outputs, in a new goroutine.
func (s *fragmentService) runShared(f *fragment) {
	defer s.registry.end(f)
	growstack.Now()
	began := time.Now()
	f.query.meter.Tick()
	fan, err := s.fanOut(f.query.ctx, f)
	f.query.meter.Stop()
	if err != nil {
		f.shared.err = s.ended(f.query.ctx, f, err)
		close(f.shared.ready)
		return
	}
	f.shared.outputs = fan.Outputs()
	close(f.shared.ready)
	select {
	case <-f.shared.over:
	case <-f.query.ctx.Done():
		for _, i := range s.registry.unclaimed(f) {
			s.closeOutput(f, i)
		}
		<-f.shared.over
	}
	if err := fan.Close(); err != nil {
		s.log.Warn("closing a fragment failed", "query_id", f.query.id, "fragment", f.plan.ID, "err", err)
	}
	if f.profile != nil {
		f.stats = s.measured(f, began)
	}
}

// fanout is the several outputs of one fragment; Close ends those that are
// open.
type fanout interface {
	Outputs() []exec.Operator
	Close() error
}

// fanOut divides or copies a fragment's rows.
func (s *fragmentService) fanOut(ctx context.Context, f *fragment) (fanout, error) {
	env := s.env(f)
	op, err := s.open(ctx, f, env)
	if err != nil {
		return nil, err
	}
	var fan fanout
	switch x := f.outputs[0].exchange; {
	case f.pulled:
		fan = pulledOutput{op}
	case f.queued:
		fan, err = queueOutput(ctx, op, env)
	case x.Kind == planner.HashRepartitionExchange:
		by := exec.Partitioning{Keys: x.Keys, Partitions: x.Partitions, Grain: x.Grain, Owners: f.owners, SpreadNulls: x.SpreadsNulls}
		by.Spread, by.Copied = planner.FrequentKeys(exchangesOf(f.outputs))
		for _, o := range f.outputs {
			by.Ranges = cmp.Or(by.Ranges, o.exchange.Ranges)
		}
		if x.ToWriter {
			routeToWriters(&by, f.outputs)
		}
		fan, err = exec.NewPartitioner(ctx, op, by, threshold.QueuedBatches.Int(), env)
	case x.Kind == planner.SharedExchange:
		fan, err = exec.NewSpool(ctx, op, len(f.outputs), env)
	default:
		fan, err = exec.NewTee(ctx, op, len(f.outputs), threshold.QueuedBatches.Int(), env)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("fragment %d of query %s: %w", f.plan.ID, f.query.id, err), op.Close())
	}
	return fan, nil
}

// slot is the index of an output among those of the fan-out.
func (o *output) slot() int {
	if o.exchange.Kind == planner.HashRepartitionExchange && !o.fragment.queued {
		return o.exchange.Partition
	}
	return o.index
}

// closeOutput closes one output. The fragment's other consumers continue.
func (s *fragmentService) closeOutput(f *fragment, index int) {
	defer f.shared.leave()
	f.keys.leave(index)
	if err := f.shared.outputs[f.outputs[index].slot()].Close(); err != nil {
		s.log.Warn("closing an exchange failed", "query_id", f.query.id, "fragment", f.plan.ID, "err", err)
	}
}

// sendShared passes the rows of one output of a shared fragment on.
func (s *fragmentService) sendShared(ctx context.Context, out *output, to *flightproto.BatchWriter) (err error) {
	f := out.fragment
	select {
	case <-f.shared.ready:
	case <-ctx.Done():
		s.leaveOutput(out)
		return context.Cause(ctx)
	}
	if f.shared.err != nil {
		return f.shared.err
	}
	defer s.closeOutput(f, out.index)
	defer func() {
		if err == nil {
			f.shared.exhausted.Store(true)
		}
	}()
	defer f.query.meter.Stop()
	ctx = f.query.meter.Attach(ctx)
	op := f.shared.outputs[out.slot()]
	if source, ok := op.(packedSource); ok {
		return drain(ctx, source.NextPacked, func(b *columnar.PackedBatch) error { return sent(func() error { return to.WritePacked(b) }) })
	}
	return drain(ctx, op.Next, func(b *columnar.Batch) error { return sent(func() error { return to.Write(b) }) })
}

// packedSource is an operator whose rows may be packed for sending.
type packedSource interface {
	NextPacked(ctx context.Context) (*columnar.PackedBatch, error)
}

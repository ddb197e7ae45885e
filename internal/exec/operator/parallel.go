package operator

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/growstack"
	"skein/internal/exec/execerr"
)

// ParallelInputs runs each input in its own goroutine, at most one batch ahead of the
// consumer. An input advances only after the consumer is done with its last batch. The
// first error stops all inputs.
type ParallelInputs struct {
	inputs []Operator
	lanes  []*lane
	ctx    context.Context
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup
}

// lane holds the channels between one input's goroutine and the consumer.
type lane struct {
	ready  chan delivery
	resume chan struct{}
	held   bool // the caller of Next holds a batch
}

// delivery is one result of an input's Next.
type delivery struct {
	input int
	batch *columnar.Batch
	err   error
}

// ErrStopped is the cancellation cause for inputs whose consumer has closed.
var ErrStopped = errors.New("the consumer stopped reading")

// NewParallelInputs takes ownership of inputs. It does not start them.
func NewParallelInputs(inputs []Operator) *ParallelInputs { return &ParallelInputs{inputs: inputs} }

// Next returns the next non-empty batch of input i, or nil at its end. It invalidates
// the previous batch of that input. The first call starts all inputs under its context.
func (c *ParallelInputs) Next(ctx context.Context, i int) (*columnar.Batch, error) {
	if !c.started() {
		c.start(ctx, false)
	}
	l := c.lanes[i]
	c.Release(i)
	d, err := c.receive(ctx, l.ready)
	l.held = d.batch != nil
	return d.batch, err
}

// Release invalidates the last batch of input i, which then advances. Next must have been called.
func (c *ParallelInputs) Release(i int) {
	if l := c.lanes[i]; l.held {
		l.held = false
		c.resumeInput(i)
	}
}

// start starts the goroutines under ctx. With shared, all inputs deliver to
// one channel, else to one each.
func (c *ParallelInputs) start(ctx context.Context, shared bool) {
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	var common chan delivery
	if shared {
		common = make(chan delivery)
	}
	for i, in := range c.inputs {
		l := &lane{ready: common, resume: make(chan struct{}, 1)}
		if !shared {
			l.ready = make(chan delivery)
		}
		c.lanes = append(c.lanes, l)
		c.wg.Go(func() { c.drive(i, in, l) })
	}
}

func (c *ParallelInputs) started() bool { return c.cancel != nil }

func (c *ParallelInputs) drive(i int, in Operator, l *lane) {
	growstack.Now()
	for {
		var b *columnar.Batch
		err := execerr.Guard("running a query", func() (err error) {
			b, err = in.Next(c.ctx)
			return err
		})
		if err != nil {
			c.cancel(err)
		} else {
			assertBatch(in, b)
		}
		if b != nil && err == nil && b.Rows() == 0 {
			if c.ctx.Err() != nil {
				return
			}
			continue
		}
		select {
		case l.ready <- delivery{input: i, batch: b, err: err}:
		case <-c.ctx.Done():
			return
		}
		if b == nil || err != nil {
			return
		}
		select {
		case <-l.resume:
		case <-c.ctx.Done():
			return
		}
	}
}

// receive waits for the next result on ch, which is of one lane or of all.
func (c *ParallelInputs) receive(ctx context.Context, ch chan delivery) (delivery, error) {
	select {
	case d := <-ch:
		if d.err != nil {
			return d, c.failure(ctx)
		}
		return d, nil
	case <-c.ctx.Done():
		return delivery{}, c.failure(ctx)
	case <-ctx.Done():
		return delivery{}, execerr.Canceled(ctx)
	}
}

// failure is the error that ended the inputs: the first one of an input, or the
// cancellation from outside.
func (c *ParallelInputs) failure(ctx context.Context) error {
	if err := execerr.Canceled(ctx); err != nil {
		return err
	}
	cause := context.Cause(c.ctx)
	if cause == nil || errors.Is(cause, ErrStopped) {
		return fmt.Errorf("reading from a closed operator: %w", ErrStopped)
	}
	if errors.Is(cause, context.Canceled) || errors.Is(cause, context.DeadlineExceeded) {
		return execerr.Canceled(c.ctx)
	}
	return cause
}

// resumeInput releases the last batch of input i, so that its goroutine advances.
func (c *ParallelInputs) resumeInput(i int) { c.lanes[i].resume <- struct{}{} }

// nextBuffered reads an input that hasBuffered. The caller holds the input's last batch, so
// the input's goroutine is waiting.
func (c *ParallelInputs) nextBuffered(i int) (*columnar.Batch, error) { return c.inputs[i].Next(c.ctx) }

// Close stops the goroutines, waits for them and closes the inputs.
func (c *ParallelInputs) Close() error {
	if c.started() {
		c.cancel(ErrStopped)
		c.wg.Wait()
	}
	return CloseAll(c.inputs)
}

// RunParallel runs n tasks concurrently and waits for them. The first error or panic
// cancels the other tasks and is returned. doing describes the work in the error for a
// panic.
func RunParallel(ctx context.Context, doing string, n int, task func(ctx context.Context, i int) error) error {
	c := &ParallelInputs{}
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	defer c.cancel(ErrStopped)
	for i := range n {
		c.wg.Go(func() {
			growstack.Now()
			if err := execerr.Guard(doing, func() error { return task(c.ctx, i) }); err != nil {
				c.cancel(err)
			}
		})
	}
	c.wg.Wait()
	if c.ctx.Err() != nil {
		return c.failure(ctx)
	}
	return nil
}

// CloseAll closes every operator and returns the first error.
func CloseAll(ops []Operator) error {
	var first error
	for _, op := range ops {
		if err := execerr.Guard("closing a query", op.Close); err != nil && first == nil {
			first = err
		}
	}
	return first
}

func (u *unionOp) Schema() *arrow.Schema { return u.in.inputs[0].Schema() }

func (u *unionOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if !u.in.started() {
		if allArrived(u.in.inputs) {
			return u.nextInTurn(ctx)
		}
		u.in.start(ctx, true)
		u.ready = u.in.lanes[0].ready
	}
	if u.held >= 0 {
		if hasBuffered(u.in.inputs[u.held]) {
			return u.in.nextBuffered(u.held)
		}
		u.in.resumeInput(u.held)
		u.held = -1
	}
	for u.open > 0 {
		d, err := u.in.receive(ctx, u.ready)
		if err != nil {
			return nil, err
		}
		if d.batch == nil {
			u.open--
			continue
		}
		u.held = d.input
		return d.batch, nil
	}
	return nil, nil
}

func (u *unionOp) Close() error {
	if u.closed {
		return nil
	}
	u.closed = true
	return u.in.Close()
}

package exchange

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
)

// Spool delivers all rows of one operator to each of several consumers, which read at their own pace. It is the
// producing end of a shared exchange.
//
// The input has no goroutine. A consumer that has read all buffered batches pulls the next one, so no consumer waits
// for another to read. That matters if one is drained before the other starts, as with the two sides of a join. Batches
// are kept, in memory and then on disk, until the slowest consumer has read them.
type Spool struct {
	input   operator.Operator
	ctx     context.Context
	log     *spill.Log
	lock    chan struct{} // guards the fields below; holds a token while unlocked
	outputs []*spoolOutput
	base    int // entries of the log that all open outputs have passed
	open    int
	done    bool  // the input is at its end
	err     error // of the input
}

// NewSpool takes ownership of input, and delivers its rows to consumers outputs. The input runs under ctx, whichever
// consumer pulls it. Buffered rows are charged to env's budget, and may spill.
func NewSpool(ctx context.Context, input operator.Operator, consumers int, env *operator.Env) (*Spool, error) {
	if consumers < 1 {
		return nil, execerr.Malformed("a shared exchange to %d consumers", consumers)
	}
	compact, err := operator.NewCompact(input, env.Budget)
	if err != nil {
		return nil, err
	}
	s := &Spool{
		input: compact, ctx: ctx, open: consumers, lock: make(chan struct{}, 1),
		log: spill.NewLog("a shared subquery", input.Schema(), env.Shared()),
	}
	s.lock <- struct{}{}
	for range consumers {
		s.outputs = append(s.outputs, &spoolOutput{spool: s, cursor: spill.LogCursor{Log: s.log}})
	}
	return s, nil
}

// Outputs are the consuming ends. Each may be used by a goroutine of its own and
// must be closed.
func (s *Spool) Outputs() []operator.Operator {
	out := make([]operator.Operator, len(s.outputs))
	for i, o := range s.outputs {
		out[i] = o
	}
	return out
}

// Close closes all outputs and the input. No output may be in a call of Next.
func (s *Spool) Close() error {
	var first error
	for _, o := range s.outputs {
		if err := o.Close(); err != nil && first == nil {
			first = err
		}
	}
	return first
}

type spoolOutput struct {
	cursor spill.LogCursor
	spool  *Spool
	next   int // entry to read
	closed bool
}

func (o *spoolOutput) Schema() *arrow.Schema { return o.spool.log.Schema() }

func (o *spoolOutput) Next(ctx context.Context) (*columnar.Batch, error) {
	if o.closed {
		return nil, nil
	}
	s := o.spool
	select {
	case <-s.lock:
	case <-ctx.Done():
		return nil, execerr.Canceled(ctx)
	}
	defer func() { s.lock <- struct{}{} }()
	s.releaseRead()
	for o.next >= s.log.Len() {
		if s.err != nil || s.done {
			return nil, s.err
		}
		s.err = s.pull()
		if s.err != nil {
			return nil, s.err
		}
	}
	o.next++
	return o.cursor.Load(s.log.Entry(o.next - 1))
}

// pull adds the next batch of the input to the log.
func (s *Spool) pull() error {
	return execerr.Guard("running a shared subquery", func() error {
		b, err := s.input.Next(s.ctx)
		if err != nil {
			return err
		}
		if b == nil {
			s.done = true
			return nil
		}
		return s.log.Append(b)
	})
}

// releaseRead frees the batches that all open outputs have read, except those that may still be in use.
func (s *Spool) releaseRead() {
	slowest := s.log.Len()
	for _, o := range s.outputs {
		if !o.closed {
			slowest = min(slowest, o.next-1)
		}
	}
	for ; s.base < slowest; s.base++ {
		s.log.Release(s.base)
	}
}

func (o *spoolOutput) Close() error {
	s := o.spool
	<-s.lock
	defer func() { s.lock <- struct{}{} }()
	if o.closed {
		return nil
	}
	o.closed = true
	o.cursor.Release()
	s.open--
	if s.open > 0 {
		s.releaseRead()
		return nil
	}
	return errors.Join(execerr.Guard("closing a shared subquery", s.input.Close), s.log.Reset())
}

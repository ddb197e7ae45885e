package operator

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// shuffle distributes the batches of its inputs to parts as they arrive. Each input runs in a goroutine, and waits
// while a part holds its batch.
type shuffle struct {
	in    *ParallelInputs
	start sync.Once
	parts int
	live  atomic.Int32 // inputs that have not ended
	users atomic.Int32 // parts that are not closed
}

// shufflePart takes the next batch of whichever input has one.
type shufflePart struct {
	set    *shuffle
	schema *arrow.Schema
	first  bool
	held   int // input whose batch the consumer holds, -1 for none
	closed bool

	acct *mem.Account
	copy *rowstore.Store // nil until it is needed
	out  columnar.Batch
}

// NewShuffle returns n parts that share the rows of inputs, in any order. The context of the
// first Next governs the goroutines.
func NewShuffle(inputs []Operator, n int, env *Env) []Operator {
	if n == 1 {
		return []Operator{MeteredUnion(env.Profile, inputs)}
	}
	set := &shuffle{in: NewParallelInputs(inputs), parts: n}
	set.live.Store(int32(len(inputs)))
	set.users.Store(int32(n))
	parts := make([]Operator, n)
	for i := range parts {
		parts[i] = &shufflePart{set: set, schema: inputs[0].Schema(), first: i == 0, held: -1, acct: mem.NewWorkingAccount(env.Budget, "local shuffle")}
		if env.Profile != nil { // The wait for the inputs is not the consumer's own time.
			parts[i] = &meterOp{input: parts[i], source: parts[i], profile: env.Profile}
		}
	}
	return parts
}

func (p *shufflePart) Schema() *arrow.Schema { return p.schema }

func (p *shufflePart) Next(ctx context.Context) (*columnar.Batch, error) {
	s := p.set
	s.start.Do(func() { s.in.start(ctx, true) })
	if p.held >= 0 && hasBuffered(s.in.inputs[p.held]) {
		return s.in.nextBuffered(p.held)
	}
	p.resumeInput()
	arrivals := s.in.lanes[0].ready
	for {
		d, err := s.in.receive(ctx, arrivals)
		if err != nil {
			return nil, err
		}
		if d.batch != nil {
			p.held = d.input
			if int(s.live.Load()) < s.parts {
				return p.detach(d.batch)
			}
			return d.batch, nil
		}
		// The last input's end closes the channel. Its zero value then looks like a further end.
		left := s.live.Add(-1)
		if left == 0 {
			close(arrivals)
		}
		if left <= 0 {
			return nil, nil
		}
	}
}

// detach copies a batch, so that its input can go on and feed a part that would be idle.
func (p *shufflePart) detach(b *columnar.Batch) (_ *columnar.Batch, err error) {
	defer p.resumeInput()
	if p.copy == nil {
		p.copy, err = rowstore.New(p.schema, p.acct)
		if err != nil {
			return nil, err
		}
		p.out.Cols = vec.ForSchema(p.schema)
	}
	p.copy.Reset()
	if err := p.copy.Append(b.Cols, b.Sel, b.Len); err != nil {
		return nil, err
	}
	p.out.Len = p.copy.Len()
	p.copy.View(0, p.out.Len, p.out.Cols)
	return &p.out, nil
}

func (p *shufflePart) resumeInput() {
	if p.held >= 0 {
		p.set.in.resumeInput(p.held)
		p.held = -1
	}
}

func (p *shufflePart) Close() error {
	if p.closed {
		return nil
	}
	p.closed = true
	p.resumeInput()
	p.copy, p.out = nil, columnar.Batch{}
	p.acct.Close()
	if p.set.users.Add(-1) > 0 {
		return nil
	}
	return p.set.in.Close()
}

// PushFilter passes a filter to the inputs. The first part does that for all.
func (p *shufflePart) PushFilter(col int, f *DynamicFilter) bool {
	if inputs := p.set.in.inputs; p.first {
		for i, in := range inputs {
			inputs[i] = PushFilter(in, col, f)
		}
	}
	return true
}

// Buffered is a source that receives several batches in one message.
type Buffered interface {
	// Buffered reports whether the last message has more rows, so that Next does not wait.
	Buffered() bool
}

// hasBuffered reports whether op has rows without waiting. Their consumer then reads them
// itself, which saves two switches between goroutines.
func hasBuffered(op Operator) bool {
	switch op := op.(type) {
	case Buffered:
		return op.Buffered()
	case *announceOp:
		return hasBuffered(op.input)
	case *meterOp:
		return hasBuffered(op.input)
	case *splitOp:
		return hasBuffered(op.input)
	case *projectOp:
		return hasBuffered(op.input)
	case *joinFilterOp:
		return len(op.filters) == 0 && hasBuffered(op.input)
	}
	return false
}

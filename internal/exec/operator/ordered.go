package operator

import (
	"container/list"
	"context"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/growstack"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
)

// OrderedScan is a part of a scan whose parts can take their rows in stored order, one morsel at a time.
type OrderedScan interface {
	// KeepOrder is called on all parts, before the first Next of any. It reports whether each morsel is at most one batch.
	KeepOrder(Morsels) (singleBatches bool)
}

// Morsels learns where the morsels of one part begin and end. The part calls it only during its Next.
type Morsels interface {
	// Begin ends the part's morsel, and calls claim, which takes the next one of the scan or returns false.
	// No two parts claim at once, and claim must not block. Begin returns its result.
	Begin(claim func() bool) bool
}

// orderedOp runs its inputs in parallel, and emits their morsels in the order in which they began.
//
// An input either lends a batch and waits until the consumer is done with it, or queues a copy and continues. Lending
// needs no memory, so the input of the first morsel always makes progress. An error is returned after the rows before it.
type orderedOp struct {
	inputs   []*orderedInput
	budget   *mem.Budget
	wakeRows int // copied rows for which the consumer is woken
	cancel   context.CancelCauseFunc
	wg       sync.WaitGroup
	wake     signal
	closed   bool

	mu      sync.Mutex
	morsels list.List // of *morsel, without those that have ended and are empty
	running int       // inputs
	waiting bool      // the consumer has found no batch, and has not been woken since
	unseen  int       // rows that were queued since then
	held    *queuedBatch
	copies  *batchCopies
}

// morsel is consecutive rows of the output, from one input.
type morsel struct {
	place   *list.Element
	input   *orderedInput
	batches []*queuedBatch
}

// queuedBatch is a result of an input's Next.
type queuedBatch struct {
	input *orderedInput
	batch *columnar.Batch
	copy  *batchCopy // nil if the batch is lent
	err   error
}

// signal wakes one goroutine. It may do so without a reason.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// NewOrderedMerge returns the rows of parts in the order of their scan. Part i reads scans[i], and must emit all that
// it makes of a batch before it reads the next. With batched, a few rows may wait for more.
func NewOrderedMerge(parts []Operator, scans []OrderedScan, batched bool, budget *mem.Budget) Operator {
	if len(parts) == 1 {
		return parts[0]
	}
	o := newOrderedOp(parts, budget)
	if batched {
		o.wakeRows = threshold.CompactedRows.Int()
	}
	for i, in := range o.inputs {
		in.singleBatches = scans[i].KeepOrder(in)
	}
	return o
}

// NewOrderedUnion returns the rows of each input after those of the one before. The inputs run in parallel, but none
// may wait for a later one to be read.
func NewOrderedUnion(inputs []Operator, budget *mem.Budget) Operator {
	if len(inputs) == 1 {
		return inputs[0]
	}
	o := newOrderedOp(inputs, budget)
	for _, in := range o.inputs {
		in.beginMorsel()
	}
	return o
}

func newOrderedOp(inputs []Operator, budget *mem.Budget) *orderedOp {
	o := &orderedOp{budget: budget, wake: make(signal, 1), running: len(inputs), copies: newBatchCopies(budget)}
	for _, op := range inputs {
		o.inputs = append(o.inputs, &orderedInput{owner: o, op: op, wake: make(signal, 1)})
	}
	return o
}

func (o *orderedOp) Schema() *arrow.Schema { return o.inputs[0].op.Schema() }

// PushFilter implements FilterPusher.
func (o *orderedOp) PushFilter(col int, f *DynamicFilter) bool {
	for _, in := range o.inputs {
		in.op = PushFilter(in.op, col, f)
	}
	return true
}

func (o *orderedOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if o.cancel == nil {
		var life context.Context
		life, o.cancel = context.WithCancelCause(ctx)
		for _, in := range o.inputs {
			o.wg.Go(func() { in.run(life) })
		}
	}
	for {
		next, ended := o.take()
		switch {
		case ctx.Err() != nil:
			return nil, execerr.Canceled(ctx)
		case next != nil:
			return next.batch, next.err
		case ended:
			return nil, nil
		}
		select {
		case <-o.wake:
		case <-ctx.Done():
		}
	}
}

// take releases the consumer's batch, and returns the next one if it is there.
func (o *orderedOp) take() (next *queuedBatch, ended bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if last := o.held; last != nil {
		o.held = nil
		if last.copy == nil {
			last.input.lent = false
		} else {
			last.input.buffered -= last.copy.bytes
			o.copies.put(last.copy)
		}
		last.input.wake.send()
	}
	first := o.first()
	o.waiting, o.unseen = first == nil || len(first.batches) == 0, 0
	if o.waiting {
		return nil, o.running == 0
	}
	o.held, first.batches[0] = first.batches[0], nil
	first.batches = first.batches[1:]
	o.dropIfDone(first)
	return o.held, false
}

func (o *orderedOp) first() *morsel {
	if e := o.morsels.Front(); e != nil {
		return e.Value.(*morsel)
	}
	return nil
}

// dropIfDone removes a morsel that has ended and is empty.
func (o *orderedOp) dropIfDone(m *morsel) {
	if len(m.batches) > 0 || m.input.current == m {
		return
	}
	o.morsels.Remove(m.place)
	if first := o.first(); first != nil && first.input.full {
		first.input.wake.send()
	}
}

// notify wakes the consumer if it can continue, and enough rows have gathered.
func (o *orderedOp) notify() {
	if !o.waiting {
		return
	}
	first := o.first()
	ready := first != nil && len(first.batches) > 0
	if o.running == 0 || ready && (o.unseen >= o.wakeRows || o.stalled()) {
		o.waiting = false
		o.wake.send()
	}
}

// stalled reports whether an input has stopped, or waits for the consumer.
func (o *orderedOp) stalled() bool {
	for _, in := range o.inputs {
		if in.lent || in.full {
			return true
		}
	}
	return o.running < len(o.inputs)
}

func (o *orderedOp) Close() error {
	if o.closed {
		return nil
	}
	o.closed = true
	if o.cancel != nil {
		o.cancel(ErrStopped)
		o.wg.Wait()
	}
	o.morsels.Init()
	o.copies.close()
	ops := make([]Operator, len(o.inputs))
	for i, in := range o.inputs {
		ops[i] = in.op
	}
	return CloseAll(ops)
}

// orderedInput is one input of an orderedOp, with its goroutine.
type orderedInput struct {
	owner         *orderedOp
	op            Operator
	singleBatches bool // see OrderedScan
	wake          signal
	dictionaries  []*columnar.Vector // of its last copy

	// The owner's lock guards these.
	current  *morsel // nil between morsels
	buffered int64   // bytes of its copies
	lent     bool    // it waits for the release of its batch
	full     bool    // it waits for room, or for its turn
}

// Begin implements Morsels.
func (in *orderedInput) Begin(claim func() bool) bool {
	in.owner.mu.Lock()
	defer in.owner.mu.Unlock()
	in.endMorsel()
	in.owner.notify()
	if !claim() {
		return false
	}
	in.beginMorsel()
	return true
}

func (in *orderedInput) beginMorsel() {
	in.current = &morsel{input: in}
	in.current.place = in.owner.morsels.PushBack(in.current)
}

func (in *orderedInput) endMorsel() {
	if m := in.current; m != nil {
		in.current = nil
		in.owner.dropIfDone(m)
	}
}

func (in *orderedInput) run(ctx context.Context) {
	growstack.Now()
	err := execerr.Guard("running a query", func() error {
		for ctx.Err() == nil {
			b, err := in.op.Next(ctx)
			if b == nil || err != nil {
				return err
			}
			if b.Rows() > 0 {
				in.offer(ctx, b)
			}
		}
		return execerr.Canceled(ctx)
	})
	o := in.owner
	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil {
		in.enqueue(&queuedBatch{input: in, err: err}, true)
	}
	o.running--
	in.endMorsel()
	o.notify()
}

// enqueue adds to the input's morsel. A result outside any, as of a join that has spilled, follows all earlier ones.
func (in *orderedInput) enqueue(b *queuedBatch, last bool) {
	if in.current == nil {
		in.beginMorsel()
		last = true
	}
	in.current.batches = append(in.current.batches, b)
	if last {
		in.endMorsel()
	}
	in.owner.notify()
}

// offer passes a batch on. It returns when the input may overwrite the batch, or when ctx has ended.
func (in *orderedInput) offer(ctx context.Context, b *columnar.Batch) {
	o := in.owner
	last := in.singleBatches && isDrained(in.op)
	small := b.Rows() < threshold.CompactedRows.Int()/2
	o.mu.Lock()
	defer o.mu.Unlock()
	for ctx.Err() == nil {
		isNext := in.current == nil || o.first() == in.current && len(in.current.batches) == 0
		// A large copy pays only if the wait would be long: behind a long morsel, or behind a slow input.
		if (small || !isNext && (!last || o.waiting)) && in.hasRoom() {
			in.enqueue(in.copyOf(b), last)
			return
		}
		if isNext || last {
			in.lent = true
			in.enqueue(&queuedBatch{input: in, batch: b}, last)
			for in.lent && ctx.Err() == nil {
				in.wait(ctx)
			}
			return
		}
		in.full = true
		o.notify()
		in.wait(ctx)
		in.full = false
	}
}

// Inputs queue copies only while their query uses less than this part of its memory limit, and less than maxReorderBytes.
const (
	reorderBudgetShare = 8
	maxReorderBytes    = 256 << 20
)

func (in *orderedInput) hasRoom() bool {
	budget := in.owner.budget
	return in.buffered < int64(threshold.ReorderBytes.Int()) && budget.Used() < min(mem.Limit(budget)/reorderBudgetShare, maxReorderBytes)
}

func (in *orderedInput) copyOf(b *columnar.Batch) *queuedBatch {
	o := in.owner
	c := o.copies.get()
	in.unlocked(func() { in.dictionaries = c.fill(b, in.dictionaries) })
	err := o.copies.charge(c)
	in.buffered += c.bytes
	o.unseen += c.Len
	return &queuedBatch{input: in, batch: &c.Batch, copy: c, err: err}
}

func (in *orderedInput) wait(ctx context.Context) {
	in.unlocked(func() {
		select {
		case <-in.wake:
		case <-ctx.Done():
		}
	})
}

func (in *orderedInput) unlocked(f func()) {
	in.owner.mu.Unlock()
	defer in.owner.mu.Lock()
	f()
}

// isDrained reports whether op is known to have emitted all that it makes of its scan's last batch.
func isDrained(op Operator) bool {
	switch op := op.(type) {
	case OrderedScan:
		return true
	case *meterOp:
		return isDrained(op.input)
	case *splitOp:
		return op.rows.Left() == 0 && isDrained(op.input)
	case *filterOp:
		return op.rows.Left() == 0 && isDrained(op.input)
	case *projectOp:
		return op.rows.Left() == 0 && isDrained(op.input)
	}
	return false
}

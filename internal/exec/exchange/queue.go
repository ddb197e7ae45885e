package exchange

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
)

// spillAfter is how long a consumer may leave its full queue alone while another
// waits for rows of the same input, until what comes for it is put aside. One that
// has read nothing yet gets unreadTimeout times that: a join loads its stored side
// first, and what it probes with is not worth copying meanwhile.
const (
	spillAfter    = 20 * time.Millisecond
	unreadTimeout = 10
)

// minMessageBytes is the least that a repartition gathers for one consumer.
const minMessageBytes = 32 << 10

// queueBytes is how much may wait for one consumer. The other half of its share is
// for the batches that are being filled and read.
func (f *Fanout) queueBytes() int64 {
	return max(2*minMessageBytes, min(mem.QueueShare(f.env.Budget)/2, 16*vec.BatchBytes))
}

// messageBytes is how much a repartition gathers for one consumer.
func (f *Fanout) messageBytes() int {
	return int(max(minMessageBytes, min(f.queueBytes()/4, vec.BatchBytes)))
}

// send puts a batch into the queues of the given outputs, first into those that
// have room.
func (s *sender) send(b *ownedBatch, outputs []*fanoutOutput) error {
	b.refs, b.bytes = len(outputs), b.acct.Held()
	s.full = s.full[:0]
	for _, o := range outputs {
		if !o.offer(b) {
			s.full = append(s.full, o)
		}
	}
	for i, o := range s.full {
		if err := s.await(o, b); err != nil {
			for range s.full[i:] {
				b.release()
			}
			return err
		}
	}
	return nil
}

// await delivers a batch to an output whose queue is full. While all outputs have
// something to read it waits, so that the slowest consumer sets the pace. When
// another one has nothing it may be that they wait for each other, for instance
// to merge the outputs of several producers: if this consumer does not read
// on soon, the batch goes to its log.
func (s *sender) await(o *fanoutOutput, b *ownedBatch) error {
	f := s.Fanout
	var timer *time.Timer
	var expired <-chan time.Time
	seen := 0
	for !o.offer(b) {
		starving, taken, stalled := f.starving(o)
		timeout := f.timeout
		if taken == 0 {
			timeout *= unreadTimeout
		}
		switch {
		case starving && stalled:
			return o.putAside(b)
		case starving && timer == nil:
			seen = taken
			timer = time.NewTimer(timeout)
			defer timer.Stop()
			expired = timer.C
		}
		select {
		case <-s.changed:
		case <-expired:
			if !f.stall(o, seen) {
				_, seen, _ = f.starving(o)
			}
			timer.Reset(timeout)
		case <-s.ctx.Done():
			return execerr.Canceled(s.ctx)
		}
	}
	return nil
}

// starving reports whether an output other than o has nothing to read, how many
// batches o has taken, and whether it is known not to take more.
func (f *Fanout) starving(o *fanoutOutput) (starving bool, taken int, stalled bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, other := range f.outputs {
		starving = starving || other != o && other.waiting && !other.left.Load()
	}
	return starving, o.taken, o.stalledAt == o.taken
}

// stall notes that an output has taken nothing since it had taken seen batches.
func (f *Fanout) stall(o *fanoutOutput, seen int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o.taken != seen {
		return false
	}
	o.stalledAt = seen
	return true
}

// wakeSenders tells the senders that an output has changed; the fanout's mutex is held.
func (f *Fanout) wakeSenders() {
	for _, s := range f.senders {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
}

// fanoutOutput is one consuming end: a queue, and a log for what comes when the
// queue is full and may not hold the others up. While the log has batches that
// were not read, all that comes goes there.
type fanoutOutput struct {
	fanout *Fanout
	wake   chan struct{} // a token when there may be something new
	closed bool          // of the consumer alone, like the next three
	last   *ownedBatch
	at     int               // rows of last that were read
	rows   columnar.Unpacker // of last
	cursor spill.LogCursor
	packs  atomic.Bool // the consumer takes packed rows
	left   atomic.Bool // it is not interested any more; set under the fanout's mutex

	// Guarded by the fanout's mutex.
	queue     []*ownedBatch
	queued    int64 // bytes of queue
	logged    int   // entries of the log that were not read
	waiting   bool  // the consumer has nothing to read
	taken     int   // batches, in all
	stalledAt int   // of taken, when the producer gave up waiting

	// aside guards the log while both sides use it. It is taken alone.
	aside chan struct{}
	log   *spill.Log // nil until it is needed
	read  int        // entries of the log that were read
	toLog columnar.Unpacker
}

// offer puts a batch into the queue, or drops it where nobody wants it. It
// reports whether that is done.
func (o *fanoutOutput) offer(b *ownedBatch) bool {
	f := o.fanout
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case o.left.Load():
		b.release()
	case o.logged == 0 && len(o.queue) < f.limit && o.queued < f.queueBytes():
		o.queued += b.bytes
		o.queue = append(o.queue, b)
		o.notify()
	default:
		return false
	}
	return true
}

// notify wakes the consumer; the fanout's mutex is held.
func (o *fanoutOutput) notify() {
	o.waiting = false
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// putAside adds a batch to the log.
func (o *fanoutOutput) putAside(b *ownedBatch) error {
	f := o.fanout
	o.aside <- struct{}{}
	defer func() { <-o.aside }()
	if o.left.Load() {
		b.release()
		return nil
	}
	if o.log == nil {
		o.log = spill.NewLog("an exchange", o.Schema(), f.env)
		o.log.ShareMemory(len(f.outputs), mem.QueueShare(f.env.Budget))
	}
	if err := o.log.Append(o.toLog.Rows(&b.batch, 0, b.batch.Len)); err != nil {
		return err
	}
	b.release()
	f.mu.Lock()
	defer f.mu.Unlock()
	o.logged++
	o.notify()
	return nil
}

func (o *fanoutOutput) Schema() *arrow.Schema { return o.fanout.schema }

// Next returns as many rows as operators like to work on of what was sent, so that they
// find in the processor's cache what was unpacked for them. What was put aside comes whole.
func (o *fanoutOutput) Next(ctx context.Context) (*columnar.Batch, error) {
	if o.last == nil || o.at == o.last.batch.Len {
		b, err := o.receive(ctx)
		if b != nil || err != nil || o.last == nil {
			return b, err
		}
	}
	from := o.at
	o.at = min(from+threshold.BatchRows.Int(), o.last.batch.Len)
	return o.rows.Rows(&o.last.batch, from, o.at), nil
}

// Buffered implements operator.Buffered.
func (o *fanoutOutput) Buffered() bool { return o.last != nil && o.at < o.last.batch.Len }

// NextPacked is Next for a consumer that takes rows as they were sent, all at once.
func (o *fanoutOutput) NextPacked(ctx context.Context) (*columnar.PackedBatch, error) {
	o.packs.Store(true)
	b, err := o.receive(ctx)
	switch {
	case err != nil:
		return nil, err
	case b != nil:
		return &columnar.PackedBatch{Batch: *b}, nil
	case o.last == nil:
		return nil, nil
	}
	o.at = o.last.batch.Len
	batch := o.last.batch // a copy of the header for each consumer
	return &batch, nil
}

// receive takes what was sent next into last, or returns it if it was put aside. At the
// end there is neither.
func (o *fanoutOutput) receive(ctx context.Context) (*columnar.Batch, error) {
	if o.closed {
		return nil, nil
	}
	o.fanout.begin()
	if err := o.drop(); err != nil {
		return nil, err
	}
	for {
		b, logged, over, err := o.take()
		switch {
		case b != nil:
			o.last, o.at = b, 0
			return nil, nil
		case logged:
			return o.fromLog()
		case over:
			return nil, err
		}
		select {
		case <-o.wake:
		case <-ctx.Done():
			return nil, execerr.Canceled(ctx)
		}
	}
}

// take is the next batch of the queue, or says that there is one in the log, or
// that the input is over. Otherwise the consumer waits from now on.
func (o *fanoutOutput) take() (b *ownedBatch, logged, over bool, err error) {
	f := o.fanout
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case len(o.queue) > 0:
		b = o.queue[0]
		o.queued -= b.bytes
		o.queue[0] = nil
		o.queue = o.queue[1:]
		o.taken++
	case o.logged > 0:
		o.logged--
		o.taken++
		logged = true
	case f.over:
		return nil, false, true, f.err
	default:
		o.waiting = true
	}
	f.wakeSenders()
	return b, logged, false, nil
}

// fromLog reads the next batch of the log.
func (o *fanoutOutput) fromLog() (*columnar.Batch, error) {
	o.aside <- struct{}{}
	e := o.log.Entry(o.read)
	o.cursor.Log = o.log
	o.read++
	<-o.aside
	return o.cursor.Load(e)
}

// drop gives back the batch that the consumer had last. A log that was read to
// its end gives its disk space back, too.
func (o *fanoutOutput) drop() error {
	if o.last != nil {
		o.last.release()
		o.last = nil
	}
	if o.cursor.Log == nil {
		return nil
	}
	o.cursor.Release()
	o.aside <- struct{}{}
	defer func() { <-o.aside }()
	if o.read == 0 {
		return nil
	}
	o.log.Release(o.read - 1)
	if o.read < o.log.Len() {
		return nil
	}
	o.read = 0
	return o.log.Reset()
}

func (o *fanoutOutput) Close() error {
	if o.closed {
		return nil
	}
	o.closed = true
	err := o.drop()
	f := o.fanout
	mem.Register(f.env.Budget, mem.Queues, -1)
	f.mu.Lock()
	f.open--
	last, running := f.open == 0, f.running
	o.left.Store(true)
	for _, b := range o.queue {
		b.release()
	}
	o.queue, o.logged = nil, 0
	f.wakeSenders()
	f.mu.Unlock()
	if e := o.forget(); err == nil {
		err = e
	}
	if !last {
		return err
	}
	f.cancel(operator.ErrStopped)
	if running {
		f.wg.Wait()
	} else if e := f.finish(); err == nil {
		err = e
	}
	return err
}

// forget gives up the log of an output that has left.
func (o *fanoutOutput) forget() error {
	o.aside <- struct{}{}
	defer func() { <-o.aside }()
	if o.log == nil {
		return nil
	}
	o.read = 0
	return o.log.Reset()
}

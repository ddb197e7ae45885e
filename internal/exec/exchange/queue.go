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

// spillAfter is how long a consumer may leave its queue full while another is starved, before its batches overflow to a
// log. For a consumer that has read nothing yet, the timeout is unreadTimeout times longer: it may be a join that is
// loading its build side, and copying its probe input would be wasted.
const (
	spillAfter    = 20 * time.Millisecond
	unreadTimeout = 10
)

// minMessageBytes is the smallest target size of a repartition's messages.
const minMessageBytes = 32 << 10

// queueBytes returns the size limit of one consumer's queue. The other half of the consumer's share is for batches that
// are being filled or read.
func (f *Fanout) queueBytes() int64 {
	return max(2*minMessageBytes, min(mem.QueueShare(f.env.Budget)/2, 16*vec.BatchBytes))
}

// messageBytes returns the target size of a repartition's messages.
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

// await delivers a batch to an output whose queue is full. It blocks as long as no other output is starved. A starved
// output may mean a deadlock, as between consumers that merge several producers. The batch then goes to o's overflow
// log, unless o resumes reading within the timeout.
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
			return o.appendToLog(b)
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

// starving reports whether an output other than o has nothing to read, how many batches o has taken, and whether o is
// marked as stalled.
func (f *Fanout) starving(o *fanoutOutput) (starving bool, taken int, stalled bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, other := range f.outputs {
		starving = starving || other != o && other.waiting && !other.left.Load()
	}
	return starving, o.taken, o.stalledAt == o.taken
}

// stall marks an output as stalled if it has still taken only seen batches.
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

// fanoutOutput is one consuming end: a bounded queue, and an overflow log for when a full queue must not block the
// other consumers. While the log has unread batches, all new ones are appended to it, which preserves their order.
type fanoutOutput struct {
	fanout *Fanout
	wake   chan struct{} // signalled when there may be a batch to read
	closed bool          // only the consumer uses this field and the next three
	last   *ownedBatch
	at     int               // rows of last that were read
	rows   columnar.Unpacker // of last
	cursor spill.LogCursor
	packs  atomic.Bool // the consumer takes packed rows
	left   atomic.Bool // the consumer needs no more rows; set under the fanout's mutex

	// Guarded by the fanout's mutex.
	queue     []*ownedBatch
	queued    int64 // bytes of queue
	logged    int   // entries of the log that were not read
	waiting   bool  // the consumer has nothing to read
	taken     int   // batches, in all
	stalledAt int   // the value of taken when the producer's wait timed out

	// logLock guards the log against concurrent use by producer and consumer. It is acquired before the fanout's mutex.
	logLock chan struct{}
	log     *spill.Log // nil until it is needed
	read    int        // entries of the log that were read
	toLog   columnar.Unpacker
}

// offer enqueues a batch, or drops it if the output is closed. It returns false if the batch must wait.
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

// appendToLog adds a batch to the overflow log.
func (o *fanoutOutput) appendToLog(b *ownedBatch) error {
	f := o.fanout
	o.logLock <- struct{}{}
	defer func() { <-o.logLock }()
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

// Next unpacks a message one batch at a time, so that the rows are still in the CPU cache when the consumer reads them.
// A batch from the overflow log is returned whole.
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

// receive moves the next queued message to o.last, or returns the next batch of the overflow log. At the end of the
// input it does neither.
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
			return o.readLog()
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

// take dequeues a batch, or reports that the log has one or that the input has ended. Otherwise it marks the consumer
// as waiting.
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

func (o *fanoutOutput) readLog() (*columnar.Batch, error) {
	o.logLock <- struct{}{}
	e := o.log.Entry(o.read)
	o.cursor.Log = o.log
	o.read++
	<-o.logLock
	return o.cursor.Load(e)
}

// drop releases the consumer's previous batch, and the disk space of a fully read log.
func (o *fanoutOutput) drop() error {
	if o.last != nil {
		o.last.release()
		o.last = nil
	}
	if o.cursor.Log == nil {
		return nil
	}
	o.cursor.Release()
	o.logLock <- struct{}{}
	defer func() { <-o.logLock }()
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
	if e := o.dropLog(); err == nil {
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

// dropLog releases the overflow log of a closed output.
func (o *fanoutOutput) dropLog() error {
	o.logLock <- struct{}{}
	defer func() { <-o.logLock }()
	if o.log == nil {
		return nil
	}
	o.read = 0
	return o.log.Reset()
}

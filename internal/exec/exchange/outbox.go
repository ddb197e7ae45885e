package exchange

import (
	"context"
	"sync"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

// buffer is a store with the account that holds its memory.
type buffer struct {
	store *rowstore.Store
	acct  *mem.Account
}

// outbox gathers the next message for some outputs: for one partition, or for all consumers
// of a broadcast. Several parts may fill it.
type outbox struct {
	to []*fanoutOutput

	mu     sync.Mutex
	buffer     // empty until the first row comes
	sent   int // rows
}

// wanted reports whether any output still reads, and whether any takes packed rows.
func (x *outbox) wanted() (read, packed bool) {
	for _, o := range x.to {
		if !o.left.Load() {
			read, packed = true, packed || o.packs.Load()
		}
	}
	return read, packed
}

// sender is one goroutine that puts rows into outboxes.
type sender struct {
	*Fanout
	ctx     context.Context
	changed chan struct{}     // signalled when an output's state changes
	full    []*fanoutOutput   // scratch of send
	recoder *rowstore.Recoder // nil before the first batch
}

// recode returns a batch with the dictionaries of the messages. It is valid until the next call.
func (s *sender) recode(b *columnar.Batch) *columnar.Batch {
	if s.recoder == nil {
		s.recoder = s.dictionaries.NewRecoder()
	}
	return s.recoder.Recode(b)
}

// put lets fill append to an outbox, and sends the message once it is large enough.
func (s *sender) put(x *outbox, fill func(*rowstore.Store) error) error {
	full, err := s.gather(x, fill)
	if err != nil || full.store == nil {
		return err
	}
	return s.sendBuffer(full, x.to)
}

// putRows is put for the rows of a batch that are at sel.
func (s *sender) putRows(x *outbox, b *columnar.Batch, sel []int32) error {
	return s.put(x, func(store *rowstore.Store) error { return store.Append(b.Cols, sel, b.Len) })
}

// gather is the part of put that holds the outbox's lock. It returns the buffer if that is full.
func (f *Fanout) gather(x *outbox, fill func(*rowstore.Store) error) (full buffer, err error) {
	read, packed := x.wanted()
	x.mu.Lock()
	defer x.mu.Unlock()
	if !read {
		x.discard()
		return buffer{}, nil
	}
	if x.store == nil {
		x.acct = f.account()
		x.store, err = rowstore.New(f.schema, x.acct)
		if err != nil {
			return buffer{}, err
		}
	}
	if x.store.Len() == 0 {
		// Rows are not packed for a consumer on this worker, which would only unpack them.
		x.store.Pack(packed)
		x.store.Share(f.dictionaries)
	}
	if err := fill(x.store); err != nil {
		return buffer{}, err
	}
	rows := threshold.RoutedRows.Int()
	least := rows
	if len(x.to) == len(f.outputs) { // Unpartitioned rows may feed a LIMIT, so the first ones are sent early.
		least = min(rows, max(x.sent, rows/4))
	}
	if x.store.Len() < least && x.store.Size() < f.messageBytes() {
		return buffer{}, nil
	}
	x.sent += x.store.Len()
	next := f.spare.take()
	if next.store == nil {
		next.acct = f.account()
		next.store = x.store.CloneEmptyIn(next.acct)
		if x.store.Len() >= rows {
			if err := next.store.Presize(x.store.Len() + x.store.Len()/4); err != nil {
				next.acct.Close()
				return buffer{}, err
			}
		}
	}
	full, x.buffer = x.buffer, next
	return full, nil
}

func (f *Fanout) account() *mem.Account { return mem.NewWorkingAccount(f.env.Budget, f.name) }

// discard drops the rows that were not sent.
func (x *outbox) discard() {
	if x.store != nil {
		x.acct.Close()
		x.buffer = buffer{}
	}
}

// flush sends what is left in an outbox, when no part fills it any more.
func (s *sender) flush(x *outbox) error {
	if x.store == nil || x.store.Len() == 0 {
		return nil
	}
	last := x.buffer
	x.buffer = buffer{}
	return s.sendBuffer(last, x.to)
}

// sendBuffer sends the rows of a buffer, and transfers ownership of its memory.
func (s *sender) sendBuffer(full buffer, to []*fanoutOutput) error {
	b := &ownedBatch{batch: full.store.PackedBatch(), buffer: full}
	if full.acct.Held() <= s.queueBytes() { // A store that grew for large rows is not reused.
		b.spare = &s.spare
	}
	return s.send(b, to)
}

// ownedBatch is a reference-counted batch. Its memory is reused once all outputs have released it.
type ownedBatch struct {
	batch  columnar.PackedBatch
	buffer               // backs the batch
	spare  *spareBuffers // the pool to which the buffer returns; nil leaves it to the garbage collector
	mu     sync.Mutex
	refs   int
	bytes  int64 // size of the buffer when the batch was sent
}

func (b *ownedBatch) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.assertInUse()
	b.refs--
	if b.refs > 0 || b.spare != nil && b.spare.put(b.buffer) {
		return
	}
	b.acct.Close()
}

// spareBuffers are buffers whose rows have been read. Filling them again saves
// allocating, clearing and growing memory for every batch.
type spareBuffers struct {
	limit int

	mu     sync.Mutex
	closed bool
	list   []buffer
}

// put keeps a buffer unless there are enough.
func (s *spareBuffers) put(b buffer) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.list) >= s.limit {
		return false
	}
	s.list = append(s.list, b)
	return true
}

// take returns an empty buffer, or one without a store if there is none.
func (s *spareBuffers) take() buffer {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.list)
	if n == 0 {
		return buffer{}
	}
	last := s.list[n-1]
	s.list = s.list[:n-1]
	last.store.Reset()
	return last
}

func (s *spareBuffers) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for _, spare := range s.list {
		spare.acct.Close()
	}
	s.list = nil
}

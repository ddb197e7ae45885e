package coordinator

import (
	"context"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/stmtstate"
	"skein/internal/exec/mem"
	"skein/internal/exec/spill"
	"skein/sqlstate"
)

// The bounds of a Spool.
const (
	spoolMemory = 1 << 20   // bytes in memory, unless one batch has more
	spoolDisk   = 512 << 20 // bytes on disk, before compression
	// parkAfter is how long a query keeps its admission while it waits for the reader.
	parkAfter = 100 * time.Millisecond
	// overflowAfter is how long the reader may be idle before the query's rows spill to disk.
	overflowAfter = time.Second
)

// Spool is a queue of batches between a query and a reader that may stall. A query that waits for its reader is parked.
// If the reader stays idle, the rows spill to a file, so that the query can finish and free its memory.
//
// One goroutine calls Put and then End. Another calls Next. Any goroutine may call Close, and one must.
type Spool struct {
	owner  *Coordinator
	schema *arrow.Schema
	whole  bool
	// The reader signals taken when it takes a batch or finds none. The query signals added.
	added, taken chan struct{}

	mu       sync.Mutex
	queue    []spooled
	memory   *exec.Account // nil until the first Put
	reserved int64
	log      *spill.Log // nil if the gateway cannot spill
	reader   spill.LogCursor
	written  int64 // bytes in log
	inLog    int   // unread batches in log
	lastRead time.Time
	starved  bool // the reader waits for a batch
	ended    bool
	closed   bool
	err      error // returned after the last batch
}

// spooled is a batch in memory, or else in the log.
type spooled struct {
	batch    *columnar.Batch
	reserved int64
	entry    spill.LogEntry
}

// NewSpool returns an empty Spool for a result with a public schema. With whole set, it never makes the query
// wait, and only the limits of spilling bound it.
func (c *Coordinator) NewSpool(schema *arrow.Schema, whole bool) *Spool {
	return &Spool{owner: c, schema: schema, whole: whole, added: make(chan struct{}, 1), taken: make(chan struct{}, 1), lastRead: time.Now()}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

var errSpoolClosed = sqlstate.New(sqlstate.QueryCanceled, "the result was closed")

// Put appends a batch, which must not be modified afterwards. ctx and state are those of the running statement.
func (s *Spool) Put(ctx context.Context, state stmtstate.State, b *columnar.Batch) error {
	var resume func() error
	for {
		stored, idle, err := s.store(state, b)
		if resume == nil && idle >= parkAfter && !s.whole { // After a stored batch, this lets waiting statements go first.
			resume = s.owner.Park(ctx, state)
		}
		if err == nil && !stored {
			err = s.awaitReader(ctx, idle)
		}
		switch {
		case err != nil:
			return err
		case stored && resume != nil:
			return s.readmit(ctx, resume)
		case stored:
			return nil
		}
	}
}

// awaitReader waits until the reader takes a batch, or has been idle for parkAfter or overflowAfter.
func (s *Spool) awaitReader(ctx context.Context, idle time.Duration) error {
	var deadline <-chan time.Time
	if idle < parkAfter {
		deadline = time.After(parkAfter - idle)
	} else if idle < overflowAfter {
		deadline = time.After(overflowAfter - idle)
	}
	select {
	case <-s.taken:
	case <-deadline:
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// readmit resumes a parked query. If admission refuses, it retries, and fails only once the reader needs more rows.
func (s *Spool) readmit(ctx context.Context, resume func() error) error {
	for {
		s.mu.Lock()
		needed := s.starved && len(s.queue) == 0
		s.mu.Unlock()
		if err := resume(); err == nil || needed {
			return err
		}
		if err := s.awaitReader(ctx, overflowAfter); err != nil {
			return err
		}
	}
}

// store appends a batch if there is room. It also returns how long the reader has been idle.
func (s *Spool) store(state stmtstate.State, b *columnar.Batch) (stored bool, idle time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false, 0, errSpoolClosed
	}
	if s.memory == nil {
		s.open(state)
	}
	if !s.starved {
		idle = time.Since(s.lastRead)
	}
	item, size := spooled{batch: b}, batchutil.VectorBytes(b.Cols)
	switch flat := flatBytes(b); {
	case (s.reserved == 0 || s.reserved+size <= spoolMemory) && s.memory.Reserve(size) == nil:
		item.reserved = size
	case s.whole && s.log == nil:
		if err := s.memory.Reserve(size); err != nil {
			return false, 0, err
		}
		item.reserved = size
	case s.whole || s.log != nil && len(s.queue) > 0 && idle >= overflowAfter && s.written+flat <= spoolDisk:
		if err := s.log.Append(b); err != nil && s.whole {
			return false, 0, err
		} else if err != nil { // The query waits instead, and the log takes nothing until it is reset.
			s.written = spoolDisk
			return false, idle, nil
		}
		item = spooled{entry: s.log.Entry(s.log.Len() - 1)}
		s.written += flat
		s.inLog++
	case len(s.queue) > 0: // An empty queue takes a batch even if the gateway has no memory left.
		return false, idle, nil
	}
	s.queue, s.reserved = append(s.queue, item), s.reserved+item.reserved
	signal(s.added)
	return true, idle, nil
}

// open creates the memory account and the spill log, under the limits of a statement.
func (s *Spool) open(state stmtstate.State) {
	cfg := &s.owner.cfg
	budget := mem.LimitSpill(s.owner.NewBudget(state), state.Settings.UserLimits().Spill.Value)
	s.memory = budget.Account("result")
	if cfg.SpillDir != "" {
		env := &exec.Env{Budget: budget, SpillDir: cfg.SpillDir, MaxSpill: cfg.Planner.MaxSpill}
		s.log = spill.NewLog("result", flightproto.PhysicalSchema(s.schema), env.Shared())
		s.log.ShareMemory(1, 0)
		s.reader.Log = s.log
	}
}

// flatBytes estimates the size of a batch without constants and dictionaries.
func flatBytes(b *columnar.Batch) int64 {
	width := batchutil.RowWidth(b.Cols...)
	for _, v := range b.Cols {
		if v.Const {
			width += int64(len(v.Data))
		}
	}
	return width * int64(b.Rows())
}

// End says that no batch follows. The reader gets err, which may be nil, after the last one.
func (s *Spool) End(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended, s.err = true, err
	signal(s.added)
}

// InMemory returns the unread batches without taking them. It reports false if some are on disk, or if the Spool is closed.
func (s *Spool) InMemory() (batches []*columnar.Batch, all bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inLog > 0 || s.closed {
		return nil, false
	}
	for _, item := range s.queue {
		batches = append(batches, item.batch)
	}
	return batches, true
}

// Evict moves the batches that are in memory to disk, as far as they fit. Call it only after End.
func (s *Spool) Evict() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, item := range s.queue {
		if item.batch == nil || item.batch.Rows() == 0 {
			continue
		}
		if s.log == nil || s.log.Append(item.batch) != nil {
			return
		}
		s.memory.Release(item.reserved)
		s.queue[i] = spooled{entry: s.log.Entry(s.log.Len() - 1)}
		s.reserved, s.written, s.inLog = s.reserved-item.reserved, s.written+flatBytes(item.batch), s.inLog+1
	}
}

// Next waits for a batch, which is valid until the next call. It returns nil after the last one.
func (s *Spool) Next(ctx context.Context) (*columnar.Batch, error) {
	for ctx.Err() == nil {
		if b, ready, err := s.take(); ready {
			return b, err
		}
		select {
		case <-s.added:
		case <-ctx.Done():
		}
	}
	return nil, context.Cause(ctx)
}

func (s *Spool) take() (b *columnar.Batch, ready bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer signal(s.taken)
	if s.closed {
		return nil, true, errSpoolClosed
	}
	if s.written > 0 && s.inLog == 0 {
		s.resetLog()
	}
	s.lastRead, s.starved = time.Now(), len(s.queue) == 0
	if s.starved {
		return nil, s.ended, s.err
	}
	item := s.queue[0]
	s.queue[0], s.queue = spooled{}, s.queue[1:]
	if item.batch != nil {
		s.memory.Release(item.reserved)
		s.reserved -= item.reserved
		return item.batch, true, nil
	}
	s.inLog--
	b, err = s.reader.Load(item.entry)
	return b, true, err
}

func (s *Spool) resetLog() {
	s.written = 0
	if s.log == nil {
		return
	}
	if err := s.log.Reset(); err != nil {
		s.owner.log.Warn("removing the file of a result failed", "err", err)
	}
}

// Close frees the memory and the file. Put and Next then fail. It may be called again.
func (s *Spool) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.memory != nil && !s.closed {
		s.memory.Close()
		s.resetLog()
	}
	s.closed, s.queue = true, nil
	signal(s.added)
	signal(s.taken)
}

package txn

import (
	"cmp"
	"context"
	"slices"
	"time"

	"skein/gateway/internal/stmtstate"
)

// CursorSet has the cursors and portals of a transaction, whose mutex guards it. Its exported methods do not need the
// statement lock.
type CursorSet struct {
	t    *Transaction
	open []*Cursor // by level
}

// Cursor is a member of a CursorSet. Its query runs beside the transaction's statements.
type Cursor struct {
	set      *CursorSet
	close    func()
	level    int
	hold     bool
	snapshot uint64 // at most that of its query; 0 unless that runs
}

// Add registers a cursor. close is called when the transaction ends, or is rolled back to a savepoint that exists now.
// If hold is set, a commit does not call it. close must not block.
func (s *CursorSet) Add(ctx context.Context, state stmtstate.State, hold bool, close func()) (*Cursor, error) {
	c := &Cursor{set: s, close: close, hold: hold}
	return c, s.t.withStatementLock(ctx, state, func(context.Context) error {
		s.t.mu.do(func() { c.level, s.open = len(s.t.levels)-1, append(s.open, c) })
		return nil
	})
}

// Touch restarts the transaction's idle time, for a client that still reads the rows of a query that has ended.
func (s *CursorSet) Touch() { s.t.mu.do(func() { s.t.idleSince = time.Now() }) }

// Run runs the cursor's query. The transaction may be idle meanwhile, and keeps what the query has yet to read.
func (c *Cursor) Run(query func() error) error {
	t := c.set.t
	now := t.manager.cluster.Clock.Now()
	t.mu.do(func() { c.snapshot = now })
	defer t.mu.do(func() { c.snapshot = 0 })
	return query()
}

// Remove unregisters a closed cursor. c may be nil.
func (c *Cursor) Remove() {
	if c != nil {
		c.set.remove(func(other *Cursor) bool { return other == c })
	}
}

func (s *CursorSet) remove(which func(*Cursor) bool) {
	s.t.mu.do(func() { s.open = slices.DeleteFunc(s.open, which) })
}

// committed unregisters the WITH HOLD cursors, which outlive a commit.
func (s *CursorSet) committed() { s.remove(func(c *Cursor) bool { return c.hold }) }

// undo closes the cursors of the levels from at on.
func (s *CursorSet) undo(at int) {
	var closing []*Cursor
	s.t.mu.do(func() {
		for n := len(s.open); n > 0 && s.open[n-1].level >= at; n-- {
			closing, s.open = append(closing, s.open[n-1]), s.open[:n-1]
		}
	})
	for _, c := range closing {
		c.close()
	}
}

// merge moves the cursors of the levels from at on into the one before.
func (s *CursorSet) merge(at int) {
	s.t.mu.do(func() {
		for _, c := range s.open {
			c.level = min(c.level, at-1)
		}
	})
}

// oldest returns the oldest among a snapshot and those of the running queries. 0 stands for none. The caller holds the mutex.
func (s *CursorSet) oldest(snapshot uint64) uint64 {
	for _, c := range s.open {
		snapshot = min(cmp.Or(snapshot, c.snapshot), cmp.Or(c.snapshot, snapshot))
	}
	return snapshot
}

package txn

import (
	"cmp"
	"context"
	"slices"
)

// Cursor is a cursor or a portal of a transaction. Its query runs beside the transaction's statements.
type Cursor struct {
	t     *Transaction
	close func()
	// The transaction's mutex guards these.
	level    int
	hold     bool
	running  bool
	snapshot uint64 // at most that of its query
}

// cursors are those of a transaction. Its mutex guards them.
type cursors []*Cursor

// AddCursor has close called when the transaction ends, or is rolled back to a savepoint that exists now. With
// hold set, a commit does not call it. Close must not block.
func (t *Transaction) AddCursor(ctx context.Context, hold bool, close func()) (*Cursor, error) {
	c := &Cursor{t: t, close: close, hold: hold}
	return c, t.inTurn(ctx, func(context.Context) error {
		t.mu.do(func() { c.level, t.cursors = len(t.levels)-1, append(t.cursors, c) })
		return nil
	})
}

// Run runs the cursor's query. The transaction may be idle meanwhile, and keeps what the query has yet to read.
func (c *Cursor) Run(query func() error) error {
	now := c.t.manager.cluster.Clock.Now()
	c.t.mu.do(func() { c.running, c.snapshot = true, now })
	defer c.t.mu.do(func() { c.running = false })
	return query()
}

// Remove makes the transaction forget a cursor that was closed. C may be nil.
func (c *Cursor) Remove() {
	if c != nil {
		c.t.mu.do(func() { c.t.cursors = slices.DeleteFunc(c.t.cursors, func(other *Cursor) bool { return other == c }) })
	}
}

// closeCursors closes the cursors of the levels from at on. The caller has the turn.
func (t *Transaction) closeCursors(at int) {
	var closing cursors
	t.mu.do(func() {
		for n := len(t.cursors); n > 0 && t.cursors[n-1].level >= at; n-- {
			closing, t.cursors = append(closing, t.cursors[n-1]), t.cursors[:n-1]
		}
	})
	for _, c := range closing {
		c.close()
	}
}

// merge moves the cursors of the levels from at on into the one before.
func (all cursors) merge(at int) {
	for _, c := range all {
		c.level = min(c.level, at-1)
	}
}

// committed forgets the cursors that outlive a commit.
func (all *cursors) committed() {
	*all = slices.DeleteFunc(*all, func(c *Cursor) bool { return c.hold })
}

// oldest returns the oldest among a snapshot and those of the running queries. 0 stands for none.
func (all cursors) oldest(snapshot uint64) uint64 {
	for _, c := range all {
		if c.running {
			snapshot = min(cmp.Or(snapshot, c.snapshot), c.snapshot)
		}
	}
	return snapshot
}

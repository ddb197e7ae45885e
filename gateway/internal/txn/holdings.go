package txn

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
)

// Holding is what a transaction has locked, and what it waits for. The metadata has its Exclusive locks.
type Holding struct {
	ID  string `json:"id"`
	PID uint32 `json:"pid,omitempty"` // of its session
	// Tables are those in which it has changed or locked rows.
	Tables []catalog.TableID `json:"tables,omitempty"`
	// Awaited are the tables for whose Write lock it waits, or for whose Exclusive lock if Exclusive is set.
	Awaited   []catalog.TableID `json:"awaited,omitempty"`
	Exclusive bool              `json:"exclusive,omitempty"`
	// Blockers are the transactions that it is known to wait for. Without Awaited, it waits for their rows or keys.
	Blockers []string `json:"blockers,omitempty"`
	// Since is when its statement began.
	Since time.Time `json:"since,omitzero"`
}

// Waits reports whether the transaction waits for a lock.
func (h Holding) Waits() bool { return len(h.Awaited)+len(h.Blockers) > 0 }

// shownWait has the details of a wait that only Holdings needs.
type shownWait struct {
	pid      uint32
	table    catalog.TableID  // of the last request for a lock
	closing  []*catalog.Table // whose writers it waits for
	excludes bool             // the statement needs Exclusive locks
	blockers []string         // if LockSet.blocked is set
}

// Holdings describes the open transactions.
func (m *Manager) Holdings(ctx context.Context) (list []Holding) {
	m.RefreshWaits(ctx)
	for _, t := range m.transactions() {
		t.mu.do(func() {
			l := &t.Locks
			h := Holding{ID: t.id, PID: l.shown.pid, Exclusive: l.shown.excludes, Since: t.writing}
			for _, written := range t.writtenVersions.list {
				h.Tables = append(h.Tables, written.ID)
			}
			if l.blocked {
				h.Blockers = l.shown.blockers
			}
			switch {
			case l.waitsFor != "":
				h.Awaited, h.Blockers = []catalog.TableID{l.shown.table}, []string{l.waitsFor}
			case l.preempt != nil && (l.queued || l.blocked):
				for _, table := range l.shown.closing {
					h.Awaited = append(h.Awaited, table.ID)
				}
			case l.queued:
				h.Awaited = []catalog.TableID{l.shown.table}
			case l.shown.table != 0 && (l.blocked || t.autocommit):
				h.Tables = append(h.Tables, l.shown.table)
			}
			slices.Sort(h.Tables)
			h.Tables = slices.Compact(h.Tables)
			list = append(list, h)
		})
	}
	return list
}

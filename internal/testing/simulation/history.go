package simulation

import (
	"time"

	"skein/catalog"
)

// history records what clients have written and read.
type history struct {
	setUp time.Duration // when the tables had their first rows

	lastID    int64
	writes    []*write
	snapshots []*snapshot
	// timeMoved says that the cluster's time is no longer that of the clients.
	timeMoved bool

	posts       []post
	retired     map[catalog.TableID]time.Duration // when a client learned that a table is no longer inbox
	generations []generation
}

// write is a transaction that leaves its id in the first column of a table.
type write struct {
	id           int64
	table        string
	outcome      outcome
	began, ended time.Duration
}

func (h *history) nextID() int64 {
	h.lastID++
	return h.lastID
}

func (s *simulation) begin(table string) *write {
	w := &write{id: s.history.nextID(), table: table, outcome: unknown, began: s.now()}
	s.history.writes = append(s.history.writes, w)
	return w
}

// finish records the answer to a write, and returns it.
func (s *simulation) finish(w *write, answer error) error {
	w.outcome, w.ended = outcomeOf(answer), s.now()
	return answer
}

// acknowledgedBefore reports whether the client knew of the commit before a time.
func (w *write) acknowledgedBefore(t time.Duration) bool {
	return w.outcome == committed && w.ended < t
}

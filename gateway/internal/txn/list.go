package txn

import (
	"cmp"
	"context"
	"slices"
	"time"

	"skein/gateway/internal/presence"
	"skein/sqlstate"
)

// Status describes an open transaction.
type Status struct {
	ID, User string
	State    string // active, idle, waiting or aborted
	Started  time.Time
	ReadOnly bool
	Written  int64 // rows, including those that were undone
}

// RefreshWaits asks the workers which transactions wait, so that List is up to date.
func (m *Manager) RefreshWaits(ctx context.Context) {
	writes := func(t *Transaction) (writing bool) {
		t.mu.do(func() { writing = t.cancel != nil })
		return writing
	}
	if slices.ContainsFunc(m.transactions(), writes) {
		m.round(ctx)
	}
}

// List returns the open transactions, the oldest first.
func (m *Manager) List() (list []Status) {
	for _, t := range m.transactions() {
		t.mu.do(func() {
			s := Status{ID: t.id, User: t.user.User, State: "idle", Started: t.started, ReadOnly: t.readOnly, Written: t.collector.written}
			switch {
			case t.failure != nil || t.postgres.failed != nil:
				s.State = "aborted"
			case t.Locks.blocked || t.Locks.queued || t.Locks.waitsFor != "":
				s.State = "waiting"
			case t.running > 0 || t.cancel != nil:
				s.State = "active"
			}
			list = append(list, s)
		})
	}
	slices.SortFunc(list, func(a, b Status) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// Cancel aborts the transaction with an id, and reports whether it was open. Only a superuser
// may abort that of another user.
func (m *Manager) Cancel(ctx context.Context, id string) (bool, error) {
	t := m.byID(id)
	if t == nil {
		return false, nil
	}
	if who := m.cluster.Signer.Caller(ctx); !who.Superuser && who.Account() != t.user.Account() {
		return false, sqlstate.New(sqlstate.InsufficientPrivilege, "transaction %s is another user's", id).
			WithHint("Only its user or a superuser may cancel it.")
	}
	t.FailNext(sqlstate.New(sqlstate.QueryCanceled, "the transaction was aborted by skein.cancel_query").
		WithHint("Roll back, and run the transaction again."))
	return true, nil
}

// Disconnected counts the transactions that hold locks while their clients have yet to reconnect.
func (m *Manager) Disconnected() (n int) {
	for _, t := range m.transactions() {
		t.mu.do(func() {
			if t.failure == nil && t.active() && t.Client.Status() == presence.Disconnected {
				n++
			}
		})
	}
	return n
}

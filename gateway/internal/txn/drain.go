package txn

import (
	"context"
	"slices"
	"time"

	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

const (
	// unusedTimeout is how long Drain waits for the first statement of a transaction. A driver without autocommit
	// always has an unused transaction open.
	unusedTimeout = time.Second
	drainPoll     = 10 * time.Millisecond
)

// Drain refuses new transactions. It returns when the admitted requests and the clients' transactions have ended, or ctx does.
func (m *Manager) Drain(ctx context.Context) {
	m.draining.Store(true)
	for ctx.Err() == nil && (m.admitted.Load() > 0 || slices.ContainsFunc(m.transactions(), (*Transaction).blocksDrain)) {
		retry.Sleep(ctx, drainPoll)
	}
}

// Draining reports whether Drain was called.
func (m *Manager) Draining() bool { return m.draining.Load() }

// request is a request that Admit has accepted. One goroutine runs it.
type request struct {
	late  bool     // it arrived after Drain, in an open transaction
	begun []string // the ids of the transactions that a late request has begun
}

type requestKey struct{}

// Admit begins a request that a shutdown must not interrupt halfway: a script, or a write whose result takes a second
// call. The request is either refused at once or allowed to finish. open is the client's transaction, or nil. The
// caller calls done when the request has ended. Calls may nest.
func (m *Manager) Admit(ctx context.Context, open *Transaction) (_ context.Context, done func(), err error) {
	if ctx.Value(requestKey{}) != nil {
		return ctx, func() {}, nil
	}
	m.admitted.Add(1) // Count before checking Draining, so that either Drain sees the request or the request sees Drain.
	r := &request{late: m.Draining()}
	done = func() {
		for _, id := range r.begun {
			if t := m.byID(id); t != nil && !t.Ended() {
				t.FailNext(errStopping())
			}
		}
		m.admitted.Add(-1)
	}
	if r.late && open == nil {
		done()
		return nil, nil, errStopping()
	}
	return context.WithValue(ctx, requestKey{}, r), done, nil
}

// RefuseIfStopping aborts a client's new transaction if Drain was called. A transaction that an admitted request has
// begun lasts at least until that request ends.
func (m *Manager) RefuseIfStopping(ctx context.Context, t *Transaction) {
	switch r, admitted := ctx.Value(requestKey{}).(*request); {
	case admitted && r.late:
		r.begun = append(r.begun, t.id)
	case !admitted && m.Draining():
		t.FailNext(errStopping())
	}
}

func errStopping() error {
	return sqlstate.New(sqlstate.CannotConnectNow, "the gateway is stopping, and begins no transaction").
		WithHint("Connect to another gateway, and run the transaction there.")
}

// blocksDrain reports whether the transaction belongs to a client that would lose work if it were aborted.
func (t *Transaction) blocksDrain() bool {
	t.manager.mu.Lock()
	named := t.handle != ""
	t.manager.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	used := t.Snapshot.at != 0 || t.running > 0 || t.collector.written > 0 || t.Catalog.preview != nil
	return (named || t.attached) && t.failure == nil && (used || time.Since(t.idleSince) < unusedTimeout)
}

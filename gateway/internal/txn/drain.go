package txn

import (
	"context"
	"slices"
	"time"

	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

const (
	// unusedTimeout is for how long Drain expects the first statement of a transaction. A driver
	// without autocommit always has one open.
	unusedTimeout = time.Second
	drainPoll     = 10 * time.Millisecond
)

// Drain refuses new transactions. It returns when the admitted requests and the clients' transactions have ended, or ctx does.
func (m *Manager) Drain(ctx context.Context) {
	m.draining.Store(true)
	for ctx.Err() == nil && (m.admitted.Load() > 0 || slices.ContainsFunc(m.transactions(), (*Transaction).worthWaiting)) {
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

// Admit begins a request that a stop must not cut in two: a script, or a write whose result takes a
// second call. It is refused as a whole, or not at all. open is the client's transaction, or nil.
// The caller calls done when the request has ended. Calls may nest.
func (m *Manager) Admit(ctx context.Context, open *Transaction) (_ context.Context, done func(), err error) {
	if ctx.Value(requestKey{}) != nil {
		return ctx, func() {}, nil
	}
	m.admitted.Add(1) // First, so that Drain sees every request that has not seen it.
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

// RefuseIfStopping aborts a client's new transaction once Drain was called. One that an admitted
// request has begun lasts at least as long as that.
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

// worthWaiting reports whether a client has the transaction, and would lose work with it.
func (t *Transaction) worthWaiting() bool {
	t.manager.mu.Lock()
	named := t.handle != ""
	t.manager.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	used := t.Snapshot.at != 0 || t.running > 0 || t.collector.written > 0 || t.Catalog.preview != nil
	return (named || t.attached) && t.failure == nil && (used || time.Since(t.idleSince) < unusedTimeout)
}

package txn

import (
	"cmp"
	"context"
	"sync"
	"time"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

const (
	// heartbeatInterval is the period of heartbeats and of deadlock detection.
	heartbeatInterval = 500 * time.Millisecond
	keepTimeout       = 2 * time.Second
	// abandonAfter is the idle time after which a transaction without a session is rolled back.
	abandonAfter = time.Hour
)

// Run keeps the open transactions alive on the workers, resolves deadlocks and aborts idle
// transactions. When ctx ends, it rolls back those that are left.
func (m *Manager) Run(ctx context.Context) {
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			m.round(ctx)
		case <-ctx.Done():
			for _, t := range m.transactions() {
				t.Abandon()
			}
			return
		}
	}
}

// Announce returns a timestamp, after the workers have received the older snapshots of all open transactions. It waits
// two heartbeat intervals for the reports of other gateways.
func (m *Manager) Announce(ctx context.Context) (uint64, error) {
	now := m.cluster.Clock.Now()
	if !m.cluster.Alone() {
		retry.Sleep(ctx, 2*heartbeatInterval)
	}
	m.round(ctx)
	return now, context.Cause(ctx)
}

// round sends a heartbeat, and a second one to confirm a deadlock.
func (m *Manager) round(ctx context.Context) {
	m.heartbeatMu.Lock()
	defer m.heartbeatMu.Unlock()
	unconfirmed := m.heartbeat(ctx)
	if unconfirmed && ctx.Err() == nil {
		m.heartbeat(ctx)
	}
}

// heartbeat reports the open transactions to the workers, and breaks the deadlocks in their replies. It returns true if a
// statement has become a victim for the first time: see waitGraph.
func (m *Manager) heartbeat(ctx context.Context) (unconfirmed bool) {
	began, open, request := time.Now(), m.transactions(), &pb.KeepRequest{Gateway: m.name}
	request.OldestSnapshot = m.cluster.Reads.Oldest(began)
	for _, t := range open {
		if snapshot, active := t.expire(began); active {
			request.Open = append(request.Open, t.id)
			t.mu.do(func() {
				if t.Locks.waitsFor != "" {
					request.Waits = append(request.Waits, &pb.KeepResponse_Wait{Waiter: t.id, Holder: t.Locks.waitsFor})
				}
			})
			request.OldestSnapshot = min(cmp.Or(request.OldestSnapshot, snapshot), cmp.Or(snapshot, request.OldestSnapshot))
		}
	}
	holds := len(request.Open) > 0 || request.OldestSnapshot != 0
	if !holds && !m.reported {
		return false
	}
	m.reported = holds
	var workers []string
	for _, n := range m.cluster.Current().Meta.InUse() {
		workers = append(workers, n.FlightAddress)
	}
	graph := m.sendKeep(ctx, workers, request)
	for _, t := range open {
		t.mu.do(func() {
			if t.abortIfDoomed(); t.failure != nil { // It is about to free its locks, and so is in no deadlock.
				delete(graph, t.id)
			}
		})
	}
	spared := m.writeLockHolders()
	for _, t := range open {
		t.mu.do(func() {
			t.Locks.blocked = t.cancel != nil && t.writing.Before(began) && len(graph[t.id]) > 0
			t.Locks.shown.blockers = graph[t.id]
			switch {
			case !t.Locks.blocked || !graph.isVictim(t.id, spared):
			case !t.Locks.wasVictim:
				t.Locks.wasVictim = true
				unconfirmed = true
			case t.Locks.preempt != nil && !t.Locks.preempt.Swap(true): // Preempting the writers ends the deadlock, unless they are protected.
			default:
				t.cancel(sqlstate.New(sqlstate.Deadlock, "deadlock detected").
					WithDetail("The transaction waits for %s, which waits for it in turn.", graph[t.id][0]).WithHint("Roll back, and run the transaction again."))
			}
		})
	}
	return unconfirmed
}

// active reports whether the transaction may hold anything. It needs mu.
func (t *Transaction) active() bool {
	return t.Snapshot.at != 0 || t.cancel != nil || t.Catalog.preview != nil || len(t.Advisory.list) > 0
}

// holdsWithoutSession needs mu.
func (t *Transaction) holdsWithoutSession() bool {
	return !t.attached && t.failure == nil && t.active()
}

// HoldsLocks reports whether the transaction may have locks or a snapshot.
func (t *Transaction) HoldsLocks() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure == nil && t.active()
}

// expire ends a transaction that has been idle or without a client for too long. Otherwise it returns the snapshot
// that it needs, and whether the transaction may hold anything.
func (t *Transaction) expire(now time.Time) (snapshot uint64, active bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.abortIfDoomed()
	active = t.active()
	switch idle := now.Sub(t.idleSince); {
	case t.running > 0:
	case active && t.failure == nil && t.idleLimit > 0 && idle > t.idleLimit && !t.Advisory.mayIdle():
		t.failure = sqlstate.New(sqlstate.IdleTransaction, "the transaction was aborted after it had been idle for %s", t.idleLimit).
			WithHint("Roll back, and run the transaction again. idle_in_transaction_session_timeout sets the limit.")
		if time.Duration(t.ceiling.Value) == t.idleLimit {
			t.failure = sqlstate.New(sqlstate.IdleTransaction, "the transaction was aborted after it had been idle for longer than the limit %s", t.ceiling).
				WithHint("Roll back, and run the transaction again. A superuser can change the limit with ALTER ROLE.")
		}
		t.manager.background.Go(func() { t.abort(nil, false) })
	case t.holdsWithoutSession() && t.Client.Status().Absent():
		t.failure = sqlstate.New(sqlstate.IdleTransaction, "the transaction was aborted because its client did not reconnect in time").
			WithHint("Roll back, and run the transaction again. disconnect_grace sets the limit.")
		t.manager.background.Go(func() { t.abort(nil, false) })
	case !t.attached && idle > max(abandonAfter, t.idleLimit) && (!active || t.idleLimit > 0):
		t.Abandon()
	}
	if t.running == 0 && !KeepsSnapshot(t.Snapshot.isolation) { // Its next statement takes a new one.
		return t.Cursors.oldest(0), active
	}
	return t.Cursors.oldest(t.Snapshot.at), active
}

// sendKeep sends a skein.keep request to workers, and merges the wait-for edges of those that answer.
func (m *Manager) sendKeep(ctx context.Context, workers []string, request *pb.KeepRequest) waitGraph {
	if len(workers) == 0 {
		return nil
	}
	var err error
	request.Authorization, err = m.cluster.Signer.SignOwn(flightproto.SubjectKeep)
	if err != nil {
		m.log.Warn("signing the heartbeat of open transactions failed", "err", err)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	responses := make([]*pb.KeepResponse, len(workers))
	var sent sync.WaitGroup
	for i, addr := range workers {
		sent.Go(func() {
			if conn, err := m.cluster.Workers().Conn(addr); err == nil {
				responses[i], _ = conn.Keep(ctx, request) // A heartbeat is repeated, and locks expire.
			}
		})
	}
	sent.Wait()
	graph := waitGraph{}
	for _, response := range responses {
		for _, w := range response.GetWaits() {
			graph[w.GetWaiter()] = append(graph[w.GetWaiter()], w.GetHolder())
		}
	}
	return graph
}

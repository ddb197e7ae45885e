package sessionctx

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/session"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
)

const (
	// cleanupInterval is the longest interval at which idle sessions are ended and the lease is renewed.
	cleanupInterval = 15 * time.Second
	// leaseReserve is how much of the lease must remain for a temporary table to be created.
	leaseReserve = metastore.GatewayLeaseLife * 3 / 4
	// leaseMargin is how long before its end the lease counts as expired, because the meta group has another clock.
	leaseMargin = metastore.GatewayLeaseLife / 4
)

// cleaner ends idle sessions, and drops the temporary tables of ended sessions. It also renews the gateway's lease in
// the meta group, which drops all temporary tables of the gateway when that lease expires.
type cleaner struct {
	cluster *cluster.Client
	log     *slog.Logger
	id      string // of this gateway, as the owner of temporary tables
	wake    chan struct{}

	mu     sync.Mutex
	until  time.Time       // the end of the lease, zero before the first
	ending map[string]bool // names of sessions whose tables are to be dropped
	lapses int             // counts the renewals that came too late
	// holders has the sessions that were last seen with temporary objects, each with lapses at that time.
	holders map[*session.Session]int
}

func newCleaner(client *cluster.Client, log *slog.Logger) *cleaner {
	return &cleaner{
		cluster: client, log: log, id: cluster.NewID(), wake: make(chan struct{}, 1),
		ending: make(map[string]bool), holders: make(map[*session.Session]int),
	}
}

// run works until ctx ends.
func (k *cleaner) run(ctx context.Context, store *session.Manager, idle time.Duration) {
	ticker := time.NewTicker(max(min(cleanupInterval, idle/4), time.Millisecond))
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			store.Sweep()
			if store.HoldsTables() {
				if err := k.ensureLease(ctx); err != nil && ctx.Err() == nil {
					k.log.Warn("the lease on the sessions' temporary tables could not be renewed", "err", err)
				}
			}
		case <-k.wake:
		}
		k.drop(ctx)
	}
}

// scheduleDrop makes run drop the temporary tables of an ended session, with retries until that succeeds.
func (k *cleaner) scheduleDrop(s *session.Session) {
	if !s.Temporary() {
		return
	}
	k.mu.Lock()
	k.ending[s.Name] = true
	delete(k.holders, s)
	k.mu.Unlock()
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// drop drops the tables of ended sessions. After a failure, the next round retries.
func (k *cleaner) drop(ctx context.Context) {
	k.mu.Lock()
	var names []string
	for name := range k.ending {
		names = append(names, name)
	}
	k.mu.Unlock()
	for _, name := range names {
		if err := k.end(ctx, name); err != nil {
			k.log.Warn("the temporary tables of a session that has ended could not be dropped yet", "err", err)
			return
		}
		k.mu.Lock()
		delete(k.ending, name)
		k.mu.Unlock()
	}
}

// end drops the tables of one session, or of all with an empty name.
func (k *cleaner) end(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.MetaTimeout)
	defer cancel()
	var reply metastore.TableReply
	return k.cluster.Meta(ctx, metastore.EndSessions{Gateway: k.id, Session: name}, &reply)
}

// close drops the tables of all sessions.
func (k *cleaner) close(ctx context.Context) {
	k.mu.Lock()
	leased := !k.until.IsZero()
	k.mu.Unlock()
	if !leased {
		return
	}
	if err := k.end(ctx, ""); err != nil {
		k.log.Warn("temporary tables are left to be dropped when the gateway's lease ends", "err", err)
	}
}

func (k *cleaner) renewLease(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.MetaTimeout)
	defer cancel()
	until := walltime.Now().Add(metastore.GatewayLeaseLife) // The monotonic clock stands still while a laptop sleeps.
	var reply metastore.TableReply
	err := k.cluster.Meta(ctx, metastore.LeaseGateway{Gateway: k.id, UntilUnixMS: until.UnixMilli()}, &reply)
	if err != nil {
		return err
	}
	k.mu.Lock()
	late := k.expired()
	k.mu.Unlock()
	if late { // The metadata must show any drop before lostObjects trusts the lease again.
		if _, err := k.cluster.Fresh(ctx); err != nil {
			return err
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if late {
		k.lapses++
	}
	if until.After(k.until) {
		k.until = until
	}
	return nil
}

// expired needs mu.
func (k *cleaner) expired() bool { return !k.until.IsZero() && walltime.Until(k.until) < leaseMargin }

// lostObjects reports whether the temporary objects of a session have vanished while the lease was expired.
func (k *cleaner) lostObjects(s *session.Session, hasObjects func(*session.Session) bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch lapses, had := k.holders[s]; {
	case s.Closed():
	case hasObjects(s):
		k.holders[s] = k.lapses
	case had && (lapses != k.lapses || k.expired()):
		return true
	default:
		delete(k.holders, s)
	}
	return false
}

// ensureLease renews the lease unless more than leaseReserve remains.
func (k *cleaner) ensureLease(ctx context.Context) error {
	k.mu.Lock()
	enough := walltime.Until(k.until) > leaseReserve
	k.mu.Unlock()
	if enough {
		return nil
	}
	return k.renewLease(ctx)
}

// temporaryOf returns the owner mark of a session's temporary tables.
func (m *Manager) temporaryOf(s *session.Session) *catalog.Temporary {
	return &catalog.Temporary{Gateway: m.cleaner.id, Session: s.Name}
}

func (m *Manager) hasTemporaryObjects(s *session.Session) bool {
	if !s.Temporary() {
		return false
	}
	meta, schema := m.cluster.Current().Meta, m.temporaryOf(s).TempSchema()
	return len(metastore.TablesIn(meta, schema))+len(metastore.ViewsIn(meta, schema))+len(metastore.SequencesIn(meta, schema)) > 0 ||
		slices.ContainsFunc(meta.Objects, func(o *catalog.Object) bool { return o.Schema == schema })
}

// checkTemporary ends a session whose temporary objects the meta group has dropped, because their names could now stand
// for permanent ones. The session may be nil.
func (m *Manager) checkTemporary(s *session.Session) error {
	if s == nil || !s.Temporary() || !m.cleaner.lostObjects(s, m.hasTemporaryObjects) {
		return nil
	}
	lost := sqlstate.New(sqlstate.SessionExpired, "the session has ended, because its temporary tables were dropped").
		WithDetail("Its gateway was paused or cut off for longer than %s.", metastore.GatewayLeaseLife).
		WithHint("Roll back, and restore the settings and temporary tables in a new session.")
	m.disconnect(s, lost)
	m.Terminate(s)
	return lost
}

// temporary prepares the call's session for a new temporary table, and returns the session and its owner mark.
func (m *Manager) temporary(ctx context.Context) (*session.Session, *catalog.Temporary, error) {
	opened, err := m.Require(ctx, "a temporary table")
	if err != nil {
		return nil, nil, err
	}
	// If this call has just created the session, nothing marks it as in use yet. Do so until ctx ends.
	context.AfterFunc(ctx, m.store.Begin(opened))
	if err := m.cleaner.ensureLease(ctx); err != nil {
		return nil, nil, err
	}
	opened.KeepTemporary()
	return opened, m.temporaryOf(opened), nil
}

// DropTemporary drops the temporary objects of a session that continues.
func (m *Manager) DropTemporary(ctx context.Context, s *session.Session) error {
	if !s.Temporary() {
		return nil
	}
	if err := m.cleaner.end(ctx, s.Name); err != nil {
		return err
	}
	_, err := m.cluster.Fresh(ctx)
	return err
}

// CheckOwner fails if a session ended while its temporary table was being created. It then schedules the table's
// removal. owner may be nil.
func (m *Manager) CheckOwner(owner *session.Session) error {
	if owner == nil || !owner.Closed() {
		return nil
	}
	m.cleaner.scheduleDrop(owner)
	return sqlstate.New(sqlstate.SessionExpired, "the session ended while its temporary table was being created")
}

// AssignOwner makes the caller's session the owner of a new temporary table and
// returns that session. For a permanent table it returns nil.
func (m *Manager) AssignOwner(ctx context.Context, t *catalog.Table, temporary bool) (*session.Session, error) {
	if !temporary {
		return nil, nil
	}
	owner, mark, err := m.temporary(ctx)
	if err == nil {
		t.Temporary, t.Schema = mark, mark.TempSchema()
	}
	return owner, err
}

// TemporaryOwner returns the owner mark of the caller's temporary tables, or nil if the caller has none.
func (m *Manager) TemporaryOwner(ctx context.Context) *catalog.Temporary {
	if found := m.find(ctx); found != nil && found.Temporary() {
		return m.temporaryOf(found)
	}
	return nil
}

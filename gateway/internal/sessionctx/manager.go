package sessionctx

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/gateway/internal/caller"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessiontrack"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/semantics"
)

// flushTimeout bounds the last writes of records. Without them, a busy client hears of a loss although it had no state.
const flushTimeout = 2 * time.Second

// Config configures a Manager.
type Config struct {
	Cluster *cluster.Client // reaches the meta group
	Logger  *slog.Logger    // must not be nil
	// AuditLogger records the changes of a session's role. It defaults to Logger.
	AuditLogger *slog.Logger
	// Transactions starts the transactions of sessions.
	Transactions *txn.Manager
	// Store configures the session store. Its Ended function runs before the session's temporary tables are dropped.
	Store session.Config
	// HoldsLocks reports whether a session has advisory locks.
	HoldsLocks func(*session.Session) bool
	// Disconnect closes the connection of a session, if it has one.
	Disconnect func(s *session.Session, cause error)
}

// Manager maps calls to sessions. It is safe for concurrent use.
type Manager struct {
	cluster    *cluster.Client
	store      *session.Manager
	txns       *txn.Manager
	idle       time.Duration // after which an unused session ends
	cleaner    *cleaner
	tracker    *sessiontrack.Tracker
	disconnect func(*session.Session, error)
	holdsLocks func(*session.Session) bool
	audit      *slog.Logger
	// plainScope is the scope of calls without a session.
	plainScope       *Scope
	postgresDefaults *session.Settings
	defaults         atomic.Pointer[userDefaults]
}

// New returns a Manager for a gateway that stops when life ends. The caller runs Run in the background.
func New(life context.Context, cfg Config) *Manager {
	m := &Manager{
		cluster: cfg.Cluster, txns: cfg.Transactions, idle: cfg.Store.Idle, audit: cmp.Or(cfg.AuditLogger, cfg.Logger),
		cleaner: newCleaner(cfg.Cluster, cfg.Logger), plainScope: plainScope(&cfg.Store.Defaults),
		holdsLocks: cfg.HoldsLocks, disconnect: cfg.Disconnect,
	}
	m.tracker = sessiontrack.New(sessiontrack.Config{
		Gateway: m.cleaner.id, Alone: cfg.Cluster.Alone(), Records: &metaRecords{cluster: cfg.Cluster}, Sessions: trackedSessions{m}, Life: life,
	})
	ended := cfg.Store.Ended
	cfg.Store.Ended = func(s *session.Session) {
		ended(s)
		m.cleaner.scheduleDrop(s)
	}
	m.store = session.NewManager(cfg.Store)
	m.postgresDefaults = m.store.Defaults().ForPostgreSQL()
	return m
}

// Run ends idle sessions, and maintains temporary tables and the clients' records, until ctx ends.
func (m *Manager) Run(ctx context.Context) {
	var tracking sync.WaitGroup
	tracking.Go(func() { m.tracker.Run(ctx) })
	m.cleaner.run(ctx, m.store, m.idle)
	tracking.Wait()
}

// Close updates the clients' records, and drops the temporary tables of all sessions. Call it after Run has returned.
func (m *Manager) Close(ctx context.Context) {
	flushing, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	m.tracker.Close(flushing)
	m.cleaner.close(ctx)
}

// Terminate ends a session against its client's will. The client's next call reports that.
func (m *Manager) Terminate(s *session.Session) {
	m.tracker.Terminate(s)
	m.store.Close(s)
}

// Count returns the number of open sessions.
func (m *Manager) Count() int { return m.store.Count() }

// Begin keeps a session from expiring until end is called.
func (m *Manager) Begin(s *session.Session) (end func()) {
	idle := m.store.Begin(s)
	return func() {
		idle()
		if s != nil && s.Temporary() { // This notes what a statement has created or dropped. The next lookup reports a loss.
			m.cleaner.lostObjects(s, m.hasTemporaryObjects)
		}
	}
}

// Session returns the call's session, or nil if it has none. It fails if the client has lost the state of a session, so
// that no statement silently runs without it. Once a call has reported that, a Flight client may start a new session.
func (m *Manager) Session(ctx context.Context) (*session.Session, error) {
	found, err := m.lookUp(ctx)
	if err = cmp.Or(err, m.checkTemporary(found)); err != nil {
		return nil, err
	}
	return found, nil
}

func (m *Manager) lookUp(ctx context.Context) (*session.Session, error) {
	if call := m.tracked(ctx); call != nil {
		return call.Session(ctx)
	}
	found := m.find(ctx)
	if token, _ := incomingToken(ctx); found == nil && token.Kept {
		return nil, trackedSessions{m}.LossError(sessiontrack.State{Objects: true})
	}
	return found, nil
}

// find returns the session that this gateway has for the call's token, or nil. It does not check for a loss.
func (m *Manager) find(ctx context.Context) *session.Session {
	return trackedSessions{m}.Find(m.ClientID(ctx), m.cluster.Signer.Caller(ctx).Account())
}

// Require returns the call's session, or creates one. If the client sent no token, it fails, and names why in the
// error.
func (m *Manager) Require(ctx context.Context, why string) (*session.Session, error) {
	found, err := m.Attach(ctx)
	if err != nil {
		return nil, err
	}
	if found == nil {
		m.OfferToken(ctx)
		return nil, missingToken(ctx, why)
	}
	found.Keep()
	return found, nil
}

// Settings returns the settings of the call's session or the defaults, with those of its transaction.
// Numeric rules that the session has not set are the cluster's.
func (m *Manager) Settings(ctx context.Context, tx *txn.Transaction) (*session.Settings, error) {
	found, err := m.Session(ctx)
	if err != nil {
		return nil, err
	}
	return m.Shown(ctx, found, m.SettingsOf(ctx, tx, found)), nil
}

// Shown returns a copy of a session's settings for display, with the values that come from the cluster and the login.
func (m *Manager) Shown(ctx context.Context, s *session.Session, of *session.Settings) *session.Settings {
	settings := *of
	settings.NumericRules, settings.Declared = m.semanticsOf(of).Numerics().String(), s.Declared()
	if s != nil {
		settings.ProcessID, settings.Socket = s.ProcessID.Load(), s.Socket.Load()
	}
	who := m.cluster.Signer.Caller(ctx)
	settings.User, settings.Superuser = cmp.Or(who.User, AnonymousUser), who.Superuser
	if of.Role != "" {
		role, _ := m.cluster.Current().Meta.User(of.Role)
		settings.Superuser = role.Superuser || m.isOwnSystemRole(ctx, of.Role)
	}
	return &settings
}

// semanticsOf resolves the settings of a session, and those of the cluster, to its behaviors.
func (m *Manager) semanticsOf(s *session.Settings) semantics.Set {
	return s.Semantics(m.cluster.Current().Meta.Setting(catalog.NumericRulesSetting))
}

// SettingsOf is Settings for a call whose session is known. The session may be nil.
func (m *Manager) SettingsOf(ctx context.Context, tx *txn.Transaction, s *session.Session) *session.Settings {
	return TransactionOf(tx, s).Settings(m.OwnSettings(ctx, s)).Limited()
}

// Attach returns the call's session, or creates one. It returns nil for a client without a token.
func (m *Manager) Attach(ctx context.Context) (*session.Session, error) {
	if call := m.tracked(ctx); call != nil {
		return call.Open(ctx)
	}
	return m.Session(ctx)
}

// Open returns the call's session, or creates one. Unlike Require it accepts a
// client without a token, which receives one with the response.
func (m *Manager) Open(ctx context.Context) (*session.Session, error) {
	client := caller.Of(ctx)
	_, hasToken := client.Token(ctx)
	switch call, isCall := client.(caller.Call); {
	case hasToken || client.LosesTokens(ctx):
	case isCall:
		call.AssumeToken(ctx, m.tracker.Offer())
	default:
		token := session.Token{ID: caller.NewToken().ID, Kept: true}
		if _, err := (trackedSessions{m}).Open(ctx, sessiontrack.ClientID(token)); err != nil {
			return nil, err
		}
		client.SetToken(ctx, token)
	}
	return m.Require(ctx, "a session option")
}

// End closes the call's session, if it has one, and deletes the client's token.
func (m *Manager) End(ctx context.Context) error {
	found := m.find(ctx)
	if call := m.tracked(ctx); call != nil {
		if err := call.Close(ctx); err != nil {
			return err
		}
	}
	caller.LocalOf(ctx).Lease.Forget(found)
	m.store.Close(found)
	caller.Of(ctx).DropToken()
	return nil
}

package sessionctx

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/gateway/internal/caller"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/sqlstate"
)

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
}

// Manager maps calls to sessions. It is safe for concurrent use.
type Manager struct {
	cluster *cluster.Client
	store   *session.Manager
	txns    *txn.Manager
	idle    time.Duration // after which an unused session ends
	cleaner *cleaner
	audit   *slog.Logger
	// plainScope is the scope of calls without a session.
	plainScope       *Scope
	postgresDefaults *session.Settings
	defaults         atomic.Pointer[userDefaults]
}

// New returns a Manager. The caller runs Run in the background.
func New(cfg Config) *Manager {
	m := &Manager{
		cluster: cfg.Cluster, txns: cfg.Transactions, idle: cfg.Store.Idle, audit: cmp.Or(cfg.AuditLogger, cfg.Logger),
		cleaner: newCleaner(cfg.Cluster, cfg.Logger), plainScope: plainScope(&cfg.Store.Defaults),
	}
	ended := cfg.Store.Ended
	cfg.Store.Ended = func(s *session.Session) {
		ended(s)
		m.cleaner.scheduleDrop(s)
	}
	m.store = session.NewManager(cfg.Store)
	m.postgresDefaults = m.store.Defaults().ForPostgreSQL()
	return m
}

// Run ends idle sessions and maintains temporary tables until ctx ends.
func (m *Manager) Run(ctx context.Context) { m.cleaner.run(ctx, m.store, m.idle) }

// Close drops the temporary tables of all sessions. Call it after Run has returned.
func (m *Manager) Close(ctx context.Context) { m.cleaner.close(ctx) }

// Terminate ends a session against its client's will. The client's next call reports that.
func (m *Manager) Terminate(s *session.Session) { m.store.Close(s) }

// Count returns the number of open sessions.
func (m *Manager) Count() int { return m.store.Count() }

// Begin keeps a session from expiring until end is called.
func (m *Manager) Begin(s *session.Session) (end func()) { return m.store.Begin(s) }

// Session returns the call's session, or nil if it has none. If the session has expired, the first call fails, so that
// no statement silently runs with default settings. Later calls may start a new session with the same token.
func (m *Manager) Session(ctx context.Context) (*session.Session, error) {
	token, ok := incomingToken(ctx)
	if !ok {
		return nil, nil
	}
	found := m.findSession(ctx, token)
	if found == nil && token.InTransaction {
		return nil, m.replaceLostTransaction(ctx, token)
	}
	if found != nil || !token.Kept || !m.store.Lost(token) {
		return found, nil
	}
	return nil, sqlstate.New(sqlstate.SessionExpired, "the session has ended: it was closed, idle for longer than %s, or of another gateway", m.idle).
		WithHint("Its settings and temporary tables are gone with its advisory locks, and the next statement begins a new session. A proxy must send all calls of a connection to one gateway.")
}

// Require returns the call's session, or creates one. If the client sent no token, it fails, and names why in the
// error.
func (m *Manager) Require(ctx context.Context, why string) (*session.Session, error) {
	found, err := m.Session(ctx)
	if err != nil || (found != nil && found.Kept()) {
		return found, err
	}
	token, ok := incomingToken(ctx)
	if !ok {
		m.OfferToken(ctx)
		return nil, missingToken(ctx, why)
	}
	return m.keepSession(ctx, token)
}

// open finds or creates the session of a token. The session is closed when the caller's lease ends.
func (m *Manager) open(ctx context.Context, token session.Token) (*session.Session, error) {
	opened, err := m.store.Open(token, m.cluster.Signer.Caller(ctx).Account())
	if lease := caller.LocalOf(ctx).Lease; err == nil && lease != nil {
		lease.Hold(opened, func() { m.store.Close(opened) })
	}
	return opened, err
}

// keepSession opens the session of a token and marks it as kept, so that its loss is reported to the client.
func (m *Manager) keepSession(ctx context.Context, token session.Token) (*session.Session, error) {
	opened, err := m.open(ctx, token)
	if err != nil {
		return nil, err
	}
	opened.Keep()
	if !token.Kept {
		token.Kept = true
		sendToken(ctx, token)
	}
	return opened, nil
}

// findSession finds the session of a token, and sends a new token if the client's is out of date. Arrow's Go client
// misses the headers of an update, because it does not read that stream to its end.
func (m *Manager) findSession(ctx context.Context, token session.Token) *session.Session {
	found := m.store.Find(token, m.cluster.Signer.Caller(ctx).Account())
	if found != nil && found.Kept() && tokenOf(found) != token {
		m.SendState(ctx, found)
	}
	return found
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
	settings.NumericRules, settings.Declared = m.numericRules(of).String(), s.Declared()
	if s != nil {
		settings.ProcessID, settings.Socket = s.ProcessID.Load(), s.Socket.Load()
	}
	who := m.cluster.Signer.Caller(ctx)
	if settings.User, settings.Superuser = cmp.Or(who.User, AnonymousUser), who.Superuser; of.Role != "" {
		role, _ := m.cluster.Current().Meta.User(of.Role)
		settings.Superuser = role.Superuser || m.isOwnSystemRole(ctx, of.Role)
	}
	return &settings
}

// numericRules returns the rules of a session, or else those of the cluster.
func (m *Manager) numericRules(s *session.Settings) catalog.NumericRules {
	rules, _ := catalog.ParseNumericRules(cmp.Or(s.NumericRules, m.cluster.Current().Meta.Setting(catalog.NumericRulesSetting))) // The value was validated when it was set.
	return rules
}

// SettingsOf is Settings for a call whose session is known. The session may be nil.
func (m *Manager) SettingsOf(ctx context.Context, tx *txn.Transaction, s *session.Session) *session.Settings {
	return TransactionOf(tx, s).Settings(m.OwnSettings(ctx, s)).Limited()
}

// Attach returns the call's session, or creates one for a client with a token. Unlike
// Require, it does not report the later loss of that session. It returns nil for a
// client without a token.
func (m *Manager) Attach(ctx context.Context) (*session.Session, error) {
	found, err := m.Session(ctx)
	if token, ok := incomingToken(ctx); ok && found == nil && err == nil {
		return m.open(ctx, token)
	}
	return found, err
}

// Open returns the call's session, or creates one. Unlike Require it accepts a
// client without a token, which receives one with the response.
func (m *Manager) Open(ctx context.Context) (*session.Session, error) {
	opened, err := m.Session(ctx)
	if err == nil && (opened == nil || !opened.Kept()) {
		token, ok := incomingToken(ctx)
		if !ok && caller.Of(ctx).LosesTokens(ctx) {
			return nil, missingToken(ctx, "a session option")
		}
		if !ok {
			token = caller.NewToken()
		}
		opened, err = m.keepSession(ctx, token)
	}
	return opened, err
}

// End closes the call's session, if it has one, and deletes the client's token.
func (m *Manager) End(ctx context.Context) error {
	found, err := m.Session(ctx)
	var gone *sqlstate.Error
	if err != nil && !(errors.As(err, &gone) && gone.Code == sqlstate.SessionExpired) {
		return err
	}
	caller.LocalOf(ctx).Lease.Forget(found)
	if m.store.Close(found) {
		// The client closed the session itself, so suppress the error about a lost session. Arrow's Go client may send
		// this token again, because it processes the headers of unfinished streams during garbage collection.
		m.store.Lost(session.Token{ID: found.ID})
	}
	caller.Of(ctx).DropToken()
	return nil
}

package session

import (
	"sync"
	"sync/atomic"
	"time"

	"skein/sqlstate"
)

// Config bounds the sessions of a gateway.
type Config struct {
	Limit int           // sessions at a time
	Idle  time.Duration // how long an unused session is kept
	// Defaults are the settings that a session begins with.
	Defaults Settings
	// Ended is called once for every session that has ended, after it can no longer be found.
	Ended func(*Session)
	Now   func() time.Time
}

// Manager holds a gateway's sessions. It is safe for concurrent use.
type Manager struct {
	cfg Config

	mu       sync.Mutex
	sessions map[string]*Session
	lost     map[string]bool // ids of ended sessions for which Lost has returned true
	order    []string        // of lost, oldest first
}

// NewManager returns an empty Manager.
func NewManager(cfg Config) *Manager {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Defaults.maxSessions, cfg.Defaults.started = cfg.Limit, cfg.Now().UnixMicro()
	return &Manager{cfg: cfg, sessions: make(map[string]*Session), lost: make(map[string]bool)}
}

// Session is the state of one client. It is safe for concurrent use.
type Session struct {
	ID   string // the id of its token, which is secret
	Name string // a public name
	User string // the owner
	// ProcessID identifies the session to others. It is 0 until a Flight session has run a statement.
	ProcessID atomic.Uint32
	// Socket describes the connection of a PostgreSQL client, or is nil.
	Socket atomic.Pointer[Socket]

	settings    atomic.Pointer[Settings]
	set         sync.Mutex // held while settings or declared change; guards named and drawn
	named       *named     // a pointer, because the released API has a comparable Session
	declared    atomic.Pointer[[]string]
	startup     *startup // nil for a Flight client
	drawn       *Drawn
	transaction atomic.Pointer[Transaction]
	// temporary says that the session may have temporary tables.
	temporary atomic.Bool
	kept      atomic.Bool
	closed    atomic.Bool

	// Guarded by the manager's mutex.
	used      time.Time
	busy      int // statements that run
	suspended bool
}

// named holds a session's prepared statements, cursors and unsent notices.
type named struct {
	prepared preparedSet
	cursors  map[string]Cursor
	notices  []string // see KeepNotices
}

// namedObjects returns s.named, which it allocates on first use. The caller holds the mutex set.
func (s *Session) namedObjects() *named {
	if s.named == nil {
		s.named = new(named)
	}
	return s.named
}

// Defaults are the settings of a client without a session.
func (m *Manager) Defaults() *Settings { return &m.cfg.Defaults }

// Find returns the session of a user's token and renews it; nil if there is none.
func (m *Manager) Find(t Token, user string) *Session {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.sessions[t.ID]
	if s == nil || s.User != user {
		return nil
	}
	now := m.cfg.Now()
	if m.expired(s, now) {
		return nil // the next sweep removes it
	}
	s.used, s.suspended = now, false
	return s
}

// Open returns the session of a user's token and makes it if there is none. A
// full Manager refuses with 53400.
func (m *Manager) Open(t Token, user string) (*Session, error) {
	if s := m.Find(t, user); s != nil {
		return s, nil
	}
	m.Sweep()
	var evicted *Session
	defer func() {
		if evicted != nil {
			m.release(evicted)
		}
	}()
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.sessions[t.ID]; s != nil { // a concurrent call has opened it, or it belongs to another user
		if s.User != user {
			return nil, sqlstate.New(sqlstate.InvalidAuthorization, "the session belongs to another user")
		}
		return s, nil
	}
	if evicted = m.evictIfFull(); len(m.sessions) >= m.cfg.Limit {
		return nil, sqlstate.New(sqlstate.TooManyRequests, "there are already %d sessions on this gateway", m.cfg.Limit).
			WithHint("Close unneeded sessions, or retry when some have been idle for %s.", m.cfg.Idle)
	}
	s := &Session{ID: t.ID, Name: NewToken().ID[:16], User: user, used: m.cfg.Now()}
	s.settings.Store(&m.cfg.Defaults)
	m.sessions[t.ID] = s
	delete(m.lost, t.ID)
	return s, nil
}

// Suspend gives up the place of a session whose client has gone. The session no longer counts, and ends if a new one
// needs the room. Until then, Find resumes it.
func (m *Manager) Suspend(s *Session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.suspended = true
}

// evictIfFull removes the suspended session that has been unused the longest, and returns it or nil. It needs mu.
func (m *Manager) evictIfFull() (oldest *Session) {
	if len(m.sessions) < m.cfg.Limit {
		return nil
	}
	for _, s := range m.sessions {
		if s.suspended && (oldest == nil || s.used.Before(oldest.used)) {
			oldest = s
		}
	}
	if oldest != nil {
		m.remove(oldest)
	}
	return oldest
}

// Lost returns true the first time that it is called with a token, so that a client gets one error about its lost
// session. It tracks at most Config.Limit tokens, and returns true again for a token that was evicted.
func (m *Manager) Lost(t Token) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lost[t.ID] {
		return false
	}
	if len(m.order) >= m.cfg.Limit {
		delete(m.lost, m.order[0])
		m.order = m.order[1:]
	}
	m.lost[t.ID] = true
	m.order = append(m.order, t.ID)
	return true
}

func (m *Manager) expired(s *Session, now time.Time) bool {
	return s.busy == 0 && now.Sub(s.used) > m.cfg.Idle
}

// Begin keeps the session from expiring until end is called. The session may be nil.
func (m *Manager) Begin(s *Session) (end func()) {
	if s == nil {
		return func() {}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s.busy++
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		s.busy--
		s.used = m.cfg.Now()
	}
}

// Close ends a session and reports whether there was one.
func (m *Manager) Close(s *Session) bool {
	if s == nil {
		return false
	}
	m.mu.Lock()
	found := m.sessions[s.ID] == s
	if found {
		m.remove(s)
	}
	m.mu.Unlock()
	if found {
		m.release(s)
	} else {
		s.CloseCursors()
	}
	return found
}

// remove needs mu. Its caller then calls release, without mu.
func (m *Manager) remove(s *Session) {
	delete(m.sessions, s.ID)
	s.closed.Store(true)
}

func (m *Manager) release(s *Session) {
	s.CloseCursors()
	if t := s.Transaction(); t != nil {
		t.Abandon()
	}
	if m.cfg.Ended != nil {
		m.cfg.Ended(s)
	}
}

// Sweep ends the sessions that have expired.
func (m *Manager) Sweep() {
	m.mu.Lock()
	now := m.cfg.Now()
	var gone []*Session
	for _, s := range m.sessions {
		if m.expired(s, now) {
			gone = append(gone, s)
		}
	}
	m.mu.Unlock()
	for _, s := range gone {
		m.Close(s)
	}
}

// Count returns the number of sessions that are not suspended.
func (m *Manager) Count() (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.sessions {
		if !s.suspended {
			n++
		}
	}
	return n
}

// HoldsTables reports whether any session may have temporary tables.
func (m *Manager) HoldsTables() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.sessions {
		if s.temporary.Load() {
			return true
		}
	}
	return false
}

// Settings returns the session's current settings. Do not modify them.
func (s *Session) Settings() *Settings { return s.settings.Load() }

// Change applies f to a copy of the settings, and installs the copy unless f fails.
func (s *Session) Change(f func(*Settings) error) error {
	s.set.Lock()
	defer s.set.Unlock()
	changed := *s.settings.Load()
	if err := f(&changed); err != nil {
		return err
	}
	s.settings.Store(&changed)
	return nil
}

// Temporary reports whether the session may have temporary tables.
func (s *Session) Temporary() bool { return s.temporary.Load() }

// KeepTemporary records that the session may have temporary tables.
func (s *Session) KeepTemporary() { s.temporary.Store(true) }

// Customized reports whether the session has settings of its own, statements of PREPARE, or cursors.
func (s *Session) Customized() bool {
	s.set.Lock()
	defer s.set.Unlock()
	return len(s.Settings().explicit) > 0 || s.named != nil && len(s.named.prepared.byName)+len(s.named.cursors) > 0
}

// Kept reports whether a statement has needed the session for more than currval.
func (s *Session) Kept() bool { return s.kept.Load() }

// Keep makes Kept report true.
func (s *Session) Keep() { s.kept.Store(true) }

// Closed reports whether the session has ended.
func (s *Session) Closed() bool { return s.closed.Load() }

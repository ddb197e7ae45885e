package pgserver

import (
	"strings"
	"sync"
	"time"

	"skein/gateway/internal/backend"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/engine"
	"skein/gateway/session"
	"skein/gateway/system"
)

// activity is what pg_stat_activity shows of a connection. It is safe for concurrent use.
type activity struct {
	mu    sync.Mutex
	shown system.Connection
}

func (a *activity) open(socket *session.Socket) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shown = system.Connection{Started: time.Now()}
	a.shown.Host, a.shown.Port, a.shown.TLSVersion, a.shown.Cipher = socket.ClientAddress, socket.ClientPort, socket.TLSVersion, socket.Cipher
}

// run records that a statement begins or resumes.
func (a *activity) run(st *compiler.Statement) {
	text := st.ShownText()
	if len(text) > backend.MaxShownQuery {
		text = strings.Clone(strings.ToValidUTF8(text[:backend.MaxShownQuery], ""))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	s, now := &a.shown, time.Now()
	s.State, s.Query, s.QueryStarted, s.Changed = "active", text, now, now
	if s.TransactionStarted.IsZero() {
		s.TransactionStarted = now
	}
}

var idleStates = [...]string{engine.Idle: "idle", engine.Active: "idle in transaction", engine.Aborted: "idle in transaction (aborted)"}

// endRequest records the end of a request, with the reported settings.
func (a *activity) endRequest(status engine.Status, settings [][2]string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := &a.shown
	s.State, s.Changed = idleStates[status], time.Now()
	if status == engine.Idle {
		s.TransactionStarted = time.Time{}
	}
	for _, setting := range settings {
		if setting[0] == "application_name" {
			s.Application = setting[1]
		}
	}
}

// Describe implements backend.Connection.
func (c *client) Describe() system.Connection {
	c.activity.mu.Lock()
	defer c.activity.mu.Unlock()
	return c.activity.shown
}

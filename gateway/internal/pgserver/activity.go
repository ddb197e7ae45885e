package pgserver

import (
	"cmp"
	"strings"
	"sync"
	"time"

	"skein/gateway/auth"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/session"
	"skein/gateway/system"
)

// maxShownQuery bounds the bytes that a connection keeps of its last statement.
const maxShownQuery = 1024

// activity is what pg_stat_activity shows of a connection. It is safe for concurrent use.
type activity struct {
	mu      sync.Mutex
	account string
	shown   system.Connection
}

func (a *activity) open(id auth.Identity, processID uint32, socket *session.Socket) {
	a.mu.Lock()
	defer a.mu.Unlock()
	id.User = cmp.Or(id.User, sessionctx.AnonymousUser)
	a.account = id.Account()
	a.shown = system.Connection{PID: processID, User: id.User, Started: time.Now()}
	a.shown.Host, a.shown.Port, a.shown.TLSVersion, a.shown.Cipher = socket.ClientAddress, socket.ClientPort, socket.TLSVersion, socket.Cipher
}

// run records that a statement begins or resumes.
func (a *activity) run(st *compiler.Statement) {
	text := cmp.Or(st.Redacted, st.Text)
	if len(text) > maxShownQuery {
		text = strings.Clone(strings.ToValidUTF8(text[:maxShownQuery], ""))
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
	if s.State, s.Changed = idleStates[status], time.Now(); status == engine.Idle {
		s.TransactionStarted = time.Time{}
	}
	for _, setting := range settings {
		if setting[0] == "application_name" {
			s.Application = setting[1]
		}
	}
}

// Activity lists the clients that have logged in. Only a superuser sees the details of other users' connections.
func (s *Server) Activity(reader auth.Identity) (list []system.Connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.clients {
		if c.session == nil {
			continue
		}
		c.activity.mu.Lock()
		shown, account := c.activity.shown, c.activity.account
		c.activity.mu.Unlock()
		if !reader.Superuser && account != reader.Account() {
			shown = system.Connection{PID: shown.PID, User: shown.User, Application: shown.Application, Query: "<insufficient privilege>"}
		}
		list = append(list, shown)
	}
	return list
}

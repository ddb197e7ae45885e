package engine

import (
	"context"
	"sync"
	"sync/atomic"

	"skein/gateway/auth"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/backend"
	"skein/gateway/internal/caller"
	"skein/sqlstate"
)

// Authenticate checks the password of a user who connects from a host. It throttles, counts and
// audits the login.
func (e *Engine) Authenticate(ctx context.Context, user, password, host string) (auth.Identity, error) {
	id, _, err := e.auth.Password(audit.WithHost(ctx, host), user, password, host)
	return id, err
}

// Conn is the session of one network connection. The session does not expire while the Conn is open.
// A Conn is safe for concurrent use.
type Conn struct {
	// ctx has the identity and the token. It never ends.
	ctx     context.Context
	check   func() error // fails if the user could not log in any more
	close   func() error
	running sync.WaitGroup   // counts the calls
	backend *backend.Backend // set by ConnectPostgres

	mu     sync.Mutex
	calls  context.Context // the parent of the running calls
	cancel context.CancelCauseFunc
	closed bool
}

// Connect opens a session for an authenticated user. On a gateway without authentication, id is zero.
// It fails at the user's CONNECTION LIMIT, and at the gateway's limit of sessions. The caller must
// Close the Conn.
func (e *Engine) Connect(ctx context.Context, id auth.Identity, host string) (_ *Conn, err error) {
	ctx, check := e.loginCheck(ctx, id, host)
	if err := check(); err != nil {
		return nil, err
	}
	ctx = caller.With(audit.WithHost(context.WithoutCancel(ctx), host), new(heldToken))
	disconnect := func() {}
	if id.User != "" {
		if ctx, disconnect, err = e.auth.Connect(ctx, id); err != nil {
			return nil, err
		}
	}
	opened, err := e.sessions.Open(ctx)
	if err != nil {
		disconnect()
		return nil, err
	}
	idle := e.sessions.Begin(opened)
	c := &Conn{ctx: ctx, check: check, close: sync.OnceValue(func() error {
		defer disconnect()
		defer idle()
		return e.sessions.End(ctx)
	})}
	c.calls, c.cancel = context.WithCancelCause(ctx)
	return c, nil
}

// loginCheck returns the check that each call of a connection must pass. The identity of a connection never changes, so
// without the check a superuser who is demoted or dropped would keep all privileges.
func (e *Engine) loginCheck(ctx context.Context, id auth.Identity, host string) (context.Context, func() error) {
	if !e.authenticate {
		return ctx, func() error { return nil }
	}
	if id.User == "" {
		return ctx, func() error { return sqlstate.New(sqlstate.InvalidAuthorization, "the connection has no user") }
	}
	ctx, login := auth.WithLogin(ctx, e.cluster.Current().Meta, id)
	return ctx, func() error { return e.auth.Refuse(ctx, id.User, host, login.Check(e.cluster.Current().Meta)) }
}

// Call returns the context for the Engine's methods during one request of the client. The caller
// calls done when the request ends.
//
// Call fails after Close. It fails with SQLSTATE 28000 if the user may no longer log in, or if the user's
// password or SUPERUSER attribute has changed. The protocol should then close the connection. A password
// that the connection itself has set is no such change.
func (c *Conn) Call() (_ context.Context, done func(), err error) {
	if err := c.check(); err != nil {
		return nil, nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, nil, context.Cause(c.calls)
	}
	ctx, cancel := context.WithCancel(c.calls)
	c.running.Add(1)
	return ctx, sync.OnceFunc(func() {
		cancel()
		c.running.Done()
	}), nil
}

// Cancel ends the running calls with SQLSTATE 57014. It does not affect later ones.
func (c *Conn) Cancel() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.cancel(sqlstate.New(sqlstate.QueryCanceled, "the statement was cancelled by its client"))
		c.calls, c.cancel = context.WithCancelCause(c.ctx)
	}
}

// Refuse fails the running calls and all later ones with cause.
func (c *Conn) Refuse(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.cancel(cause)
}

// Close cancels the running calls and waits for them. It then ends the session, and stops counting the connection
// against its user's limit. The session's transaction is rolled back, and its temporary tables are dropped, in the
// background. Close is idempotent.
func (c *Conn) Close() error {
	c.Refuse(sqlstate.New(sqlstate.QueryCanceled, "the client went away"))
	c.running.Wait()
	return c.close()
}

// heldToken is the caller.Client of a Conn. The token never leaves the gateway.
type heldToken struct{ token atomic.Pointer[caller.Token] }

func (h *heldToken) Token(context.Context) (caller.Token, bool) {
	if token := h.token.Load(); token != nil {
		return *token, true
	}
	return caller.Token{}, false
}

func (h *heldToken) SetToken(_ context.Context, token caller.Token) { h.token.Store(&token) }

func (h *heldToken) DropToken()                       { h.token.Store(nil) }
func (h *heldToken) LosesTokens(context.Context) bool { return false }
func (h *heldToken) TokenHint() string                { return "Connect again." }

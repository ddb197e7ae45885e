package pgserver

import (
	"cmp"
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/auth"
	"skein/gateway/internal/effects"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

// ALPN is the protocol's name in a TLS handshake.
const ALPN = "postgresql"

const (
	// maxMessage bounds a message of a client that has logged in, as for Flight.
	maxMessage = 256 << 20
	// loginTimeout bounds the time from a connection's start to its session.
	loginTimeout = 30 * time.Second
	// maxPending limits the connections that have not logged in. At the limit, a new connection waits until the oldest
	// has been pending for pendingTimeout, and then evicts it.
	maxPending     = 1024
	pendingTimeout = 2 * time.Second
	// fatalWriteTimeout bounds the write of the error that ends a connection.
	fatalWriteTimeout = 500 * time.Millisecond
	// acceptPause is the backoff after a failed accept, and between checks for a free slot among the pending
	// connections.
	acceptPause = 20 * time.Millisecond
)

var errShutdown = sqlstate.New(sqlstate.AdminShutdown, "terminating connection because the gateway is stopping").WithHint("Connect again.")

// Config holds the dependencies of a Server.
type Config struct {
	Engine *engine.Engine
	// Auth checks logins. With nil, every client is the anonymous superuser.
	Auth *auth.Authenticator
	// Started fails while the gateway cannot open sessions yet.
	Started func() error
	Logger  *slog.Logger
}

// Server serves the clients of one listener. It is safe for concurrent use.
type Server struct {
	cfg Config
	// The constants of the same names. Tests lower them.
	loginTimeout, pendingTimeout time.Duration
	maxPending                   int

	life    context.Context // ends when Stop is called
	stop    context.CancelFunc
	running sync.WaitGroup // counts the connections

	mu      sync.Mutex
	pending list.List          // of *arrival, the oldest first
	clients map[uint32]*client // by process id
}

// pendingConn is a connection that has not logged in.
type pendingConn struct {
	socket net.Conn
	since  time.Time
}

// client is a connection that has logged in.
type client struct {
	socket  net.Conn // raw, or TLS over it
	raw     *pacedSocket
	session *engine.Conn // nil until the login has ended; set under the Server's mutex

	processID uint32
	secret    []byte
	life      context.Context // ends with the Server's, or by Terminate
	end       context.CancelCauseFunc
	idle      atomic.Bool
	activity  activity
	effects   effects.Record // of the request that has not got its ReadyForQuery yet
}

// setIdle records whether the connection is waiting for a request, after ReadyForQuery. Stop interrupts only the read
// of an idle connection. setIdle fails once the Server stops, and the connection must then end.
func (c *client) setIdle(idle bool) error {
	c.idle.Store(idle)
	if c.life.Err() != nil {
		return errShutdown
	}
	return nil
}

// New returns a Server that does not listen yet.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, loginTimeout: loginTimeout, pendingTimeout: pendingTimeout, maxPending: maxPending, clients: map[uint32]*client{}}
	s.life, s.stop = context.WithCancel(context.Background())
	return s
}

// Serve accepts clients until Stop, which closes l. With a TLS configuration, a login requires TLS.
func (s *Server) Serve(l net.Listener, secure *tls.Config) error {
	defer context.AfterFunc(s.life, func() { _ = l.Close() })() // Accept reports the outcome.
	for failing := false; ; {
		socket, err := l.Accept()
		switch {
		case err == nil:
			failing = false
			s.admit(socket, secure)
		case s.life.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		default: // a transient error, such as a lack of file descriptors
			if !failing {
				s.cfg.Logger.Warn("PostgreSQL clients cannot be accepted", "err", err)
			}
			failing = true
			retry.Sleep(s.life, acceptPause)
		}
	}
}

// admit starts the goroutine of a connection, as soon as fewer than maxPending are pending.
func (s *Server) admit(socket net.Conn, secure *tls.Config) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.life.Err() == nil && s.pending.Len() >= s.maxPending {
		if oldest := s.pending.Front(); time.Since(oldest.Value.(*pendingConn).since) >= s.pendingTimeout {
			_ = s.pending.Remove(oldest).(*pendingConn).socket.Close() // Its goroutine then fails.
			continue
		}
		s.mu.Unlock()
		retry.Sleep(s.life, acceptPause)
		s.mu.Lock()
	}
	if s.life.Err() != nil {
		_ = socket.Close() // Nothing was written.
		return
	}
	place := s.pending.PushBack(&pendingConn{socket, time.Now()})
	s.running.Go(func() { s.handle(socket, secure, place) })
}

// handle serves a connection from its first byte to its end.
func (s *Server) handle(socket net.Conn, secure *tls.Config, place *list.Element) {
	raw := &pacedSocket{Conn: socket}
	c := &client{socket: raw, raw: raw}
	c.life, c.end = context.WithCancelCause(s.life)
	defer c.end(nil)
	err := s.recovering(func() error {
		if err := s.open(c, secure); err != nil || c.session == nil {
			return err
		}
		s.mu.Lock()
		s.pending.Remove(place)
		s.mu.Unlock()
		return s.serve(c)
	})
	if err != nil && c.session != nil && c.life.Err() != nil {
		err = cmp.Or[error](c.termination(), errShutdown)
	}
	if c.session != nil { // Close the session first, so that a client that reconnects at once is within its limits.
		if err := s.recovering(c.session.Close); err != nil {
			s.cfg.Logger.Warn("a session could not be closed", "err", err)
		}
	}
	if err != nil {
		s.cfg.Logger.Debug("a PostgreSQL connection has ended", "client", socket.RemoteAddr().String(), "err", err)
		sendFatal(c.socket, err, c.effects.Extent())
	}
	_ = c.socket.Close() // There is nowhere to report an error.
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending.Remove(place)
	delete(s.clients, c.processID)
}

// recovering lets a panic end one connection, and not the process.
func (s *Server) recovering(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.cfg.Logger.Error("a PostgreSQL connection has panicked", "panic", p, "stack", string(debug.Stack()))
			err = sqlstate.New(sqlstate.InternalError, "internal error; the gateway's log has the details")
		}
	}()
	return f()
}

// sendFatal sends the error that ends a connection. Errors of the socket itself are not sent.
func sendFatal(socket net.Conn, err error, committed effects.Extent) {
	var e *sqlstate.Error
	var large *pgproto3.ExceededMaxBodyLenErr
	switch {
	case errors.As(err, &large):
		e = sqlstate.New(sqlstate.ProgramLimitExceeded, "a message has %d bytes, at most %d are possible", large.ActualBodyLen, large.MaxExpectedBodyLen).
			WithHint("Send the data in smaller parts.")
	case errors.As(err, &e):
		e = clientError(err, committed)
	default:
		return
	}
	_ = socket.SetDeadline(time.Now().Add(fatalWriteTimeout))
	_ = send(socket, &pgproto3.ErrorResponse{ // The client may be gone.
		Severity: "FATAL", SeverityUnlocalized: "FATAL", Code: string(e.Code), Message: e.Message, Detail: e.Detail, Hint: e.Hint,
	})
}

// Stop closes the listener and the idle connections, with SQLSTATE 57P01. The others close after their
// request, which fails with that code when ctx ends. Stop returns when all have closed.
func (s *Server) Stop(ctx context.Context) {
	s.mu.Lock()
	s.stop()
	for e := s.pending.Front(); e != nil; e = e.Next() {
		_ = e.Value.(*pendingConn).socket.Close() // Its goroutine then fails.
	}
	for _, c := range s.clients {
		if c.idle.Load() {
			_ = c.socket.SetReadDeadline(time.Now()) // It fails only for a closed socket.
		}
	}
	s.mu.Unlock()
	defer context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, c := range s.clients {
			if c.session != nil {
				c.session.Refuse(errShutdown)
			}
			// The socket stays open for the last error, unless its client does not read.
			time.AfterFunc(fatalWriteTimeout, func() { _ = c.socket.Close() })
		}
	})()
	s.running.Wait()
}

// Connections returns the number of clients that have logged in, and of connections that have not.
func (s *Server) Connections() (clients, pending int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.clients), s.pending.Len()
}

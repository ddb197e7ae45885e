// Package backend gives each session a process id and its advisory locks. It lists the sessions and locks of all
// gateways, cancels and ends sessions by process id, and resolves the deadlocks that involve an advisory lock.
package backend

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/gateway/auth"
	"skein/gateway/internal/advisorylock"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/gateway/system"
	"skein/sqlstate"
)

// Config holds the dependencies of a Directory.
type Config struct {
	Cluster      *cluster.Client
	Sessions     *sessionctx.Manager
	Transactions *txn.Manager
	Registry     *coordinator.Registry
	Background   *sync.WaitGroup
	Logger       *slog.Logger
	// Schedules returns a new list of the materialized views that this gateway refreshes.
	Schedules func() []system.ViewSchedule
}

// Directory has the Backends of a gateway. It is safe for concurrent use.
type Directory struct {
	cfg   Config
	locks *advisorylock.Client
	peers peers
	// Start makes the gateway answer other gateways, and look for deadlocks. The first session calls it at the latest.
	Start func()

	mu       sync.Mutex
	backends map[uint32]*Backend // by process id
}

// New returns a Directory, whose background work ends with life.
func New(life context.Context, cfg Config) *Directory {
	d := &Directory{
		cfg: cfg, locks: advisorylock.New(life, cfg.Cluster, cfg.Background, cfg.Logger),
		peers: peers{cluster: cfg.Cluster, id: cluster.NewID(), log: cfg.Logger}, backends: map[uint32]*Backend{},
	}
	started := make(chan struct{})
	d.Start = sync.OnceFunc(func() { close(started) })
	cfg.Background.Go(func() {
		select {
		case <-started:
			cfg.Background.Go(func() { d.peers.listen(life, d.answer) })
			d.resolveDeadlocks(life)
		case <-life.Done():
		}
	})
	return d
}

// Connection is the network connection of a PostgreSQL client.
type Connection interface {
	// Describe returns its row of pg_stat_activity.
	Describe() system.Connection
	// Cancel cancels its running request.
	Cancel()
	// Terminate sends the client an error, and closes the connection and its session. It does not wait for that.
	Terminate(cause error)
}

// Backend is a session as other sessions see it. It is safe for concurrent use.
type Backend struct {
	PID   uint32
	Locks *advisorylock.Owner

	directory *Directory
	session   *session.Session
	user      auth.Identity
	started   time.Time
	gone      chan struct{} // is closed when the session has ended, and its advisory locks are free

	mu         sync.Mutex
	connection Connection // nil for a Flight session
	running    []string   // the ids of its statements
	refusal    error      // why no further statement may run
	closed     bool
}

var errEnded = sqlstate.New(sqlstate.SessionExpired, "the session has ended").WithHint("Its settings, temporary tables and advisory locks are gone.")

// Of returns the Backend of the caller's session, and creates it at the first call.
func (d *Directory) Of(ctx context.Context, s *session.Session) (*Backend, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s.Closed() {
		return nil, errEnded
	}
	pid := s.ProcessID.Load()
	if b := d.backends[pid]; b != nil && b.session == s {
		return b, nil
	}
	for pid == 0 || d.backends[pid] != nil { // Random ids rarely collide with those of other gateways.
		pid = randomPID()
	}
	b := &Backend{PID: pid, directory: d, session: s, user: d.cfg.Cluster.Signer.Caller(ctx), started: time.Now(), gone: make(chan struct{})}
	b.Locks, d.backends[pid] = d.locks.NewOwner(pid, b.Terminate), b
	s.ProcessID.Store(pid)
	d.Start()
	return b, nil
}

// randomPID returns 31 random bits. It avoids math/rand, which repeats itself while the simulation's clock stands still.
func randomPID() uint32 {
	var b [4]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint32(b[:]) >> 1
}

// Ended releases the locks of a closed session, once its statements can no longer commit.
func (d *Directory) Ended(s *session.Session) {
	b := d.existing(s)
	if b == nil {
		return
	}
	if holds, waits := b.Locks.State(); holds || waits {
		b.cancelStatements()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed, b.refusal = true, cmp.Or[error](b.refusal, errEnded)
	b.removeIfDone()
}

// existing returns the Backend of a session, or nil.
func (d *Directory) existing(s *session.Session) *Backend {
	d.mu.Lock()
	defer d.mu.Unlock()
	if b := d.backends[s.ProcessID.Load()]; b != nil && b.session == s {
		return b
	}
	return nil
}

// HoldsLocks reports whether a session has advisory locks.
func (d *Directory) HoldsLocks(s *session.Session) (holds bool) {
	if b := d.existing(s); b != nil {
		holds, _ = b.Locks.State()
	}
	return holds
}

// Disconnect closes the connection of a session, if it has one.
func (d *Directory) Disconnect(s *session.Session, cause error) {
	if b := d.existing(s); b != nil {
		if c, _ := b.state(); c != nil {
			c.Terminate(cause)
		}
	}
}

// find returns the Backend with a process id, or all for 0.
func (d *Directory) find(pid uint32) []*Backend {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch b := d.backends[pid]; {
	case pid == 0:
		return slices.Collect(maps.Values(d.backends))
	case b != nil:
		return []*Backend{b}
	}
	return nil
}

// Attach gives a Backend its connection.
func (b *Backend) Attach(c Connection) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.connection = c
}

// Enter admits a statement, unless the session has ended or has lost its locks. The caller then calls Leave.
func (b *Backend) Enter(statement string) error {
	if err := b.Locks.Check(); err != nil {
		b.Terminate(err)
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refusal == nil {
		b.running = append(b.running, statement)
	}
	return b.refusal
}

// Leave undoes Enter.
func (b *Backend) Leave(statement string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	at := slices.Index(b.running, statement)
	b.running = slices.Delete(b.running, at, at+1)
	b.removeIfDone()
}

// removeIfDone needs mu.
func (b *Backend) removeIfDone() {
	if !b.closed || len(b.running) > 0 {
		return
	}
	d, released := b.directory, b.Locks.Close()
	remove := func() {
		<-released
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.backends, b.PID)
		close(b.gone)
	}
	select {
	case <-released:
		remove()
	default:
		d.cfg.Background.Go(remove)
	}
}

func (b *Backend) state() (_ Connection, running []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.connection, slices.Clone(b.running)
}

func (b *Backend) cancelStatements() {
	_, running := b.state()
	for _, id := range running {
		b.directory.cfg.Registry.Cancel(id)
	}
}

// Cancel cancels what the session is running.
func (b *Backend) Cancel() {
	if c, _ := b.state(); c != nil {
		c.Cancel()
	} else {
		b.cancelStatements()
	}
}

// Terminate ends the session. It does not wait for its statements.
func (b *Backend) Terminate(cause error) {
	b.mu.Lock()
	c := b.connection
	b.refusal = cmp.Or(b.refusal, cause)
	b.mu.Unlock()
	if c != nil {
		c.Terminate(cause)
		return
	}
	b.cancelStatements()
	b.directory.cfg.Sessions.Terminate(b.session)
}

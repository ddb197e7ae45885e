package sessiontrack

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"

	"skein/gateway/internal/caller"
	"skein/gateway/session"
	"skein/internal/metastore/sessionrecord"
)

const (
	// maxIdleClients bounds the remembered clients that have neither a session nor a running call, and maxOffers the
	// tokens that no client has returned yet. A forgotten client costs a takeover.
	maxIdleClients = 16384
	maxOffers      = 4096
)

// State says what a client would lose with its session.
type State = sessionrecord.State

var (
	// ErrNoRecords says that the cluster keeps no records until its upgrade is finalized.
	ErrNoRecords = errors.New("the cluster keeps no records of sessions yet")
	// ErrNoQuorum says that the meta group is known not to answer.
	ErrNoQuorum = errors.New("this gateway reaches no quorum of the meta group")
)

// Records is the meta group's table. Its methods are linearizable, and end within a bounded time.
type Records interface {
	Get(ctx context.Context, keys ...string) ([]sessionrecord.Record, error)
	// Put is sessionrecord.Put, and returns the current record. After an error it may still take effect.
	Put(ctx context.Context, r sessionrecord.Record) (sessionrecord.Record, error)
}

// Sessions is what a Tracker needs of its gateway's sessions.
type Sessions interface {
	// Find returns and renews a client's session. It returns nil if there is none, or if it has expired.
	Find(id, user string) *session.Session
	// Open returns the caller's session, or creates it.
	Open(ctx context.Context, id string) (*session.Session, error)
	StateOf(*session.Session) State
	HoldingOf(*session.Session) Holding
	// Suspend is session.Manager.Suspend.
	Suspend(*session.Session)
	// Close ends a session. When it returns, the session's transaction can no longer commit.
	Close(*session.Session)
	// Abort fails the session's transaction, which it begins if there is none.
	Abort(ctx context.Context, s *session.Session, cause error) error
	// LossError returns the error, with SQLSTATE 57P05, that reports lost state.
	LossError(State) error
}

// Config configures a Tracker.
type Config struct {
	Gateway  string // differs for each process
	Alone    bool   // the cluster has no other gateway
	Records  Records
	Sessions Sessions
	// Life ends before the gateway rolls back the open transactions.
	Life context.Context
}

// Tracker follows the Flight clients of one gateway. It is safe for concurrent use.
type Tracker struct {
	cfg    Config
	offers simplelru.LRUCache[string, time.Time] // with the end of each first lease

	disconnected atomic.Int64 // see Disconnected

	mu      sync.Mutex
	clients map[identity]*client
	active  map[identity]*client // those that are not in idle
	idle    list.List            // of *client, the least recently used first
}

// New returns a Tracker. The caller runs Run in the background.
func New(cfg Config) *Tracker {
	offers, _ := lru.New[string, time.Time](maxOffers) // It fails only for a size below 1.
	return &Tracker{cfg: cfg, offers: offers, clients: map[identity]*client{}, active: map[identity]*client{}}
}

// Offer returns a token for a new client. This gateway serves that client until a record says otherwise.
func (t *Tracker) Offer() caller.Token {
	token := caller.NewToken()
	t.offers.Add(ClientID(token), time.Now().Add(leaseTime))
	return token
}

// Terminate makes the client of a session hear of its end, even if it has no state. The caller then closes the session.
func (t *Tracker) Terminate(s *session.Session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.clients[identity{s.ID, s.User}]; c != nil {
		c.terminated.Store(s)
	}
}

// pin returns a client, which is not evicted until unpin.
func (t *Tracker) pin(who identity) *client {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.clients[who]
	if c == nil {
		c = &client{cfg: &t.cfg, identity: who, turn: make(chan struct{}, 1)}
		c.leaseEnd, c.owned = t.offers.Peek(who.id)
		t.offers.Remove(who.id)
		t.clients[who] = c
	}
	if c.idle != nil {
		t.idle.Remove(c.idle)
	}
	c.idle, t.active[who] = nil, c
	c.pins++
	return c
}

func (t *Tracker) unpin(c *client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.pins--
	if c.pins > 0 || c.session != nil || c.needsFlush() { // Without pins, nobody has the client's turn.
		return
	}
	delete(t.active, c.identity)
	c.idle = t.idle.PushBack(c)
	if t.idle.Len() > maxIdleClients {
		delete(t.clients, t.idle.Remove(t.idle.Front()).(*client).identity)
	}
}

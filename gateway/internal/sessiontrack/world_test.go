package sessiontrack

import (
	"cmp"
	"context"
	"sync"
	"testing"
	"time"

	"skein/gateway/internal/caller"
	"skein/gateway/session"
	"skein/internal/metastore/sessionrecord"
	"skein/sqlstate"
)

// meta implements Records.
type meta struct {
	mu     sync.Mutex
	table  *sessionrecord.Table
	down   error
	writes int
}

func newMeta(down error) *meta {
	m := &meta{down: down}
	m.table = sessionrecord.NewTable(m)
	return m
}

func (m *meta) Write(byte, uint64, any) { m.writes++ }
func (m *meta) Erase(byte, uint64)      {}

func (m *meta) setDown(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = err
}

func (m *meta) Get(_ context.Context, keys ...string) (records []sessionrecord.Record, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range keys {
		records = append(records, m.table.Find(key))
	}
	return records, m.down
}

func (m *meta) Put(_ context.Context, r sessionrecord.Record) (sessionrecord.Record, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down == nil {
		m.table.Put(&sessionrecord.Put{Record: r})
	}
	return m.table.Find(r.Key), m.down
}

// contents is a session's state. Each number identifies the statement that has made it, and is 0 for none.
type contents struct{ setting, transaction int }

const aborted = -1

func (c contents) state() State {
	return State{Objects: c.setting != 0, Transaction: c.transaction != 0}
}

// gateway implements Sessions.
type gateway struct {
	tracker  *Tracker
	store    *session.Manager
	contents map[*session.Session]contents
	kill     func()
}

func startGateway(t *testing.T, m *meta, alone bool) *gateway {
	life, stop := context.WithCancel(t.Context())
	g := &gateway{store: session.NewManager(session.Config{Limit: 10, Idle: time.Hour}), contents: map[*session.Session]contents{}}
	g.tracker = New(Config{Gateway: caller.NewToken().ID, Alone: alone, Records: m, Sessions: g, Life: life})
	var running sync.WaitGroup
	running.Go(func() { g.tracker.Run(life) })
	g.kill = func() {
		stop()
		running.Wait()
	}
	t.Cleanup(g.kill)
	return g
}

func (g *gateway) Find(id, user string) *session.Session {
	return g.store.Find(caller.Token{ID: id}, user)
}
func (g *gateway) StateOf(s *session.Session) State   { return g.contents[s].state() }
func (g *gateway) HoldingOf(*session.Session) Holding { return HoldsLocks }
func (g *gateway) Suspend(s *session.Session)         { g.store.Suspend(s) }
func (g *gateway) Close(s *session.Session)           { g.store.Close(s) }
func (g *gateway) LossError(s State) error {
	return sqlstate.New(sqlstate.SessionExpired, "lost %+v", s)
}

func (g *gateway) Open(_ context.Context, id string) (*session.Session, error) {
	return g.store.Open(caller.Token{ID: id}, "")
}

func (g *gateway) Abort(_ context.Context, s *session.Session, _ error) error {
	g.contents[s] = contents{g.contents[s].setting, aborted}
	return nil
}

// request implements caller.Call. Its token becomes that of the response.
type request struct {
	caller.Call
	token     caller.Token
	delivery  caller.Delivery
	abandoned bool
}

func (r *request) Abandoned() bool                                        { return r.abandoned }
func (r *request) SetToken(_ context.Context, token caller.Token)         { r.token = token }
func (r *request) Delivery(context.Context) caller.Delivery               { return r.delivery }
func (r *request) Observer(create func() caller.Observer) caller.Observer { return create() }

// run runs a statement that leaves the session with some contents. It returns those that the statement has found.
func (g *gateway) run(ctx context.Context, r *request, leaves contents) (found contents, _ error) {
	call := g.tracker.Call(ctx, r, r.token, "")
	s, err := call.Session(ctx)
	if found = g.contents[s]; err == nil && found != leaves {
		if s, err = call.Open(ctx); err == nil {
			g.contents[s] = leaves
		}
	}
	return found, cmp.Or(err, call.BeforeReply(err))
}

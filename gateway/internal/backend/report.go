package backend

import (
	"cmp"
	"context"
	"strings"
	"time"

	"skein/gateway/auth"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/notice"
)

const (
	// answerTimeout bounds the waits of a gateway that answers a question.
	answerTimeout = time.Second
	// reportedText bounds the SQL text in a report, which must fit one message. Each session gets an equal share.
	reportedText = 2 << 20
	// MaxShownQuery bounds the bytes of a statement in pg_stat_activity.
	MaxShownQuery = 1024
)

// Warn adds a warning to the notices of a statement.
func Warn(ctx context.Context, text string) { notice.From(ctx).Add(notice.WarningPrefix + text) }

// question says what a gateway is to report, and to do first.
type question struct {
	Sessions     bool   `json:"sessions,omitempty"`
	Transactions bool   `json:"transactions,omitempty"`
	Schedules    bool   `json:"schedules,omitempty"`
	PID          uint32 `json:"pid,omitempty"` // selects one session
	// Cancel and Terminate are the name of that session. Unlike a process id, a name is unique among all gateways.
	Cancel    string `json:"cancel,omitempty"`
	Terminate string `json:"terminate,omitempty"`
	// Statement needs compat.QueryCache.
	Statement *statementCancel `json:"statement,omitempty"`
}

type report struct {
	Sessions     []Session             `json:"sessions,omitempty"`
	Transactions []txn.Holding         `json:"transactions,omitempty"`
	Schedules    []system.ViewSchedule `json:"schedules,omitempty"`
	Terminated   bool                  `json:"terminated,omitempty"` // The session of question.Terminate has ended.
	// Cancelled and Refused answer question.Statement, if the gateway has it.
	Cancelled bool `json:"cancelled,omitempty"`
	Refused   bool `json:"refused,omitempty"`

	partial bool // some gateway has not answered
}

// Session describes a session of any gateway.
type Session struct {
	system.Connection
	Name      string
	UserID    uint64
	Superuser bool
}

// survey puts a question to all gateways.
func (d *Directory) survey(ctx context.Context, q question) (report, error) {
	all := d.answer(ctx, q)
	others, partial, err := d.peers.ask(ctx, q)
	for _, r := range others {
		all.Terminated = all.Terminated || r.Terminated
		all.Sessions, all.Transactions = append(all.Sessions, r.Sessions...), append(all.Transactions, r.Transactions...)
	}
	all.partial = partial
	if partial {
		Warn(ctx, "a gateway or a worker has not answered, so sessions and their locks may be missing")
	}
	return all, err
}

func (d *Directory) answer(ctx context.Context, q question) (r report) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if q.Transactions {
		r.Transactions = d.cfg.Transactions.Holdings(ctx)
	}
	if q.Schedules {
		r.Schedules = d.ownSchedules()
	}
	if s := q.Statement; s != nil {
		found, err := d.cfg.Registry.CancelFor(s.Account, s.Superuser, s.ID)
		r.Cancelled, r.Refused = found, err != nil
	}
	if !q.Sessions {
		return r
	}
	statements := map[string]coordinator.RunningStatement{}
	for _, s := range d.cfg.Registry.List() {
		statements[s.ID] = s
	}
	found := d.find(q.PID)
	for _, b := range found {
		if b.obey(ctx, q) {
			r.Terminated = true
			continue
		}
		if s, listed := b.describe(statements); listed || q.PID != 0 {
			s.Query = strings.ToValidUTF8(s.Query[:min(len(s.Query), MaxShownQuery, reportedText/len(found))], "")
			r.Sessions = append(r.Sessions, s)
		}
	}
	return r
}

// describe reports false for a Flight session that can block nobody. Its client may have left long ago.
func (b *Backend) describe(statements map[string]coordinator.RunningStatement) (s Session, listed bool) {
	s = Session{Name: b.session.Name, UserID: b.user.UserID, Superuser: b.user.Superuser}
	c, running := b.state()
	holds, waits := b.Locks.State()
	if c != nil {
		s.Connection = c.Describe()
	} else {
		s.Started, s.State = b.started, "idle"
		if b.session.Transaction() != nil {
			s.State = "idle in transaction"
		}
		for _, id := range running {
			if q, ok := statements[id]; ok {
				s.State, s.QueryID, s.Query, s.QueryStarted, s.Changed = "active", id, q.TextFor(b.user), q.Started, q.Started
			}
		}
	}
	s.PID, s.User = b.PID, cmp.Or(b.user.User, sessionctx.AnonymousUser)
	if waits {
		s.WaitEvent = system.AdvisoryLock
	}
	return s, c != nil || holds || s.State != "idle"
}

// Activity lists the sessions of all gateways. Only a superuser sees the details of other users' sessions.
func (d *Directory) Activity(ctx context.Context, reader auth.Identity) (list []system.Connection, _ error) {
	all, err := d.survey(ctx, question{Sessions: true, Transactions: true})
	waits := map[uint32]string{}
	for _, t := range all.Transactions {
		if len(t.Awaited) > 0 {
			waits[t.PID] = system.RelationLock
		} else if t.Waits() {
			waits[t.PID] = system.TransactionLock
		}
	}
	for _, s := range all.Sessions {
		s.WaitEvent = cmp.Or(s.WaitEvent, waits[s.PID])
		if !reader.Superuser && (s.User != reader.User || s.UserID != reader.UserID) {
			s.Connection = system.Connection{PID: s.PID, User: s.User, Application: s.Application, QueryID: s.QueryID, Query: "<insufficient privilege>"}
		}
		list = append(list, s.Connection)
	}
	return list, err
}

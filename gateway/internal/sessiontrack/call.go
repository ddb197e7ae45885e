package sessiontrack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"skein/gateway/internal/caller"
	"skein/gateway/session"
	"skein/sqlstate"
)

// urgentWait is how long an urgent call waits for its record.
const urgentWait = 100 * time.Millisecond

// Call is one request of a client that has a token. It is safe for concurrent use.
type Call struct {
	tracker *Tracker
	ctx     context.Context // has the request's values, and never ends
	from    caller.Call
	who     identity
	token   caller.Token
	view    atomic.Pointer[view] // nil until the call has asked for its session
	urgent  atomic.Bool

	// The client's turn guards the rest.
	byHandle  bool // the call begins or ends a transaction by its handle
	refreshed bool
	replied   bool
	closes    bool // the call is CloseSession
}

// view is what a call has found. A running statement reads it without the client's turn, whose holder may be waiting for
// that statement's end.
type view struct {
	session *session.Session
	loss    error // fails every lookup of the call, so that code which ignores one error cannot hide the loss
	// unconfirmed says why the record was not read, or is nil.
	unconfirmed error
	moved       bool // the client may have come from another gateway
}

// Call returns the Call of a request, which the first use creates.
func (t *Tracker) Call(ctx context.Context, from caller.Call, token caller.Token, user string) *Call {
	return from.Observer(func() caller.Observer {
		return &Call{tracker: t, ctx: context.WithoutCancel(ctx), from: from, who: identity{ClientID(token), user}, token: token}
	}).(*Call)
}

func (k *Call) withClient(ctx context.Context, f func(*client) error) error {
	c := k.tracker.pin(k.who)
	defer k.tracker.unpin(c)
	return c.inTurn(ctx, func() error { return f(c) })
}

// enter finds out whether the client has lost state, and sets the view.
func (k *Call) enter(ctx context.Context, c *client) error {
	c.presence.Seen(k.ctx)
	c.findSession()
	var v view
	unexpected := k.token != c.token && !c.staleMarks && !c.cfg.Alone
	if !c.leased() || unexpected {
		if k.urgent.Load() {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeoutCause(ctx, urgentWait, ErrNoQuorum)
			defer cancel()
		}
		v.unconfirmed = c.confirm(ctx, k.token)
		if v.unconfirmed != nil && !unavailable(v.unconfirmed) {
			if !k.byHandle {
				return v.unconfirmed
			}
			v.unconfirmed = fmt.Errorf("%w: %v", ErrNoQuorum, v.unconfirmed)
		}
	}
	c.checkToken(k.token, v.unconfirmed == nil)
	if c.lost.Any() {
		c.awaitFormerLease(ctx)
		if errors.Is(ctx.Err(), context.Canceled) || ctx.Err() != nil && !k.urgent.Load() {
			return context.Cause(ctx) // The client would not receive the report.
		}
		v.loss = c.cfg.Sessions.LossError(c.lost)
	}
	v.session, v.moved = c.session, !c.owned
	k.view.Store(&v)
	return nil
}

// Session returns the client's session, or nil if it has none. It fails if the client has lost state.
func (k *Call) Session(ctx context.Context) (*session.Session, error) {
	if k.view.Load() == nil {
		if err := k.withClient(ctx, func(c *client) error { return k.enter(ctx, c) }); err != nil {
			return nil, err
		}
	}
	v, sessions := k.view.Load(), k.tracker.cfg.Sessions
	if v.loss != nil {
		return nil, v.loss
	}
	found := sessions.Find(k.who.id, k.who.user)
	if v.session != nil && v.session.Kept() && found != v.session {
		return nil, sessions.LossError(State{Objects: true})
	}
	return found, nil
}

// Open is Session, but creates a session for a client that has none.
func (k *Call) Open(ctx context.Context) (*session.Session, error) {
	s, err := k.Session(ctx)
	if s != nil || err != nil {
		return s, err
	}
	err = k.withClient(ctx, func(c *client) (err error) {
		c.findSession()
		c.session, err = c.cfg.Sessions.Open(ctx, c.id)
		s = c.session
		k.use(s)
		return err
	})
	return s, err
}

// use lets the rest of the call run in a session, which may be nil.
func (k *Call) use(s *session.Session) {
	v := *k.view.Load()
	v.session, v.loss = s, nil
	k.view.Store(&v)
}

// MayHaveStateElsewhere reports whether neither a record nor the token rules out a session on another gateway.
func (k *Call) MayHaveStateElsewhere() bool {
	return k.Unconfirmed() && k.view.Load().moved && !k.urgent.Load() && k.from.Delivery(k.ctx) != caller.Reliable
}

// Hurry keeps the call from waiting long for the meta group. It must precede the other methods.
func (k *Call) Hurry() { k.urgent.Store(true) }

// Unconfirmed reports whether the call relies on its token, for lack of a quorum.
func (k *Call) Unconfirmed() bool {
	v := k.view.Load()
	return v != nil && errors.Is(v.unconfirmed, ErrNoQuorum)
}

// Refresh reads the record again, even during its lease. It fails if the state in which the call began is out of date.
func (k *Call) Refresh(ctx context.Context) error {
	return k.withClient(ctx, func(c *client) error {
		if k.refreshed || c.cfg.Alone && c.leased() {
			return nil
		}
		records, err := c.cfg.Records.Get(ctx, c.key())
		if errors.Is(err, ErrNoRecords) {
			return nil
		}
		if err != nil {
			return err
		}
		r := records[0]
		if r.Version == 0 || c.owned && (r.Gateway == c.cfg.Gateway || r.Version == c.record.Version) {
			k.refreshed = true
			return nil
		}
		c.leaseEnd = (time.Time{})
		if r.Any() || c.held.Any() {
			// Closing the session would wait for the caller's own statement, so the next call does that.
			return sqlstate.New(sqlstate.ConnectionFailure, "the statement is refused, because another gateway has served its session").
				WithHint("Nothing was stored. Run the statement again.")
		}
		c.leave()
		return nil
	})
}

// PostponeLoss is for a call that begins or ends a transaction by its handle. A loss does not fail that call, but the next
// statement, because ADBC falls back to autocommit if it cannot begin a transaction. It must precede Session.
func (k *Call) PostponeLoss(ctx context.Context) error {
	return k.withClient(ctx, func(c *client) error {
		k.byHandle = true
		if err := k.enter(ctx, c); err != nil {
			return err
		}
		c.lost = State{Objects: c.lost.Any()}
		k.use(c.session)
		return nil
	})
}

// Close ends the session at its client's request, on whichever gateway it is.
func (k *Call) Close(ctx context.Context) error {
	return k.withClient(ctx, func(c *client) error {
		if err := k.enter(ctx, c); err != nil {
			return err
		}
		c.closeSession()
		c.lost, k.closes = State{}, true
		return nil
	})
}

// ResendToken sends the token of a session again, if the client may have missed it. It asks no other node.
func (k *Call) ResendToken(ctx context.Context) error {
	return k.withClient(ctx, func(c *client) error {
		if c.staleMarks && c.held.Any() && c.token != k.token && !isNewer(k.token, c.token) {
			k.from.SetToken(ctx, c.token)
		}
		return nil
	})
}

// BeforeReply implements caller.Observer. It records the state that the call has left.
func (k *Call) BeforeReply(failure error) error {
	if k.view.Load() == nil {
		return nil
	}
	return k.withClient(k.ctx, func(c *client) error {
		held, believed := c.held, c.state()
		c.observeSession()
		reports := c.lost.Any() && failure != nil && sqlstate.CodeOf(failure) == sqlstate.SessionExpired
		if k.replied && !reports && c.state() == believed {
			return nil
		}
		lost := c.lost
		if reports {
			k.noteReport(c)
		}
		failedAddition := failure != nil && !believed.Covers(c.state()) // Some clients read no headers after an error.
		mayMiss := k.replied || failedAddition || k.from.Delivery(k.ctx) != caller.Reliable
		c.staleMarks, k.replied = c.staleMarks || mayMiss && marked(c.token, c.state()) != c.token, true
		unrecorded := k.record(c, held, c.state() != believed)
		if reports && k.from.Abandoned() { // The client will not get this report, and may repeat its statement.
			c.lost, reports = c.lost.Union(lost), false
			unrecorded = k.record(c, c.held, true)
		}
		first := !believed.Any() && c.held.Any()
		var refusal error
		if unrecorded != nil && first && k.needsRecord(c, unrecorded) {
			c.loseSession()
			refusal = sqlstate.New(sqlstate.ConnectionFailure, "the request has run, but the session state that it made is lost: %v", unrecorded).
				WithHint("Roll back, and make that state again when a majority of the workers is up.")
		}
		token := marked(c.token, c.state())
		// A generation that comes back late would pass for one of another gateway, so the record stands in where it can.
		caughtUp, needed := k.token.ID == token.ID, !c.staleMarks || unrecorded != nil
		if caughtUp && needed && (reports || first) {
			token = nextGeneration(token)
		}
		k.send(c, token)
		return refusal
	})
}

// record saves the client's state, or leaves that to the background after a failure. before is as for save.
func (k *Call) record(c *client, before State, changed bool) error {
	err := k.view.Load().unconfirmed
	failing := err != nil || c.dirty && c.cfg.Alone // Another attempt could delay the reply for long.
	if changed || !failing {
		err = c.save(k.ctx, before)
	}
	if c.state().Any() {
		c.dirty = c.dirty || err != nil
		c.awaitFormerLease(k.ctx)
	}
	return cmp.Or(err, k.view.Load().unconfirmed)
}

// needsRecord reports whether a client's first state must be refused, after a failure to record it. That is so if its
// loss would go unnoticed. Until an upgrade is finalized, a refusal would break every such client.
// A lost handle fails by itself.
func (k *Call) needsRecord(c *client, failure error) bool {
	unmarked := k.from.Delivery(k.ctx) == caller.Ignored || c.record.StaleMarks
	return unmarked && !k.byHandle && !errors.Is(failure, ErrNoRecords)
}

// noteReport notes that the call tells the client of its loss. A lost transaction is replaced by an aborted one, so that
// its remaining statements do not autocommit. If that fails, the next call reports the loss again.
func (k *Call) noteReport(c *client) {
	if c.state().Transaction {
		if c.cfg.Life.Err() != nil {
			return
		}
		s, err := c.cfg.Sessions.Open(k.ctx, c.id)
		c.session = cmp.Or(s, c.session)
		if err != nil || c.cfg.Sessions.Abort(k.ctx, s, c.cfg.Sessions.LossError(c.state())) != nil {
			return
		}
		c.held.Transaction = true
	}
	c.lost = State{}
}

func (k *Call) send(c *client, token caller.Token) {
	if token != c.token {
		c.token, c.returned, c.knownMarks = token, false, c.knownMarks.Union(markOf(token))
	}
	if token != k.token && !k.closes {
		k.from.SetToken(k.ctx, token)
	}
}

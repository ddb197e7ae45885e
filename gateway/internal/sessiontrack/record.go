package sessiontrack

import (
	"context"
	"errors"
	"time"

	"skein/gateway/internal/caller"
	"skein/gateway/internal/retry"
	"skein/internal/metastore/sessionrecord"
	"skein/sqlstate"
)

const (
	// leaseTime is how long a gateway relies on a record, from the start of the request that has returned it.
	leaseTime = 250 * time.Millisecond
	// leaseWait allows for the drift between two gateways' clocks.
	leaseWait = leaseTime + leaseTime/10

	// A client's record follows budgetBurst additions of state exactly, and then one per quietTime. Beyond that it is Busy,
	// and is not written until the state has stayed the same for quietTime.
	budgetBurst = 16
	quietTime   = 500 * time.Millisecond
	// busyWait is how long a gateway waits for the former one to make a Busy record exact.
	busyWait = 2 * (quietTime + flushInterval)
	busyPoll = 50 * time.Millisecond

	// maxConflicts bounds the writes that may fail in a row because the record has changed.
	maxConflicts = 8
)

var errContended = sqlstate.New(sqlstate.ConnectionFailure, "several gateways serve the session's calls at the same time").
	WithHint("A proxy must send all calls of a connection to one gateway.")

func (c *client) leased() bool {
	return c.owned && (c.cfg.Alone || time.Now().Before(c.leaseEnd))
}

func (c *client) awaitFormerLease(ctx context.Context) {
	if wait := time.Until(c.exclusiveAt); wait > 0 {
		retry.Sleep(ctx, wait)
	}
}

// confirm reads the record, and takes it over from any other gateway. token is that of the current call.
func (c *client) confirm(ctx context.Context, token caller.Token) error {
	for range maxConflicts {
		current, began, err := c.read(ctx)
		if err != nil {
			return err
		}
		if c.accept(current) {
			c.leaseEnd = began.Add(leaseTime)
			return nil
		}
		c.inherit(token)
		if c.cfg.Alone {
			c.owned = true
			return nil
		}
		if done, err := c.write(ctx, c.exactRecord()); done || err != nil {
			return err
		}
	}
	return errContended
}

// read returns the record, and when its request began.
func (c *client) read(ctx context.Context) (_ sessionrecord.Record, began time.Time, _ error) {
	for deadline := time.Now().Add(busyWait); ; retry.Sleep(ctx, busyPoll) {
		began = time.Now()
		records, err := c.cfg.Records.Get(ctx, c.key())
		if err != nil {
			return sessionrecord.Record{}, began, err
		}
		mayBecomeExact := records[0].Busy && records[0].Gateway != c.cfg.Gateway && !c.cfg.Alone
		if !mayBecomeExact || began.After(deadline) {
			return records[0], began, nil
		}
	}
}

// accept takes note of the current record, and reports whether the client is still this gateway's.
func (c *client) accept(current sessionrecord.Record) bool {
	before := c.record
	c.record = current
	switch {
	case c.owned && (current.Gateway == c.cfg.Gateway || current.Version == before.Version || c.cfg.Alone):
		return true
	case current.Version == 0 && !before.Any():
		// The state, if any, is older than the cluster's records.
	case c.owned && current.Version != 0 && before.Covers(c.state()):
		c.lost = State{} // The other gateway has reported it, or has left it in the record.
		c.leave()
	default:
		c.lost = c.state()
		c.leave()
	}
	c.owned = false
	return false
}

// inherit counts the state in another gateway's record as lost.
func (c *client) inherit(token caller.Token) {
	lost := c.record.State
	switch {
	case c.record.Version == 0:
		c.checkToken(token, false)
		return
	case c.record.StaleMarks:
		c.staleMarks = true
	case c.record.Busy: // The client has returned every mark of many changes, so its token is the better witness.
		lost = State{Objects: true, Transaction: token.InTransaction}
	default:
		lost = lost.Union(markOf(token))
	}
	c.adopt(token)
	c.lost = c.lost.Union(lost)
}

func (c *client) exactRecord() sessionrecord.Record {
	return sessionrecord.Record{State: c.state(), StaleMarks: c.staleMarks}
}

// write replaces the record, and reports whether no other write has come first.
func (c *client) write(ctx context.Context, r sessionrecord.Record) (done bool, _ error) {
	r.Key, r.Gateway, r.Version = c.key(), c.cfg.Gateway, c.record.Version
	c.written = time.Now()
	current, err := c.cfg.Records.Put(ctx, r)
	c.dirty = err != nil
	if err != nil {
		return false, err
	}
	r.Version = current.Version
	if r != current {
		c.accept(current)
		return false, nil
	}
	if !c.owned && !c.cfg.Alone {
		c.exclusiveAt = time.Now().Add(leaseWait)
	}
	c.record, c.owned, c.leaseEnd = current, true, c.written.Add(leaseTime)
	return true, nil
}

// spendBudget is a token bucket. It reports whether the record may follow one more addition of state exactly.
func (c *client) spendBudget() bool {
	now := time.Now()
	if full := now.Add(-budgetBurst * quietTime); c.budgetUsed.Before(full) {
		c.budgetUsed = full
	}
	if c.budgetUsed.Add(quietTime).After(now) {
		return false
	}
	c.budgetUsed = c.budgetUsed.Add(quietTime)
	return true
}

// save brings the record up to date before a reply. before is the session's state at the last one.
func (c *client) save(ctx context.Context, before State) error {
	for range maxConflicts {
		r := c.exactRecord()
		adds := !c.record.Covers(r.State)
		r.Busy = c.record.Busy && c.record.Gateway == c.cfg.Gateway || adds && !c.spendBudget()
		if r.Busy {
			r.State = r.Union(c.record.State)
		}
		unchanged := r.State == c.record.State && r.StaleMarks == c.record.StaleMarks && !c.dirty
		if unchanged && c.owned || !c.owned && !c.state().Any() {
			return nil
		}
		if !c.owned && c.record.Any() && c.record.Gateway != c.cfg.Gateway {
			return errContended
		}
		// If a client without state has been at another gateway during the lease, what this call has made stays valid.
		s, made := c.session, c.held
		c.held = before
		done, err := c.write(ctx, r)
		if c.session == s {
			c.held = made
		} else {
			c.lost = c.lost.Union(made)
		}
		if done || err != nil {
			return err
		}
	}
	return errContended
}

// needsFlush reports whether the record may differ from the state.
func (c *client) needsFlush() bool {
	return c.owned && (c.record.Busy || c.dirty && c.record.Any()) || c.dirty && c.held.Any()
}

func unavailable(err error) bool { return errors.Is(err, ErrNoRecords) || errors.Is(err, ErrNoQuorum) }

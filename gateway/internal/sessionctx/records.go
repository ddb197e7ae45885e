package sessionctx

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessiontrack"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/sessionrecord"
	"skein/sqlstate"
)

const (
	// recordTimeout is longer than an election. The timeout of an attempt starts at firstAttempt and doubles, so that a
	// hung worker costs little, and a slow one still answers.
	recordTimeout = 20 * time.Second
	firstAttempt  = 500 * time.Millisecond
	attemptPause  = 25 * time.Millisecond
)

// metaRecords implements sessiontrack.Records.
type metaRecords struct {
	cluster *cluster.Client
	turn    atomic.Uint32 // chooses the worker, and advances when that fails
}

func (m *metaRecords) Get(ctx context.Context, keys ...string) (records []sessionrecord.Record, err error) {
	if err = m.ask(ctx, sessionrecord.Get{Keys: keys}, &records); err == nil && len(records) != len(keys) {
		err = fmt.Errorf("the meta group has returned %d records for %d sessions", len(records), len(keys))
	}
	return records, err
}

func (m *metaRecords) Put(ctx context.Context, r sessionrecord.Record) (current sessionrecord.Record, err error) {
	err = m.ask(ctx, sessionrecord.Put{Record: r}, &current)
	return current, err
}

// ask repeats a request until it succeeds, or until the metadata lease shows that there is no quorum.
func (m *metaRecords) ask(ctx context.Context, request metastore.Request, reply any) error {
	doubts := m.cluster.Lease.Unconfirmed() || len(m.cluster.Current().Meta.Nodes) == 0
	for timeout, began := firstAttempt, time.Now(); ; doubts = true {
		if doubts {
			if err := m.cluster.Lease.Confirm(ctx, stmtstate.None); err != nil && ctx.Err() == nil {
				return err
			}
		}
		switch meta := m.cluster.Current().Meta; {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case len(meta.Nodes) > 0 && !meta.Compatibility.Open(compat.SessionTokens):
			return sessiontrack.ErrNoRecords
		case m.cluster.Alone():
			return m.askOwnWorker(ctx, request, reply)
		case m.cluster.Lease.Unconfirmed():
			return sessiontrack.ErrNoQuorum
		}
		turn := m.turn.Load()
		attempt, cancel := context.WithTimeout(ctx, timeout)
		err := m.cluster.MetaAt(attempt, m.cluster.InTurn(turn), request, reply)
		if attempt.Err() != nil {
			timeout *= 2
		}
		if cancel(); err == nil {
			return nil
		}
		if time.Since(began) > recordTimeout {
			return sqlstate.New(sqlstate.ConnectionFailure, "the session cannot be confirmed: %v", err).WithHint("Check the workers, and retry.")
		}
		m.turn.CompareAndSwap(turn, turn+1)
		retry.Sleep(ctx, attemptPause)
	}
}

// askOwnWorker is ask for the only gateway, which holds no metadata lease.
func (m *metaRecords) askOwnWorker(ctx context.Context, request metastore.Request, reply any) error {
	attempt, cancel := context.WithTimeout(ctx, cluster.MetaTimeout)
	defer cancel()
	switch err := m.cluster.Meta(attempt, request, reply); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	default:
		return fmt.Errorf("%w: %v", sessiontrack.ErrNoQuorum, err)
	}
}

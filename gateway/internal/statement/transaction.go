package statement

import (
	"cmp"
	"context"

	"skein/gateway/internal/caller"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/sql/bind"
	"skein/sqlstate"
)

const transactionKind = "transaction"

func init() {
	register(handler[*bind.Transaction]{
		kind: transactionKind, exec: controlTransaction,
		describe: func(*bind.Transaction) (compiler.Description, error) {
			return compiler.Description{Cacheable: true}, nil
		},
	})
}

// Control runs a transaction statement that arrives as a call of the protocol, without a text.
func (e *Executor) Control(ctx context.Context, tx *txn.Transaction, b *bind.Transaction) error {
	return e.track(ctx, tx, tracking{}, cluster.NewID(), transactionKind, string(b.Action), new(int64), func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
		return controlTransaction(ctx, tx, e, b)
	})
}

// Begin starts a transaction, in which a session's statements then run. The session may be nil.
func (e *Executor) Begin(ctx context.Context, in *session.Session) (*txn.Transaction, error) {
	t, err := e.txns.Start(ctx)
	if err != nil {
		return nil, err
	}
	// A refused transaction is created and then aborted. Without it, the client's next statements would autocommit.
	defer e.txns.RefuseIfStopping(ctx, t)
	settings := e.sessions.OwnSettings(ctx, in)
	if err := cmp.Or(t.SetIsolation(ctx, settings.DefaultIsolation), t.SetReadOnly(settings.DefaultReadOnly)); err != nil {
		t.Rollback()
		return nil, err
	}
	if settings.PostgreSQLTransactions {
		t.FollowPostgreSQL()
	}
	t.Client.Seen(ctx)
	if in != nil {
		e.sessions.Join(in, t)
	} else {
		t.EndWith(caller.LocalOf(ctx).Lease)
	}
	return t, nil
}

// Rollback rolls a transaction back at its client's request.
func (e *Executor) Rollback(t *txn.Transaction) {
	t.Rollback()
	e.metrics.Ended.AddRollback()
}

// EndImplicit ends an implicit block. Its commit is subject to the statement timeout, but is not added to the history.
func (e *Executor) EndImplicit(ctx context.Context, t *txn.Transaction) error {
	defer t.Rollback() // The commit may be refused before it begins.
	if told, cause := t.Failure(); told && cause != nil {
		e.metrics.Ended.AddRollback()
		return nil
	}
	in, err := e.sessions.Session(ctx)
	if err != nil {
		return err
	}
	version := e.cluster.Current().Version()
	err = e.inSession(ctx, t, in, tracking{}, cluster.NewID(), transactionKind, string(bind.Commit), func(ctx context.Context, t *txn.Transaction, e *Executor) error {
		return endTransaction(ctx, e, t, bind.Commit)
	})
	if e.cluster.Current().Version() != version {
		e.cluster.Lease.AwaitLeases(ctx)
	}
	return err
}

// controlTransaction accepts what PostgreSQL only warns of: BEGIN inside a transaction, and
// COMMIT or ROLLBACK outside one.
func controlTransaction(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.Transaction) error {
	settings, err := e.sessions.Settings(ctx, tx)
	if err != nil {
		return err
	}
	t, ends := tx, b.Action == bind.Commit || b.Action == bind.Rollback
	switch outside := t == nil || t.IsImplicit(); {
	case t == nil && b.Action == bind.Begin:
		in, err := e.sessions.Require(ctx, "BEGIN")
		if err == nil && b.Isolation == session.Serializable { // A refused BEGIN must not leave a weaker transaction open.
			err = txn.RequireSerializable(e.cluster)
		}
		if err == nil {
			t, err = e.Begin(ctx, in)
		}
		if err != nil {
			return err
		}
	case outside && b.Chain:
		return txn.Required(string(b.Action) + " AND CHAIN")
	case t == nil && b.Action == bind.Commit: // The client may have a transaction on another gateway.
		return e.sessions.ConfirmWrite(ctx)
	case t == nil && (ends || b.Action == bind.SetTransaction && settings.PostgreSQLTransactions):
		return nil
	case t == nil || outside && b.Savepoint != "":
		return txn.Required(string(b.Action))
	case b.Chain:
		return chainTransaction(ctx, e, t, b.Action, settings)
	case ends:
		return endTransaction(ctx, e, t, b.Action)
	case b.Action == bind.RollbackTo:
		return t.Recover(func() error {
			return t.Run(ctx, settings.IdleInTransaction, func(ctx context.Context) error { return t.RollbackTo(ctx, e.state, b.Savepoint) })
		})
	}
	return t.Run(ctx, settings.IdleInTransaction, func(ctx context.Context) error {
		switch b.Action {
		case bind.Savepoint:
			return t.Savepoint(ctx, e.state, b.Savepoint)
		case bind.Release:
			return t.Release(ctx, e.state, b.Savepoint)
		case bind.Begin:
			t.SetImplicit(false)
		}
		if b.Isolation != "" {
			if err := t.SetIsolation(ctx, b.Isolation); err != nil {
				return err
			}
		}
		if b.ReadOnly != nil {
			return t.SetReadOnly(*b.ReadOnly)
		}
		return nil
	})
}

// chainTransaction ends a transaction that has these settings, and begins one with the same modes.
func chainTransaction(ctx context.Context, e *Executor, t *txn.Transaction, action bind.TransactionAction, settings *session.Settings) error {
	in, err := e.sessions.Require(ctx, "AND CHAIN")
	if err != nil {
		return err
	}
	if in.Transaction() != t {
		return sqlstate.New(sqlstate.FeatureNotSupported, "AND CHAIN is not supported in a transaction of another session")
	}
	if err := endTransaction(ctx, e, t, action); err != nil {
		return err
	}
	// If t had a handle, endTransaction has already begun the next transaction.
	return controlTransaction(ctx, sessionctx.TransactionOf(nil, in), e, &bind.Transaction{
		Action: bind.Begin, Isolation: cmp.Or(settings.Isolation, settings.DefaultIsolation), ReadOnly: new(settings.IsReadOnly()),
	})
}

// endTransaction runs COMMIT or ROLLBACK. A driver that has a handle assumes that it is still in a transaction, so the
// handle passes to a new transaction.
//
// Under PostgreSQL's rules, COMMIT rolls a failed transaction back. It fails only if the client has not seen the cause.
func endTransaction(ctx context.Context, e *Executor, t *txn.Transaction, action bind.TransactionAction) (err error) {
	in, _ := e.sessions.Session(ctx) // An earlier lookup has reported an ended session.
	if in != nil && in.Transaction() != t {
		in = nil
	}
	if handle := t.TakeHandle(); handle != "" {
		next, err := e.Begin(ctx, in)
		if err != nil {
			t.SetHandle(handle)
			return err
		}
		next.SetHandle(handle)
	}
	switch told, cause := t.Failure(); {
	case action == bind.Rollback:
		e.Rollback(t)
	case cause != nil && t.FollowsPostgreSQL():
		if e.Rollback(t); !told {
			err = cause
		}
	default:
		lasting := t.LastingSettings()
		err = t.Commit(ctx, e.state)
		if e.metrics.Ended.AddCommit(err); err == nil && in != nil {
			err = e.sessions.Apply(ctx, in, lasting...)
		}
	}
	return err
}

package matview

import (
	"cmp"
	"context"
	"errors"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sqlstate"
)

// Config holds the dependencies of a Refresher.
type Config struct {
	Cluster      *cluster.Client          // has the metadata
	Compiler     *compiler.Compiler       // binds and optimizes queries
	Coordinator  *coordinator.Coordinator // runs them
	Transactions *txn.Manager             // begins transactions and their writes
	DDL          *ddl.Executor            // creates state tables
	DML          *dml.Executor            // inserts the rows of a query
}

// Refresher refreshes views, and reads their checkpoints. It is safe for concurrent use. The tx of its methods is the
// statement's transaction, or nil outside one.
type Refresher struct {
	// Retype rewrites a view with wider types in env.Tx. It must be set before the first refresh.
	Retype func(ctx context.Context, env txn.Env, view *catalog.Table, wanted []catalog.Column) error

	cfg  Config
	idle bool // see RefreshIdle
}

// New returns a Refresher.
func New(cfg Config) *Refresher { return &Refresher{cfg: cfg} }

// ErrViewChanged is in the chain of the error for a view that can no longer be refreshed in place under its id.
var ErrViewChanged = errors.New("was dropped, emptied or altered during its refresh")

// Refresh brings a populated view up to date, and returns its new checkpoint. The caller has checked that its role may do so.
func (r *Refresher) Refresh(ctx context.Context, env txn.Env, view catalog.TableID) (Checkpoint, error) {
	return r.RefreshMeasured(ctx, env, view, nil)
}

// RefreshMeasured is Refresh for EXPLAIN ANALYZE. analysis may be nil.
func (r *Refresher) RefreshMeasured(ctx context.Context, env txn.Env, view catalog.TableID, analysis *coordinator.Analysis) (done Checkpoint, err error) {
	env.Writes = true
	if env.Tx != nil {
		return r.refreshIn(ctx, env, view, analysis)
	}
	var unknown error
	err = retry.Usual.Do(ctx, r.cfg.Transactions.Pause(env.In(nil)), func(retry.Attempt) (bool, error) {
		err := r.cfg.Transactions.Implicit(ctx, env.State, false, func(ctx context.Context, env txn.Env) (err error) {
			done, err = r.refreshIn(ctx, env, view, analysis)
			return err
		})
		switch sqlstate.CodeOf(err) {
		case sqlstate.UnknownTxnOutcome: // The next attempt reads whichever checkpoint is there.
			unknown = err
			return true, err
		case sqlstate.SerializationFailure, sqlstate.Deadlock:
			return !errors.Is(err, ErrViewChanged), err
		}
		return false, err
	})
	if err != nil {
		return Checkpoint{}, cmp.Or(unknown, err)
	}
	return done, nil
}

// refreshIn runs the pipeline until an attempt succeeds, or only a new transaction can help. A failed attempt is undone,
// but keeps its lock. The caller runs inside env.Tx.Write.
func (r *Refresher) refreshIn(ctx context.Context, env txn.Env, view catalog.TableID, analysis *coordinator.Analysis) (done Checkpoint, err error) {
	pause := r.cfg.Transactions.Pause(env)
	err = retry.Usual.Do(ctx, pause, func(a retry.Attempt) (bool, error) {
		for {
			analysis.Reset()
			p := &pipeline{Refresher: r, env: env, id: view, analysis: analysis}
			switch err := env.Tx.Write(ctx, env.State, p.run); {
			case err == nil:
				done = p.next
				return false, nil
			case ctx.Err() != nil || errors.Is(err, ErrViewChanged):
				return false, err
			case cluster.IsLocked(err): // The wait for a schema change does not count as an attempt.
				if err := pause(ctx, 0, err); err != nil {
					return false, err
				}
			case txn.IsConflict(err):
				return env.Tx.Snapshot.Renew(), err
			default:
				return retry.CanRerun(err) || retry.IsTransient(err) && a.N <= retry.MaxRestarts, err
			}
		}
	})
	return done, retry.Cause(ctx, err)
}

// query optimizes and runs a plan.
func (r *Refresher) query(ctx context.Context, env txn.Env, root planner.Node, to coordinator.Sink) error {
	optimized, err := r.cfg.Compiler.Optimize(ctx, env.State, root)
	if err != nil {
		return err
	}
	return r.cfg.Coordinator.Run(ctx, env, cluster.NewID(), &coordinator.Job{Root: optimized}, to)
}

package define

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/effects"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/exec/indexkey"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sqlstate"
)

// addUniqueOnline adds the only index of plan.Unique. Writers are blocked only until the index is defined, and enforce
// it from then on. The stored rows are checked afterwards, and the index is dropped again if that fails.
func (e *Executor) addUniqueOnline(ctx context.Context, env txn.Env, plan *bind.AlterPlan, t *catalog.Table, request metastore.AlterTable) error {
	name, d := plan.Unique[0].Name, request.Definition
	d.Indexes = slices.Clone(d.Indexes)
	d.Indexes[plan.Table.IndexNamed(name)].NotValid = true
	err := e.ddl.WithWriteLock(ctx, env.Tx, t, func(ctx context.Context, locked *catalog.Table) error {
		d.Version, d.Unlock = locked.Version, true
		return e.ddl.AlterTable(ctx, request)
	})
	if err != nil {
		return err
	}
	failure := e.withIndex(ctx, env, t, name, func(now *catalog.Table, at int) error {
		rows := &bind.AlterPlan{Table: now, Unique: now.Indexes[at : at+1]}
		return e.findDuplicates(ctx, env, rows, now)
	})
	if failure != nil { // Dropping the index would fail the open writers, so wait for them. Drop it even if the wait fails.
		if _, reopen, err := e.txns.AwaitWriters(ctx, env, txn.Exclusion{Related: []catalog.TableID{t.ID}}); err == nil {
			defer reopen()
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.MetaTimeout)
	defer cancel()
	err = e.withIndex(ctx, env, t, name, func(now *catalog.Table, at int) error {
		indexes := slices.Clone(now.Indexes)
		indexes[at].NotValid = false
		if failure != nil {
			indexes = slices.Delete(indexes, at, at+1)
		}
		return e.ddl.AlterTable(ctx, metastore.AlterTable{ID: now.ID, Definition: &metastore.Definition{
			Version: now.Version, Columns: now.Columns, Checks: now.Checks, Indexes: indexes, ForeignKeys: now.ForeignKeys, KeyName: now.KeyName,
		}})
	})
	if err != nil {
		return sqlstate.New(sqlstate.ObjectNotInState, "index %q was not completed: %v", name, err).
			WithHint("Drop it if it is still there, and create it again.")
	}
	if failure != nil {
		effects.NoteUndone(ctx)
	}
	return failure
}

// withIndex calls f with the latest version of a table and the position of its index. It retries after a concurrent
// change.
func (e *Executor) withIndex(ctx context.Context, env txn.Env, t *catalog.Table, name string, f func(now *catalog.Table, at int) error) error {
	return alterRetries.Do(ctx, e.cluster.Pause(env.State, env.Tx), func(retry.Attempt) (bool, error) {
		snap, err := e.cluster.Fresh(ctx)
		if err != nil {
			return false, err
		}
		now, ok := snap.Latest(t)
		if !ok || now.IndexNamed(name) < 0 {
			return false, sqlstate.New(sqlstate.UndefinedObject, "another statement has dropped index %q", name)
		}
		err = f(now, now.IndexNamed(name))
		return retry.CanRerun(err) || retry.NeedsReplan(err), err
	})
}

// findDuplicates fails if stored rows violate a new unique index of the plan, or make a new index's expression fail.
func (e *Executor) findDuplicates(ctx context.Context, env txn.Env, plan *bind.AlterPlan, stored *catalog.Table) error {
	for _, x := range plan.Unique {
		rows, err := plan.Rows(env.Context(ctx), stored, plan.Table)
		if err != nil {
			return err
		}
		key, err := indexkey.Of(ctx, plan.Table, x)
		if err != nil {
			return err
		}
		if key.CanFail() {
			if err := e.dml.Query(ctx, env, constraint.Failures(key, rows), constraint.Read{}, func(*columnar.Batch) error { return nil }); err != nil {
				return key.Blame(err)
			}
		}
		if !x.Unique {
			continue
		}
		err = e.dml.Query(ctx, env, constraint.Duplicates(key, rows), constraint.Read{}, func(b *columnar.Batch) error {
			return batchutil.EachRow(b, func(row int) error {
				return sqlstate.New(sqlstate.UniqueViolation, "could not create unique index %q", x.Name).
					WithDetail("%s is duplicated.", key.Describe(catalog.AppendKey(nil, b.Cols[:len(key.Parts)], row))).
					WithHint("Remove the duplicates first.").Because(sqlstate.DuplicateKey, sqlstate.Object{Table: plan.Table.Name, Constraint: x.Name})
			})
		})
		if err != nil {
			return e.sessions.Redact(ctx, env.Tx, err, constraint.Written{Table: plan.Table})
		}
	}
	return nil
}

package statement

import (
	"context"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/proto/backupproto"
	"skein/sqlstate"
)

// MarkBackup advances the mark of a backup for a member of pg_backup.
func MarkBackup(ctx context.Context, e *Executor, r backupproto.MarkRequest) (reply backupproto.MarkReply, _ error) {
	err := forBackup(ctx, e, "MARK BACKUP", func(ctx context.Context, tx *txn.Transaction) error {
		command := metastore.MarkBackup{From: r.From, Ask: r.Ask}
		if err := command.Check(); err != nil {
			return err
		}
		if tx != nil {
			reply.Snapshot = tx.Snapshot.At()
		}
		var answer metastore.TableReply
		if err := e.cluster.Meta(ctx, command, &answer); err != nil {
			return err
		}
		reply.Marks = answer.FoundMarks()
		return nil
	})
	return reply, err
}

// UnchangedTablets tells a member of pg_backup which tablets of a table it need not read.
func UnchangedTablets(ctx context.Context, e *Executor, r backupproto.UnchangedRequest) (reply backupproto.UnchangedReply, _ error) {
	err := forBackup(ctx, e, "UNCHANGED TABLETS", func(ctx context.Context, _ *txn.Transaction) (err error) {
		if r.After > r.UpTo {
			return sqlstate.New(sqlstate.InvalidParameter, "the interval of %s ends before it starts", backupproto.ActionUnchanged)
		}
		// A time in the future would move the workers' clocks. It also proves nothing, so no tablet is listed.
		if r.UpTo <= e.cluster.Clock.Now() {
			reply.Unchanged, reply.Others, err = cluster.UnchangedTablets(ctx, e.cluster, r)
		}
		return err
	})
	return reply, err
}

// MarkTablets marks the tablets of a table for a member of pg_backup.
func MarkTablets(ctx context.Context, e *Executor, r backupproto.MarkTabletsRequest) (reply backupproto.MarkTabletsReply, _ error) {
	err := forBackup(ctx, e, "MARK TABLETS", func(ctx context.Context, _ *txn.Transaction) (err error) {
		reply, err = cluster.MarkTablets(ctx, e.cluster, r)
		return err
	})
	return reply, err
}

// forBackup runs one of the actions that a backup sends for each table. The audit log has only those that are denied.
func forBackup(ctx context.Context, e *Executor, text string, run func(context.Context, *txn.Transaction) error) error {
	id := cluster.NewID()
	err := e.track(ctx, nil, tracking{}, id, "call", text, new(int64), func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
		if err := e.requireBackup(ctx, tx, "back up the cluster"); err != nil {
			return err
		}
		if err := e.cluster.RequireGate(compat.RowOrigins, "a backup by row ids"); err != nil {
			return err
		}
		return run(ctx, tx)
	})
	if sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
		e.record(ctx, nil, audit.Call, id, text, err)
	}
	return err
}

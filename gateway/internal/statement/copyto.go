package statement

import (
	"context"
	"fmt"

	"skein/gateway/internal/caller"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/effects"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/files/export"
	"skein/internal/files/iceberg"
	"skein/internal/files/store"
	"skein/internal/files/writer"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.CopyTo]{kind: "copy", update: copyTo})
}

// copyTo runs COPY TO. No file is visible before the query has ended, so the statement can be retried at any point
// after a worker failure or a change of a table.
func copyTo(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
	if len(r.Sets) > 1 {
		return dml.Result{}, sqlstate.New(sqlstate.FeatureNotSupported, "COPY TO with several parameter sets is not supported")
	}
	var rows int64
	err := retry.Usual.Do(ctx, e.cluster.Pause(e.state, tx), func(a retry.Attempt) (again bool, err error) {
		if a.Cause != nil && retry.NeedsReplan(a.Cause) {
			r.Statement, err = e.compiler.BindAgain(ctx, e.env(tx), r.Statement)
			if err != nil {
				return false, err
			}
		}
		rows, err = copyOnce(ctx, tx, e, r, a.N)
		if err == nil || a.Last || ctx.Err() != nil || !retry.NeedsReplan(err) && !retry.IsTransient(err) {
			return false, retry.Cause(ctx, err)
		}
		e.log.Info("COPY TO failed, trying again", "query_id", r.ID, "attempt", a.N, "err", err)
		return true, err
	})
	if err != nil {
		return dml.Result{}, err
	}
	effects.Note(ctx) // No rollback removes the files.
	return dml.Result{Rows: rows}, nil
}

func copyOnce(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request, attempt int) (int64, error) {
	if err := e.checkNotEarly(tx, r.Statement); err != nil {
		return 0, err
	}
	bound, err := r.Statement.Substitute(e.state, r.Sets[0])
	if err != nil {
		return 0, err
	}
	b, existing := bound.(*bind.CopyTo), export.Refuse
	if b.Append {
		existing = export.Append
	} else if b.KeepsPartitions {
		existing = export.OverwritePartitions
	} else if b.Overwrite {
		existing = export.Overwrite
	}
	var job *export.Job
	source, files := b.Source, e.files.From(caller.LocalOf(ctx).Directory)
	toTable := b.Target.Format.Name == string(writer.Iceberg)
	if err := checkWritable(ctx, tx, e, files, b.Target.URL, toTable); err != nil {
		return 0, err
	}
	if toTable {
		var table iceberg.Target
		if table, err = e.catalogs.Target(b.Target.URL); err != nil {
			return 0, err
		}
		table.PartitionBy, table.Transforms, table.Overwrite = b.Target.PartitionBy, b.Transforms, b.Overwrite
		if b.Overwrite { // The query must not read an older snapshot than the one that it replaces.
			if err = table.Pin(ctx, files); err != nil {
				return 0, err
			}
			r.Statement, err = e.compiler.BindAgain(ctx, e.env(tx), r.Statement)
			if err != nil {
				return 0, err
			}
			if bound, err = r.Statement.Substitute(e.state, r.Sets[0]); err != nil {
				return 0, err
			}
			b = bound.(*bind.CopyTo)
			source, table.PartitionBy = b.Source, b.Target.PartitionBy
		}
		job, source, err = export.BeginIceberg(ctx, files, table, b.Target, source)
	} else {
		job, err = export.Begin(ctx, files, b.Target, existing)
	}
	if err != nil {
		return 0, err
	}
	defer func() {
		if err := job.Close(ctx); err != nil {
			e.log.Warn("COPY TO has left hidden files", "query_id", r.ID, "folder", job.Plan.URL, "err", err)
		}
	}()
	root, err := e.compiler.Optimize(ctx, e.state, source)
	if err != nil {
		return 0, err
	}
	to := coordinator.Sink{Batch: job.Record, Verify: e.exportVerifier(r.Statement), Retried: attempt > 1}
	if err := e.coordinator.WriteFiles(ctx, e.env(tx), fmt.Sprintf("%s-%d", r.ID, attempt), root, job.Plan, to); err != nil && !job.Visible() {
		return 0, e.cluster.ReportDropped(ctx, err, coordinator.ScannedTables(root, nil)...)
	}
	rows, err := job.Commit(ctx)
	if open, _ := e.sessions.Transaction(ctx, tx); err == nil && toTable && open != nil && !open.IsImplicit() { // checkWritable has already returned any error of this lookup.
		notice.From(ctx).Add("the Iceberg table has its new snapshot already, and ROLLBACK does not remove it")
	}
	return rows, err
}

// checkWritable keeps a read-only transaction from creating or changing a lake table, also by writing
// plain files into its folder. It may export to any other path, as in PostgreSQL.
func checkWritable(ctx context.Context, tx *txn.Transaction, e *Executor, files *store.Store, path string, toTable bool) error {
	settings, err := e.sessions.Settings(ctx, tx)
	if err != nil || !settings.IsReadOnly() && !settings.NoWrites {
		return err
	}
	if !toTable {
		if toTable, err = files.InTable(ctx, path); err != nil || !toTable {
			return err
		}
	}
	if settings.NoWrites {
		return settings.CheckWrite()
	}
	return txn.ReadOnlyError()
}

package ingest

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/prometheus/client_golang/prometheus"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Config holds the dependencies of a Loader.
type Config struct {
	Cluster      *cluster.Client     // reaches the workers and the meta group
	Sessions     *sessionctx.Manager // finds the session of a call
	Compiler     *compiler.Compiler  // resolves table names
	DDL          *ddl.Executor       // creates and publishes tables
	DML          *dml.Executor       // checks rows against policies
	Transactions *txn.Manager        // begins writes
	RowsWritten  prometheus.Counter  // counts committed rows
	AuditLogger  *slog.Logger        // records the tables that are created
}

// Loader runs bulk ingests. It is safe for concurrent use.
type Loader struct {
	cluster     *cluster.Client
	sessions    *sessionctx.Manager
	compiler    *compiler.Compiler
	ddl         *ddl.Executor
	dml         *dml.Executor
	txns        *txn.Manager
	rowsWritten prometheus.Counter
	audit       *slog.Logger
	pending     *pendingTables
}

// New returns a Loader.
func New(cfg Config) *Loader {
	return &Loader{
		cluster:     cfg.Cluster,
		sessions:    cfg.Sessions,
		compiler:    cfg.Compiler,
		ddl:         cfg.DDL,
		dml:         cfg.DML,
		txns:        cfg.Transactions,
		rowsWritten: cfg.RowsWritten,
		audit:       cfg.AuditLogger,
		pending:     newPendingTables(),
	}
}

// Load runs an ingest in one transaction and returns the rows stored.
// A table that it creates or replaces becomes visible together with its rows.
func (l *Loader) Load(ctx context.Context, env txn.Env, cmd Request, r Reader) (int64, error) {
	settings, err := ingestOptions(cmd.Options)
	if err != nil {
		return 0, err
	}
	name, err := l.ingestName(ctx, env, cmd)
	if err != nil {
		return 0, err
	}
	if err := cmd.checkModes(); err != nil {
		return 0, err
	}
	release, err := l.pending.claim(ctx, tableKey{name.created.Schema, name.created.Name}, cmd)
	if err != nil {
		return 0, err
	}
	defer release()
	target, err := l.ingestTarget(ctx, env, name, cmd, settings, r)
	if err != nil {
		return 0, err
	}
	if !target.created {
		release()
	}
	target.ingestSettings = settings
	return l.ingest(ctx, env, target, r)
}

// Append adds rows to an existing table in one transaction and returns their number.
func (l *Loader) Append(ctx context.Context, env txn.Env, schema, name string, r Reader) (int64, error) {
	in, err := l.sessions.Scope(ctx, env)
	if err != nil {
		return 0, err
	}
	table, err := l.compiler.LookupTarget(ctx, env, in, schema, name)
	if err != nil {
		return 0, err
	}
	return l.ingest(ctx, env, &ingestTarget{table: table}, r)
}

// ingest moves the stream's rows into the target and makes them visible.
func (l *Loader) ingest(ctx context.Context, env txn.Env, target *ingestTarget, r Reader) (int64, error) {
	rows, err := l.ingestChecked(ctx, env, target, r)
	err = sqlstate.InWrite(err)
	if !target.created {
		err = l.sessions.Redact(ctx, env.Tx, err, constraint.Written{Table: target.table, Supplied: target.supplied})
	}
	if !target.inDoubt { // That could give 40001, after which a client stores the rows under a new write id.
		err = l.cluster.ReportDropped(ctx, err, target.table)
	}
	switch {
	case err == nil && target.created:
		err = l.publish(ctx, env, target)
	case target.created:
		l.ddl.DiscardTable(target.table)
	}
	if err != nil {
		return 0, err
	}
	l.rowsWritten.Add(float64(rows))
	l.cluster.Monitor.Loaded(ctx, rows)
	return rows, nil
}

// publish makes the table that an ingest has filled visible. If that fails, the table is dropped, unless the outcome is
// unknown and it may have replaced another table.
func (l *Loader) publish(ctx context.Context, env txn.Env, target *ingestTarget) error {
	err := l.publishBeneathMacros(ctx, env, target)
	if err == nil {
		err = l.sessions.CheckOwner(target.owner)
	}
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		l.ddl.DiscardTable(target.table)
	}
	user, statement := l.cluster.Signer.Caller(ctx).User, slog.String("statement", "INGEST INTO "+target.table.QualifiedName())
	attrs := []slog.Attr{statement, slog.Bool("replace", target.replace)}
	if env.Tx != nil && err == nil {
		attrs = append(attrs, slog.Bool("in_transaction", true))
		env.Tx.Outcomes.Record(ctx, l.audit, user, statement)
	}
	audit.Record(ctx, l.audit, audit.DDL, user, err, attrs...)
	return err
}

// publishBeneathMacros publishes the table, unless that would break a view or a function that reads it through a macro.
func (l *Loader) publishBeneathMacros(ctx context.Context, env txn.Env, target *ingestTarget) error {
	if !target.replace || !compiler.IsBeneathMacro(l.txns.Catalog(env.Tx), target.table.Name) {
		return l.ddl.PublishTable(ctx, env, target.table, target.replace)
	}
	publish := func(ctx context.Context, env txn.Env) error {
		callers, err := l.compiler.BindMacroCallers(ctx, env)
		if err == nil {
			err = l.ddl.PublishTable(ctx, env, target.table, true)
		}
		if err != nil {
			return err
		}
		broken, err := callers.Broken(ctx, env)
		if len(broken) > 0 {
			return broken[0].Refusal()
		}
		return err
	}
	if env.Tx == nil {
		return l.txns.Implicit(ctx, env.State, false, publish)
	}
	return env.Tx.Write(ctx, env.State, func(ctx context.Context) error { return publish(ctx, env) })
}

// sentSchema returns the schema of a stream of rows. The Arrow reader decodes it on first use, and panics if it is
// corrupt.
func sentSchema(r Reader) (schema *arrow.Schema, err error) {
	defer func() {
		if p := recover(); p != nil {
			schema, err = nil, sqlstate.New(sqlstate.ProtocolViolation, "the schema of the rows is damaged: %v", p)
		}
	}()
	if schema = r.Schema(); schema == nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the stream of rows has no schema")
	}
	return schema, nil
}

func (l *Loader) ingestRows(ctx context.Context, env txn.Env, target *ingestTarget, r *replayed) (int64, error) {
	table := target.table
	if err := env.Settings.CheckWrite(); err != nil && table.Temporary == nil {
		return 0, err
	}
	sent, err := sentSchema(r)
	if err != nil {
		return 0, err
	}
	in, err := l.sessions.Scope(ctx, env)
	if err != nil {
		return 0, err
	}
	wanted := privilege.Insert
	if target.onConflict == pb.WriteHeader_REPLACE {
		wanted |= privilege.Update
	}
	access := in.Access(l.cluster.Current())
	if err := access.Columns(table, wanted); err != nil {
		return 0, err
	}
	if err := in.MayChange(l.cluster.Current(), table); err != nil && !target.created {
		return 0, err
	}
	convert, err := arrowconv.NewConverter(env.Context(ctx), table, sent, in.Session, func(c *catalog.Column) (planner.Expr, error) {
		return l.compiler.Default(ctx, env, table, c)
	})
	if err == nil {
		err = mayWrite(access, table, convert.Sent(), wanted&privilege.Update != 0)
	}
	if err != nil {
		return 0, err
	}
	target.supplied = convert.Sent()
	if r.log == nil && !staging.IsSchema(table.Schema) {
		r.log = l.dml.NewLog(table, target.supplied)
	}
	check, err := l.policies(ctx, env, in, access, target)
	if err != nil {
		return 0, err
	}
	if target.created { // A transaction undoes a hidden table by dropping it, so its rows commit at once.
		env.Tx = nil
	}
	if env.Tx != nil && (target.write != nil || target.onConflict != pb.WriteHeader_ERROR) {
		return 0, sqlstate.New(sqlstate.ActiveTransaction, "an ingest with a write id or a conflict mode cannot run inside a transaction").
			WithHint("Ingest into a temporary table, and use INSERT ... ON CONFLICT.")
	}
	if target.onConflict == pb.WriteHeader_REPLACE {
		for _, r := range l.cluster.Current().Meta.ReferencesTo(table.ID) {
			if r.ParentKeyName() != r.Parent.PrimaryKeyName() {
				return 0, sqlstate.New(sqlstate.FeatureNotSupported, "an ingest cannot replace rows of table %s, because foreign key %q references other columns than its primary key",
					table.QualifiedName(), r.Key.Name).WithHint("Ingest into a temporary table, and use INSERT ... ON CONFLICT.")
			}
		}
	}
	if err := txn.Join(ctx, env.Tx, table); err != nil {
		return 0, err
	}
	w, err := l.txns.Begin(ctx, env, table)
	if err != nil {
		return 0, err
	}
	w.OnConflict = target.onConflict
	w.KeepRows()
	if target.write != nil {
		if target.created {
			return 0, sqlstate.New(sqlstate.InvalidParameter, "an ingest that creates its table has no %s", ingestWriteID).
				WithHint("Create the table first.")
		}
		done, rows, err := w.Deduplicate(ctx, target.write, target.supplied)
		if done || err != nil {
			target.inDoubt = err != nil
			return rows, err
		}
	}
	var rows int64
	if err = l.copyRows(ctx, env, convert, check, w, r); err != nil {
		w.Abort()
	} else {
		notice.From(ctx).Add(convert.Notices()...)
		rows, err = w.Commit(ctx)
	}
	if target.write != nil && err != nil {
		target.inDoubt, rows, err = w.Outcome(ctx, err)
		return rows, err
	}
	if err == nil && w.OnConflict != pb.WriteHeader_ERROR {
		rows = w.Stored()
	}
	return rows, err
}

func (l *Loader) copyRows(ctx context.Context, env txn.Env, convert *arrowconv.Converter, check *bind.RowCheck, w *tablewrite.Writer, r Reader) error {
	policies, err := l.dml.IngestChecker(env, w, check)
	if err != nil {
		return err
	}
	task := env.NewTask()
	write := func(b *columnar.Batch, err error) error {
		task.Yield(ctx.Done())
		if err != nil {
			return fmt.Errorf("row %d and following: %w", w.Written()+1, err)
		}
		if err := policies.New(ctx, b); err != nil {
			return err
		}
		return w.Write(ctx, b)
	}
	if err := eachBatch(r, convert, func(rec arrow.RecordBatch) error { return convert.Each(rec, write) }); err != nil {
		return err
	}
	if err := r.Err(); err != nil {
		return sqlstate.New(sqlstate.ConnectionFailure, "the stream of rows broke off after row %d, nothing was stored: %w", w.Written(), err)
	}
	return nil
}

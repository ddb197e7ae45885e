package statement

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/define"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/effects"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// handler is the dispatch table's entry for the bound statement type S. It has
// exactly one of exec, update and plan. Each gets the statement's transaction, or nil.
type handler[S bind.Statement] struct {
	// kind labels the statement in metrics and logs.
	kind string
	// waits says that a statement of kind "set" runs queries or waits for locks, so that statement_timeout applies to it.
	waits bool
	// event is the statement's record in the audit log. It is audit.DDL by default for kind "ddl".
	event audit.Event
	// superuser, if set, reserves the statement for superusers. It completes the
	// error message "user x may not ...".
	superuser string
	// transactional says that a rollback can undo a statement of kind "ddl". Other DDL is refused in a transaction.
	transactional bool
	// anyKind is like transactional, but only for the transactions that ddl.Executor.CheckAllKinds accepts.
	anyKind bool
	// describe returns the result schema and other compile-time properties. Without
	// it the statement has no result set and is not cached.
	describe func(S) (compiler.Description, error)

	// exec runs a statement that has neither parameters nor a row count.
	exec execFunc[S]
	// update runs a statement with all its parameter sets and counts the rows.
	update updateFunc
	// plan adds the work for one parameter set to a query. That work runs when the
	// client fetches the result.
	plan func(context.Context, *txn.Transaction, *Executor, *Query, S, []*planner.Literal) error

	// explain returns the command name and the tree that EXPLAIN shows. Without it
	// EXPLAIN refuses the statement.
	explain func(S) (command string, source planner.Node)
}

type execFunc[S bind.Statement] func(context.Context, *txn.Transaction, *Executor, S) error

type updateFunc func(context.Context, *txn.Transaction, *Executor, dml.Request) (dml.Result, error)

// entry is a handler of any statement type.
type entry interface {
	metricKind() string
	untimed() bool
	description(bind.Statement) (compiler.Description, error)
	runUpdate(context.Context, *txn.Transaction, *Executor, dml.Request) (dml.Result, error)
	planQuery(context.Context, *txn.Transaction, *Executor, *Query, []*planner.Literal) error
	explanation(bind.Statement) (*explanation, planner.Node, error)
}

// handlers is the dispatch table. Only init functions write to it.
var handlers = map[reflect.Type]entry{}

// register adds the handler of S to the dispatch table. It panics if S has one already or the handler is incomplete.
func register[S bind.Statement](h handler[S]) {
	t, ways := reflect.TypeFor[S](), 0
	for _, set := range []bool{h.exec != nil, h.update != nil, h.plan != nil} {
		if set {
			ways++
		}
	}
	if handlers[t] != nil || h.kind == "" || ways != 1 {
		panic(fmt.Sprintf("%s needs one handler, with a kind and one of exec, update and plan", t))
	}
	if h.kind == "ddl" && h.event == "" {
		h.event = audit.DDL
	}
	handlers[t] = &h
}

func handlerOf(b bind.Statement) (entry, error) {
	h, ok := handlers[reflect.TypeOf(b)]
	if !ok {
		return nil, sqlstate.New(sqlstate.InternalError, "statement type %T has no handler", b)
	}
	return h, nil
}

// Describe is the compiler.Describer of the dispatch table.
func Describe(b bind.Statement) (compiler.Description, error) {
	h, err := handlerOf(b)
	if err != nil {
		return compiler.Description{}, err
	}
	return h.description(b)
}

func (h *handler[S]) metricKind() string { return h.kind }

// untimed reports whether the statement is exempt from statement_timeout. SET must be able to lift any timeout.
func (h *handler[S]) untimed() bool { return h.kind == setKind && !h.waits }

func (h *handler[S]) description(b bind.Statement) (d compiler.Description, err error) {
	if h.describe != nil {
		d, err = h.describe(b.(S))
	}
	d.IsQuery = h.plan != nil
	return d, err
}

func (h *handler[S]) authorize(ctx context.Context, tx *txn.Transaction, e *Executor) error {
	if h.superuser == "" {
		return nil
	}
	return e.sessions.RequireSuperuser(ctx, tx, h.superuser)
}

func (h *handler[S]) runUpdate(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
	var before *metastore.MetaSnapshot
	if r.Statement.MayLosePolicies() {
		before = e.txns.Catalog(tx)
	}
	done, err := runOrSurvey(ctx, tx, e, r, func(r dml.Request) (dml.Result, error) { return h.runChecked(ctx, tx, e, r) })
	if err != nil {
		if slices.Contains(rowKinds, h.kind) {
			err = sqlstate.InWrite(err)
		}
		err = e.sessions.Redact(ctx, tx, err, writtenBy(r.Statement.Bound.Statement, r.Statement.Target)...)
	} else if before != nil {
		define.NoteLostPolicies(ctx, before, e.txns.Catalog(tx))
	}
	if h.event != "" {
		e.record(ctx, tx, h.event, r.ID, e.auditedText(h.event, r), err)
	}
	return done, err
}

func (h *handler[S]) runChecked(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
	if err := h.authorize(ctx, tx, e); err != nil {
		return dml.Result{}, err
	}
	if err := checkReadOnly(tx, e, h.kind, r.Statement.Bound.Statement); err != nil {
		return dml.Result{}, err
	}
	switch {
	case len(r.Sets) == 0:
		return dml.Result{}, nil
	case !slices.Contains(writingKinds, h.kind):
		return h.run(ctx, tx, e, r)
	case tx != nil && h.anyKind:
		if err := e.ddl.CheckAllKinds(tx); err != nil {
			return dml.Result{}, err
		}
	case tx != nil && h.kind == "ddl" && !h.transactional:
		return dml.Result{}, ddl.NotInTransaction()
	case tx == nil:
		in, _ := e.sessions.Session(ctx) // An earlier lookup has reported an ended session.
		if e.sessions.OwnSettings(ctx, in).DefaultReadOnly {
			return dml.Result{}, readOnlySession()
		}
	}
	e.state.Writes = true
	if err := e.confirmBinding(ctx, tx, &r); err != nil {
		return dml.Result{}, err
	}
	if err := e.checkNotEarly(tx, r.Statement); err != nil {
		return dml.Result{}, err
	}
	if tx == nil {
		done, err := h.run(ctx, tx, e, r)
		if err == nil && h.kind != "lock" {
			effects.Note(ctx)
		}
		return done, err
	}
	var done dml.Result
	err := tx.Write(ctx, e.state, func(ctx context.Context) (err error) {
		if done, err = h.run(ctx, tx, e, r); err == nil && h.event != "" {
			tx.Outcomes.Record(ctx, e.audit, e.cluster.Signer.Caller(ctx).User, slog.String("query_id", r.ID))
		}
		return err
	})
	return done, err
}

func readOnlySession() error {
	return txn.ReadOnlyError().WithHint("The setting default_transaction_read_only is on.")
}

// confirmBinding waits for the meta group's quorum, which even a write that changes no row needs. If the statement was
// bound without a quorum and the metadata has changed, it binds the statement again.
func (e *Executor) confirmBinding(ctx context.Context, tx *txn.Transaction, r *dml.Request) (err error) {
	unconfirmed := e.cluster.Lease.Unconfirmed()
	if err := e.sessions.ConfirmWrite(ctx); err != nil {
		return err
	}
	if err := e.cluster.Lease.Confirm(ctx, e.state); err != nil || !unconfirmed || e.compiler.IsCurrent(r.Statement, r.Statement.Scope) {
		return err
	}
	if r.Analysis != nil { // An analyzed statement has its parameters substituted, and cannot be bound again.
		return sqlstate.New(sqlstate.SerializationFailure, "the metadata changed while EXPLAIN ANALYZE waited for the meta group").
			WithHint("Nothing was stored. Run the statement again.")
	}
	r.Statement, err = e.compiler.Rebind(ctx, e.env(tx), r.Statement, 0, nil)
	return err
}

var (
	// rowKinds are the kinds of statements that change rows.
	rowKinds = []string{"insert", "update", "delete", "merge", "with"}
	// writingKinds are those, and the kinds that lock rows or change definitions.
	writingKinds = slices.Concat(rowKinds, []string{"lock", "ddl"})
)

func (h *handler[S]) run(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
	switch {
	case h.exec != nil:
		return dml.Result{}, h.exec(ctx, tx, e, r.Statement.Bound.Statement.(S))
	case h.update != nil:
		return h.update(ctx, tx, e, r)
	}
	return dml.Result{}, sqlstate.New(sqlstate.FeatureNotSupported, "a query was sent as an update").
		WithHint("Execute it as a query to get its rows.")
}

func (h *handler[S]) planQuery(ctx context.Context, tx *txn.Transaction, e *Executor, q *Query, set []*planner.Literal) error {
	if err := h.authorize(ctx, tx, e); err != nil {
		return err
	}
	if err := h.plan(ctx, tx, e, q, q.stmt.Bound.Statement.(S), set); err != nil {
		return err
	}
	return ctx.Err()
}

func (h *handler[S]) explanation(b bind.Statement) (*explanation, planner.Node, error) {
	if h.explain == nil {
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "EXPLAIN of this kind of statement is not supported").
			WithHint("EXPLAIN takes SELECT, VALUES, INSERT, UPDATE and DELETE")
	}
	d, err := h.description(b)
	if err != nil {
		return nil, nil, err
	}
	command, source := h.explain(b.(S))
	out := &explanation{Statement: command}
	if d.Target != nil {
		out.Table = cluster.DisplayName(d.Target.Schema, d.Target.Name)
	}
	return out, source, nil
}

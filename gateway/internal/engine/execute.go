package engine

import (
	"cmp"
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/statement"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/base/notice"
	"skein/planner"
	"skein/sqlstate"
)

// Compile parses and binds a statement or a script. It runs nothing. A long text keeps its admission until ctx ends.
func (e *Engine) Compile(ctx context.Context, tx *txn.Transaction, text string) (*compiler.Statement, error) {
	if err := e.admitCall(ctx, tx, text); err != nil {
		return nil, err
	}
	return e.compiler.Compile(ctx, txn.Env{Tx: tx}, text)
}

// ResultSchema returns the schema of a statement's result. It fails for a script whose last
// statement depends on the earlier ones.
func ResultSchema(st *compiler.Statement) (*coordinator.ResultSchema, error) {
	if st.Script != nil && st.Script.SchemaUnknown {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the result schema of a request is not known before its definitions and settings have run").
			WithHint("Execute the request, or send its last statement alone.")
	}
	return st.EncodedSchema(), nil
}

// Result is the outcome of Execute.
type Result struct {
	// Statement is the statement that was executed. For a script, it is the last one.
	Statement *compiler.Statement
	// Query gives the rows to Fetch. If Statement.IsQuery is set, it has yet to run. The receiver must close it.
	Query *statement.Query
	// Changed counts the rows that the statement has changed.
	Changed int64
	// Warning, unless nil, is what PostgreSQL warns of, such as a redundant BEGIN.
	Warning *sqlstate.Error
	// RolledBack says that a COMMIT has ended a failed transaction.
	RolledBack bool
}

// Notices returns the notices of the statement, and those of a script's earlier statements.
func (r Result) Notices() []string { return notice.Of(r.Query.Schema.Stream.Schema()) }

// Execute plans a query, and runs any other statement once for each parameter set. For a script, it runs all statements
// except a final query, so that a repeated fetch repeats no other statement.
//
// It passes the result to reply. Drain waits for a script, or a write with a result, until reply returns. reserve,
// unless nil, is called before the statement whose result goes to reply. It lets the protocol refuse the statement
// before its commit, if there is no room for the result.
func (e *Engine) Execute(ctx context.Context, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal,
	reserve func(context.Context) error, reply func(context.Context, Result) error,
) error {
	return e.execute(ctx, tx, st, args, false, reserve, reply)
}

// ExecuteFor is Execute for a driver that may take the schema from the result, whose types can then follow a widened column.
func (e *Engine) ExecuteFor(ctx context.Context, driver Driver, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal,
	reserve func(context.Context) error, reply func(context.Context, Result) error,
) error {
	return e.execute(ctx, tx, st, args, !driver.NeedsSchemas(ctx), reserve, reply)
}

func (e *Engine) execute(ctx context.Context, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal, lateSchema bool,
	reserve func(context.Context) error, reply func(context.Context, Result) error,
) error {
	if st.IsQuery {
		q, err := e.Plan(ctx, tx, st, args)
		if err != nil {
			return err
		}
		return reply(ctx, Result{Statement: st, Query: q})
	}
	if st.Script != nil || st.Result != nil {
		admitted, done, err := e.executor.Admit(ctx, tx)
		if err != nil {
			return err
		}
		defer done()
		ctx = admitted
	}
	if st.Script != nil {
		return e.executeScript(ctx, tx, st.Script, lateSchema, reserve, reply)
	}
	if notice.From(ctx) == nil { // A script has a list already.
		ctx = notice.With(ctx, new(notice.List))
	}
	if reserve != nil {
		if err := reserve(ctx); err != nil {
			return err
		}
	}
	warning, rollsBack := e.predictOutcome(ctx, tx, st)
	done, err := e.executor.Update(ctx, tx, st, args, lateSchema)
	if err != nil {
		return err
	}
	return reply(ctx, Result{
		Statement: st, Query: statement.ResultOf(ctx, st, done), Changed: done.Rows,
		Warning: warning, RolledBack: rollsBack,
	})
}

func (e *Engine) executeScript(ctx context.Context, tx *txn.Transaction, script *compiler.Script, lateSchema bool,
	reserve func(context.Context) error, reply func(context.Context, Result) error,
) error {
	ctx = notice.With(ctx, cmp.Or(notice.From(ctx), new(notice.List)))
	last, err := e.executor.RunLeading(ctx, tx, script)
	if err != nil {
		return err
	}
	if !last.IsQuery {
		return e.executor.LastFailed(ctx, tx, script, e.execute(ctx, tx, last, nil, lateSchema, reserve, reply))
	}
	q, err := e.executor.PlanLast(ctx, tx, script, last)
	if err != nil {
		return err
	}
	return e.executor.QueryFailed(ctx, tx, q, reply(ctx, Result{Statement: last, Query: q}))
}

// Complete runs a planned query to its end, and passes reply a query with the buffered rows, which reply must close. A
// protocol calls it for a statement with HasEffect if the client might never fetch. Drain waits until reply returns.
func (e *Engine) Complete(ctx context.Context, tx *txn.Transaction, q *statement.Query, reply func(*statement.Query) error) error {
	ctx, done, err := e.executor.Admit(ctx, tx)
	if err != nil {
		return err
	}
	defer done()
	if q, err = e.executor.Complete(ctx, q); err != nil {
		return err
	}
	return reply(q)
}

// Update runs a statement or a script for its effect, and returns the number of changed rows.
func (e *Engine) Update(ctx context.Context, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal) (int64, error) {
	done, err := e.executor.Update(ctx, tx, st, args, true)
	if err != nil {
		return 0, err
	}
	done.Returning.Close()
	return done.Rows, nil
}

// Plan plans a statement that has IsQuery set. The query runs when it is fetched.
func (e *Engine) Plan(ctx context.Context, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal) (*statement.Query, error) {
	return e.executor.Plan(ctx, tx, st, args)
}

// PlanScript is Plan for a script of queries. It runs all but the last. check is called for each statement before any
// runs, and must refuse a statement that is not a query.
func (e *Engine) PlanScript(ctx context.Context, script *compiler.Script, check func(*compiler.Statement) error) (*statement.Query, error) {
	for i := range script.Len() {
		st, err := e.compiler.Compile(ctx, txn.Env{}, script.Statement(i))
		if err == nil {
			err = check(st)
		}
		if err != nil {
			return nil, script.Refused(i, err)
		}
	}
	ctx = notice.With(ctx, new(notice.List))
	last, err := e.executor.RunLeading(ctx, nil, script)
	if err != nil {
		return nil, err
	}
	return e.executor.PlanLast(ctx, nil, script, last)
}

// Fetch runs a query in the transaction that it was planned in, and writes its rows. It is listed and
// cancelled under id, which is usually q.ID.
func (e *Engine) Fetch(ctx context.Context, id string, q *statement.Query, to statement.ResultWriter) error {
	return e.executor.Fetch(ctx, id, q, to)
}

// RunAhead finds the notices of a query that has DefersSurvey before it is fetched. See statement.Executor.RunAhead.
func (e *Engine) RunAhead(ctx context.Context, q *statement.Query) (*statement.Query, error) {
	return e.executor.RunAhead(ctx, q)
}

// StartDirect starts a query whose rows the client fetches from the workers, instead of by Fetch. It
// returns nil if the session, which may be nil, has not asked for that, or if the query does not qualify.
func (e *Engine) StartDirect(ctx context.Context, in *session.Session, q *statement.Query) (*coordinator.Direct, error) {
	return e.executor.StartDirect(ctx, in, q)
}

package routine

import (
	"context"

	"skein/catalog"
	"skein/exec"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/plpgsql"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/planner"
)

// Host executes the statements of a Run.
type Host interface {
	// Execute runs a statement to its end. The result counts the rows of a query too.
	Execute(ctx context.Context, env txn.Env, st *compiler.Statement, args []*planner.Literal, want Want) (dml.Result, error)
	// Value runs a plan of one row and one column.
	Value(ctx context.Context, env txn.Env, query planner.Node) (*planner.Literal, error)
	// Begin starts a transaction that no other statement of the session can use.
	Begin(ctx context.Context) (*txn.Transaction, error)
	// Commit commits such a transaction.
	Commit(ctx context.Context, env txn.Env) error
	// RecordDenial audits an error 42501 that a handler catches, and that thus does not reach the client.
	RecordDenial(ctx context.Context, env txn.Env, err error)
}

// Want says which rows of a query the caller needs.
type Want struct {
	// Limit, unless 0, lets the query end after so many rows.
	Limit int64
	// OnlyCount discards the rows.
	OnlyCount bool
	// Into, unless nil, takes the rows of a query in place of the result.
	Into *coordinator.Spool
}

// Config holds the dependencies of a Run.
type Config struct {
	Host     Host
	Compiler *compiler.Compiler
	Sessions *sessionctx.Manager
	// State is that of the client's statement.
	State stmtstate.State
	// Budget bounds the variables, the frames and the results of functions.
	Budget *exec.Budget
}

// Run is the execution of a client's statement that runs routines. It is for one goroutine.
type Run struct {
	Config
	transaction
	memory  *exec.Account
	notices *notice.List

	stack []*frame
	steps int // the statements so far

	programs map[programKey]*plpgsql.Program
	formulas formulas
	// changed has the number of the last SQL statement that has changed each table. executed counts those statements.
	changed  map[catalog.TableID]int
	executed int
	raised   caught // by the last RAISE
}

// Start calls f with a Run. If f fails, all is undone that no COMMIT has kept. tx is the session's transaction, or nil.
func Start(ctx context.Context, cfg Config, tx *txn.Transaction, f func(*Run) error) error {
	r := &Run{
		Config: cfg, memory: cfg.Budget.Account("PL/pgSQL"), notices: notice.From(ctx),
		programs: map[programKey]*plpgsql.Program{}, changed: map[catalog.TableID]int{},
	}
	defer r.memory.Close()
	if tx != nil {
		return r.inClientTransaction(ctx, tx, func() error { return f(r) })
	}
	return r.inOwnTransaction(ctx, func() error { return f(r) })
}

// Do runs the client's DO block.
func (r *Run) Do(ctx context.Context, source string) error { return r.do(ctx, source, !r.isOwn) }

// Execute runs the client's statement that calls routines, with one set of arguments. described has a bind.WithCalls.
// It adds the statement's rows to results, which is nil without a result set, and returns the row count.
func (r *Run) Execute(ctx context.Context, described *compiler.Statement, args []*planner.Literal, results *coordinator.Spool) (int64, error) {
	st, err := r.compile(ctx, &caller{Run: r, atomic: !r.isOwn}, compiler.Request{Text: described.Text, Declared: described.Params()}, args)
	if err == nil {
		err = r.Compiler.CheckSameResult(ctx, r.tx, described, st)
	}
	if err != nil {
		return 0, err
	}
	done, err := r.Host.Execute(ctx, r.env(), st, args, Want{Into: results})
	if err != nil {
		return 0, err
	}
	defer done.Returning.Close()
	for _, b := range done.Returning.Batches() {
		if err := results.Put(ctx, r.State, b); err != nil {
			return 0, err
		}
	}
	return done.Rows, nil
}

func (r *Run) env() txn.Env { return txn.Env{State: r.State, Tx: r.tx} }

// stepsPerYield is how many statements run before the other users of the CPU get their turn.
const stepsPerYield = 4096

// step precedes each statement and each round of a loop.
func (r *Run) step(ctx context.Context) error {
	r.steps++
	if r.steps%stepsPerYield == 0 {
		r.State.NewTask().Yield(ctx.Done())
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// setting returns the value of one of the settings plpgsql.*, or "".
func (r *Run) setting(ctx context.Context, name string) string {
	settings, err := r.Sessions.Settings(ctx, r.tx)
	if err != nil { // The next statement reports an ended session.
		return ""
	}
	return settings.Custom("plpgsql." + name)
}

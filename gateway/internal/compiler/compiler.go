package compiler

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/redact"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/files/icebergrest"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// Config holds the dependencies of a Compiler.
type Config struct {
	Cluster     *cluster.Client          // reaches the workers and the meta group
	Sessions    *sessionctx.Manager      // finds the session of a call
	Coordinator *coordinator.Coordinator // distributes plans
	Registry    *coordinator.Registry    // lists statements that are slow to plan
	Describe    Describer                // describes bound statements
	Files       *fileset.Resolver        // lists and inspects files
	Catalogs    *icebergrest.Catalogs    // may be nil
	CacheBytes  int64                    // approximate size limit of the plan cache
}

// Compiler parses, binds and optimizes statements, and caches the results. It is safe for concurrent use. The parameter
// tx of its methods has the same meaning as in sessionctx.Manager.Transaction.
type Compiler struct {
	// Searcher must be set before the first statement is compiled.
	Searcher Searcher
	// Indexes serves the catalog functions, the system tables and the listings of the gateway.
	Indexes system.IndexCache

	cluster     *cluster.Client
	sessions    *sessionctx.Manager
	coordinator *coordinator.Coordinator
	queries     *coordinator.Registry
	describe    Describer
	files       *fileset.Resolver
	catalogs    *icebergrest.Catalogs
	plans       *planCache
}

// New returns a Compiler.
func New(cfg Config) *Compiler {
	return &Compiler{
		cluster:     cfg.Cluster,
		sessions:    cfg.Sessions,
		coordinator: cfg.Coordinator,
		queries:     cfg.Registry,
		describe:    cfg.Describe,
		files:       cfg.Files,
		catalogs:    cfg.Catalogs,
		plans:       newPlanCache(cfg.CacheBytes),
	}
}

// Compile parses and binds a request in the caller's scope. The result
// may come from the plan cache.
func (c *Compiler) Compile(ctx context.Context, env txn.Env, text string) (*Statement, error) {
	began := time.Now()
	in, err := c.scopeFor(ctx, env, text)
	if err != nil {
		return nil, err
	}
	st, err := c.CompileIn(ctx, env, in, text)
	if err != nil {
		return nil, refused(text, began, err)
	}
	return st, nil
}

// scopeFor returns the scope in which to compile a request. A cancellation reads no definitions, and
// must not wait for the overloaded workers that it is meant to relieve.
func (c *Compiler) scopeFor(ctx context.Context, env txn.Env, text string) (*sessionctx.Scope, error) {
	if isCancel(text) {
		c.sessions.Hurry(ctx)
		return c.sessions.CachedScope(ctx, env.Tx)
	}
	return c.sessions.Scope(ctx, env)
}

// isCancel reports whether a request is one CALL of skein.cancel_query.
func isCancel(text string) bool {
	const name, maxBytes = "cancel_query", 256
	if len(text) > maxBytes || !strings.Contains(text, name) {
		return false
	}
	statements, err := sql.Parse(text)
	if err != nil || len(statements) != 1 {
		return false
	}
	called := statements[0].Tree.GetCallStmt().GetFunccall().GetFuncname()
	return len(called) > 0 && called[len(called)-1].GetString_().GetSval() == name
}

// CompileIn is Compile for a given scope.
func (c *Compiler) CompileIn(ctx context.Context, env txn.Env, in *sessionctx.Scope, text string) (*Statement, error) {
	return c.variant(in, text, "", func(version uint64) (*Statement, error) { return c.bind(ctx, env, in, text, version, nil) })
}

// bind parses and binds a request.
func (c *Compiler) bind(ctx context.Context, env txn.Env, in *sessionctx.Scope, text string, version uint64, declared []arrow.DataType) (*Statement, error) {
	request, err := c.read(ctx, env, in, text)
	if err != nil {
		return nil, withoutPassword(text, err)
	}
	switch count := request.script.Len(); {
	case count == 1:
	case in.Has(semantics.PostgresRequests): // The PostgreSQL server runs the statements one by one.
		return &Statement{Script: request.script, Bound: &sql.BoundStatement{}, Scope: in}, nil
	case count == 0:
		return nil, sqlstate.New(sqlstate.SyntaxError, "the request holds no SQL statement")
	default:
		return c.script(ctx, env, in, request)
	}
	parsed := request.last
	session := in.Session
	session.MayDeferSurvey = !in.SurveysFirst
	var bound *sql.BoundStatement
	reads := sources{needs: slices.Clone(in.Needs), text: text, lakes: new(fileset.Lakes), postgres: in.Has(semantics.PostgresLookup)}
	reads.routine = in.Calls != nil
	bind := func(ctx context.Context, state stmtstate.State) (err error) {
		env := txn.Env{State: state, Tx: env.Tx}
		env.State = c.withClock(ctx, env).WithRules(in.Rules)
		reads.env = env
		if err := checkDumpedRelations(ctx, &binding{c, in, &reads}, text); err != nil {
			return err
		}
		bound, err = sql.BindIn(env.Context(ctx), parsed, session, c.catalog(in, &reads), declared)
		if reads.setConfig && reads.settings { // A setting may have been folded to a constant before the binder reached set_config.
			bound, err = sql.BindIn(env.Context(ctx), parsed, session, c.catalog(in, &reads), declared)
		}
		if err != nil {
			if sqlstate.CodeOf(err) == sqlstate.UndefinedTable { // The table must be gone for the other gateways too.
				c.cluster.Clock.AwaitVisible(ctx, c.cluster.Current().Meta.Timestamp)
			}
			return c.bindFailure(ctx, env, in, parsed, declared, err)
		}
		return checkWayBack(ctx, &binding{c, in, &sources{text: text, env: env, lakes: reads.lakes, postgres: in.Has(semantics.PostgresLookup)}}, parsed, declared)
	}
	if tree := parsed.Tree; tree.GetVariableSetStmt() != nil || tree.GetDiscardStmt() != nil { // SET and DISCARD run without the timeout, so that they can always lift it.
		err = bind(ctx, env.State)
	} else {
		err = c.Planning(ctx, env, cluster.NewID(), listed(parsed, text), bind)
	}
	if err != nil {
		return nil, err
	}
	reads.bound, reads.env, reads.lakes = true, txn.Env{}, nil
	d, err := c.describe(bound.Statement)
	if err != nil {
		return nil, err
	}
	if reads.custom && d.Result != nil { // A prepared statement must keep its schema when the setting gets or loses its value.
		fields := d.Result.Fields()
		for i := range fields {
			fields[i].Nullable = true
		}
		d.Result = arrow.NewSchema(fields, new(d.Result.Metadata()))
	}
	if parsed.Tree.GetVariableSetStmt() != nil { // The text may hold a password, as in MySQL's SET PASSWORD.
		text = listed(parsed, text)
	}
	st := &Statement{Description: d, Text: cmp.Or(d.Redacted, text), Bound: bound, declared: declared, version: version, Scope: in, reads: reads}
	st.HasReadRows = reads.searchedAt != 0
	st.OwnReads, err = reads.ownReads(bound)
	if err != nil {
		return nil, err
	}
	st.Command, st.Counted = commandOf(parsed, bound.Statement)
	st.reads.warnsOfAccess = warnsOfAccess(&binding{c, in, &reads}, st)
	return st, nil
}

// withClock sets the transaction time from env.Tx, or else from the transaction of the caller's session.
func (c *Compiler) withClock(ctx context.Context, env txn.Env) stmtstate.State {
	t, _ := c.sessions.Transaction(ctx, env.Tx) // An earlier call has reported an ended session.
	return t.WithClock(env.State)
}

// Rebind backs off after cause and calls BindAgain.
func (c *Compiler) Rebind(ctx context.Context, env txn.Env, st *Statement, attempt int, cause error) (*Statement, error) {
	if err := c.cluster.Pause(env.State, env.Tx)(ctx, attempt, cause); err != nil {
		return nil, err
	}
	return c.BindAgain(ctx, env, st)
}

// BindAgain compiles a statement with the current metadata. It fails if the result types have changed, or if the
// parameters cannot keep their types.
func (c *Compiler) BindAgain(ctx context.Context, env txn.Env, st *Statement) (*Statement, error) {
	return c.bindAgainIn(ctx, env, st.Scope, st, false)
}

// bindAgainIn is BindAgain in another scope. anyResult lets the result types change.
func (c *Compiler) bindAgainIn(ctx context.Context, env txn.Env, in *sessionctx.Scope, st *Statement, anyResult bool) (*Statement, error) {
	fresh, err := c.variant(in, st.Text, st.variant, func(version uint64) (*Statement, error) {
		return c.bind(ctx, env, in, st.Text, version, st.declared)
	})
	if err != nil {
		return nil, err
	}
	if fresh.Bound.OwnScales && !st.Bound.OwnScales && !st.fitsResult(fresh.Schema()) { // The upgrade was finalized meanwhile.
		if fresh, err = c.bind(ctx, env, in.WithFixedScales(), st.Text, fresh.version, st.declared); err != nil {
			return nil, err
		}
		fresh.variant = st.variant
	}
	becameNumeric := fresh.ParameterSchema().Equal(st.ParameterSchema()) // if the types differ all the same
	if !sameParams(fresh, st) && (st.Target != nil || becameNumeric) {
		// A write that has waited for the rebuild of its table has its arguments already. They are cast to the new columns.
		kept, err := c.variant(in, st.Text, "kept/"+declaredKey(st.Bound.Params), func(version uint64) (*Statement, error) {
			return c.bind(ctx, env, in, st.Text, version, st.Bound.Params)
		})
		if err == nil {
			fresh = kept
		}
	}
	fitsResult := anyResult || st.fitsResult(fresh.Schema())
	if !fitsResult || !sameParams(fresh, st) || fresh.Prepared() != st.Prepared() {
		return nil, c.ResultChanged(ctx, env.Tx, fresh, "A table of the statement has changed. Run or prepare the statement again.")
	}
	return fresh, nil
}

// sameParams reports whether the arguments of one statement suit another.
func sameParams(a, b *Statement) bool {
	return declaredKey(a.Params()) == declaredKey(b.Params()) && a.ParameterSchema().Equal(b.ParameterSchema())
}

// BindUnderLocks compiles a statement again after its transaction has locked tables, which gives them new versions.
// The statement keeps its declared parameter types.
func (c *Compiler) BindUnderLocks(ctx context.Context, env txn.Env, st *Statement) (*Statement, error) {
	in, err := c.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	if st.Scope.SurveysFirst {
		in = in.WithSurvey(st.Scope.MetAmbiguousText)
	}
	if st.Scope.Calls != nil {
		in = in.ForRoutine(st.Scope.Variables, st.Scope.Calls)
	}
	return c.variant(in, st.Text, st.variant, func(version uint64) (*Statement, error) {
		return c.bind(ctx, env, in.WithArguments(st.Scope.Arguments), st.Text, version, st.declared)
	})
}

// Optimize optimizes a tree with the current statistics, bypassing the plan cache.
func (c *Compiler) Optimize(ctx context.Context, state stmtstate.State, node planner.Node) (planner.Node, error) {
	root, err := planner.OptimizeContext(state.Context(ctx), node, c.cluster.Monitor.Sized(ctx))
	if err != nil {
		return nil, fmt.Errorf("optimizing the plan: %w", err)
	}
	return root, CheckLockCalls(root, false)
}

// Planning runs f, which binds or plans a statement, under the session's statement
// timeout. If f is slow, the statement is listed and can be cancelled by its id.
func (c *Compiler) Planning(ctx context.Context, env txn.Env, id, text string, f func(context.Context, stmtstate.State) error) error {
	if env.Running() {
		return f(ctx, env.State)
	}
	settings, err := c.sessions.Settings(ctx, env.Tx)
	if err != nil {
		return err
	}
	return c.queries.Planning(ctx, id, redact.Abridged(text), settings, c.cluster.Signer.Caller, func(ctx context.Context) error { return f(ctx, env.WithRules(settings.Rules)) })
}

// IsCurrent reports whether a statement was bound against the current metadata
// and in an equivalent scope.
// A statement that reads files or settings is never current, because they may have changed.
func (c *Compiler) IsCurrent(st *Statement, in *sessionctx.Scope) bool {
	if st.Script != nil {
		return true // its statements are compiled when they run
	}
	return !st.reads.unversioned() && st.version == c.cluster.Current().Version() && st.Scope.Key == in.Key
}

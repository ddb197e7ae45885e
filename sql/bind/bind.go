package bind

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/walltime"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/datesurvey"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// binder binds one statement. The embedded Binder binds its queries and expressions.
type binder struct {
	*querybind.Binder
	// locks has the subqueries that lock rows. It is nil unless the statement may become a ModifyingWith.
	locks map[*pgquery.SelectStmt]*LockRows
	// prepared may be nil. It is not part of the Env, because its interface names a type of this package.
	prepared PreparedCatalog
	dates    *datesurvey.Survey
}

func newBinder(ctx context.Context, stmt *parse.Statement, session Session, tables Catalog, params []arrow.DataType) *binder {
	tables = catalogFor(ctx, stmt, tables)
	b := &binder{Binder: querybind.New(ctx, stmt, session, tables, params)}
	b.dates = datesurvey.New(b.Binder)
	b.prepared, _ = tables.(PreparedCatalog)
	b.Semantics = session.Semantics()
	b.Types.Dates.Order = dateorder.Order(session.DateOrder)
	b.Types.Dates.Varies = stmt.Tree != nil && !stmt.IsStored() && !syntax.DefinesSQL(b.Reporter)
	b.Substitute = func(n planner.Node, now querybind.Clock, argument func(*planner.Param) (*planner.Literal, error)) (planner.Node, error) {
		if err := cmp.Or(b.RowSecurity.Failure, querybind.CheckScan(n)); err != nil {
			return nil, err
		}
		if _, err := b.dates.Decide(n); err != nil { // The plan runs before the statement is bound, as that of PIVOT does.
			return nil, err
		}
		return (&substitution{argument: argument, limits: b.Limits.Deferred, zone: session.Zone, now: now}).node(n)
	}
	return b
}

// sessionBinder binds the statements on settings, transactions and other state of a session. It needs no catalog.
type sessionBinder struct {
	*syntax.Reporter
	roles *roleBinder
}

func (b *binder) session() *sessionBinder {
	return &sessionBinder{Reporter: b.Reporter, roles: b.roles()}
}

// roleBinder binds the names of roles, and the statements on roles that name no relation. It needs no catalog.
type roleBinder struct {
	*syntax.Reporter
	session Session
}

func (b *binder) roles() *roleBinder { return &roleBinder{Reporter: b.Reporter, session: b.Session} }

// ddlBinder binds the statements that define catalog objects and grant privileges on them. It binds no query.
type ddlBinder struct {
	*syntax.Reporter
	lookup  *binder // finds the relations that a definition names
	roles   *roleBinder
	session Session
}

func (b *binder) ddl() *ddlBinder {
	return &ddlBinder{Reporter: b.Reporter, session: b.Session, lookup: b, roles: b.roles()}
}

// definitions returns the binder of columns, constraints and options.
func (b *ddlBinder) definitions() *tabledef.Binder {
	return tabledef.New(b.lookup.Binder, func(name []string) (*catalog.Sequence, error) { return b.sequence(name, false) })
}

// Bind resolves a statement against the catalog. params has the parameter types that the client declared. Nil and
// missing entries are inferred from their context, and default to text.
func Bind(ctx context.Context, stmt *parse.Statement, session Session, tables Catalog, params []arrow.DataType) (*Bound, error) {
	return bindPreviewing(ctx, stmt, session, tables, params, querybind.PreviewRows(stmt, session))
}

// bindPreviewing is Bind with querybind.FileInference.PreviewRows, which must be 0 if the types of the result are kept.
func bindPreviewing(ctx context.Context, stmt *parse.Statement, session Session, tables Catalog, params []arrow.DataType, rows int) (*Bound, error) {
	if len(params) > parse.MaxParams {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the statement declares %d parameters, the limit is %d", len(params), parse.MaxParams)
	}
	stmt = syntax.Spelled(stmt, session.Semantics())
	times := new(querybind.FileTimes)
	session = querybind.WithInference(session, querybind.FileInference{Times: times, Nested: new(querybind.NestedValues), PreviewRows: rows})
	widening := new(typecheck.Widening)
	session = querybind.WithWidening(session, widening)
	b := newBinder(ctx, stmt, session, tables, params)
	if needsWordBoundaries(b) {
		querybind.Notice(b.Resolver, `the definition gets Skein's value rules, under which \b is a word boundary as in release 0.4`)
		b = newBinder(ctx, stmt, session.WithSemantics(session.Semantics()&^semantics.ValueRules), tables, params)
	}
	return b.withFilenames(params, func(b *binder) (*Bound, error) {
		return b.withFileTimes(times, params, func(b *binder) (*Bound, error) {
			return b.withNestedValues(params, func(b *binder) (*Bound, error) { return bindWidening(b, widening, params) })
		})
	})
}

// bindStatement is Bind with a new binder.
func (b *binder) bindStatement(stmt *parse.Statement, params []arrow.DataType) (*Bound, error) {
	for _, dt := range params {
		if err := sqltype.GatePacked(b.Reporter, dt, -1); err != nil {
			return nil, err
		}
	}
	var ignored error
	if styled := b.Session.Styled; styled != (Styled{}) {
		b.Inspect = func(e planner.Expr, location int32) {
			if setting := styled.Conflict(e); setting != "" && ignored == nil {
				ignored = b.Unsupported(location, "a conversion to text under this value of %s", setting).
					WithHint("Only results follow the setting. Select the value itself, or RESET %s.", setting)
			}
		}
	}
	bound, err := b.statement(stmt.Tree)
	if second := b.withMonthFirstConstants(params); second != nil {
		return second.bindStatement(stmt, params)
	}
	if err = cmp.Or(err, b.Resolver.Denied(), ignored); err != nil {
		return nil, err
	}
	if err := checkScans(bound); err != nil {
		return nil, err
	}
	if err := b.decideDates(bound); err != nil {
		return nil, err
	}
	paramTypes, results := setFixedTypes(b, stmt, bound, params), resultBinder{b.Binder}
	if r := replacementOf(b, bound); r != nil {
		if former := r.withoutWidening(b, params); former != nil {
			return former, nil
		}
		if former := r.asRelease05(b, stmt, params); former != nil {
			return former, nil
		}
		if err := r.keepUsedTypes(b); err != nil {
			return nil, err
		}
	}
	if _, exports := bound.(*CopyTo); exports || b.Env.Variables == nil || b.Env.Variables.ForClient() { // A routine takes the values as they are.
		if err := cmp.Or(results.returnText(bound), results.returnNumbers(bound)); err != nil {
			return nil, err
		}
	}
	b.noteTruncation(stmt, params)
	if b.Types.DuckDB.RoundsProduct {
		querybind.Notice(b.Resolver, "a product of decimals is rounded, because it needs over 38 digits, so a tiny one becomes 0: "+
			"cast a factor to DOUBLE, or to a decimal with fewer digits")
	}
	out := boundBy(b, bound)
	out.Params, out.OwnScales = paramTypes, b.Types.Decimals.OwnScales()
	out.DefersSurvey = b.dates.IsDeferred()
	if b.DescribesCalls() {
		out.Statement, out.DefersSurvey = &WithCalls{bound}, false
	}
	return out, nil
}

// boundBy returns a statement with what its binder has recorded.
func boundBy(b *binder, bound Statement) *Bound {
	query, _ := bound.(*Query)
	return &Bound{statementClock: b.Scalar.Clock && query != nil && readsStatementClock(query.Node), Statement: bound, Params: b.Types.Params.Types(), uses: b.Types.Params.Uses(), limits: b.Limits.Deferred, openFrames: b.Scalar.OpenFrames(), zone: b.Session.Zone, notes: b.Notes, clock: b.Scalar.Clock, present: b.History.Present, failure: sqlstate.ForAnyRow(b.RowSecurity.Failure),
		VolatileScans: b.Resolver.Volatile.Scans}
}

// Bound is a statement ready for planning once its parameters have values.
type Bound struct {
	Statement Statement
	// Params are the types of $1, $2, ...
	Params []arrow.DataType
	// VolatileScans are the scans that, in PostgreSQL, would see the changes of the statement itself.
	VolatileScans []querybind.VolatileScan
	// OwnScales says that plain NUMERIC was bound as coltype.Numeric, and that no decimal of the result stands for it.
	OwnScales bool
	// DefersSurvey says that a cast from text fails with sqlstate.AmbiguousText if it meets a value such as 03/04/2024.
	// The caller must then undo the statement, and bind it without Session.MayDeferSurvey. For an EXPLAIN without
	// ANALYZE, it describes the explained statement.
	DefersSurvey bool

	uses   []ParamUse // of Params
	limits map[*planner.Limit]querybind.LimitExprs
	zone   string // of the session
	notes  syntax.Notes
	clock  bool // the statement asks for the time of its execution

	openFrames     bool             // a parameter decides a window frame
	routineTime    time.Time        // see WithRoutineTime
	present        *planner.Literal // the time of execution, if the binder has already used it
	transaction    time.Time        // the value of now(), or zero for the time of its execution
	anyTime        bool             // see AtAnyTime
	statementClock bool             // it is a query that calls statement_timestamp
	failure        error            // the error that each execution must return; see querybind.RowSecurity
}

// ErrNeedsValue is in the chain of the error of a statement that has a parameter in the path or an option of a file.
// Bind it again with a HistoryCatalog that has the argument.
var ErrNeedsValue = querybind.ErrNeedsValue

// Styled names the types whose text form a session has changed.
type Styled = querybind.Styled

// WithTransactionTime returns a context in which now() is a given time. That holds for Bind, Bound.In, defaults and checks.
func WithTransactionTime(ctx context.Context, t time.Time) context.Context {
	return bindenv.WithTransactionTime(ctx, t)
}

// WithStatementTime returns a context in which the statement has started at a given time. That holds for Bound.In,
// defaults and checks.
func WithStatementTime(ctx context.Context, t time.Time) context.Context {
	return bindenv.WithStatementTime(ctx, t)
}

// WithRoutineTime returns a context within a routine that the client has called at a given time. That is the value of
// statement_timestamp().
func WithRoutineTime(ctx context.Context, t time.Time) context.Context {
	return bindenv.WithRoutineTime(ctx, t)
}

// StatementTime returns the time for an execution that starts now. It is the current time, unless the binder has
// already used another one.
func (b *Bound) StatementTime() time.Time {
	if b.present != nil {
		return time.UnixMicro(b.present.Value.(int64))
	}
	return walltime.Now()
}

// In returns the statement with the times of WithTransactionTime and WithStatementTime, if ctx has them.
func (b *Bound) In(ctx context.Context) *Bound {
	if !b.clock {
		return b
	}
	out := *b
	out.transaction, out.present = bindenv.TransactionTime(ctx), cmp.Or(b.present, querybind.StatementTimeIn(ctx))
	out.routineTime = bindenv.RoutineTime(ctx)
	return &out
}

// now returns the times of an execution.
func (b *Bound) now() querybind.Clock {
	return querybind.NewClock(b.transaction, b.present).InRoutine(b.routineTime)
}

func readsStatementClock(n planner.Node) bool {
	is := func(e planner.Expr) bool {
		p, ok := e.(*planner.Param)
		return ok && p.Ordinal == querybind.StatementClockParam
	}
	return slices.ContainsFunc(planner.NodeExprs(n), func(e planner.Expr) bool { return planner.ContainsExpr(e, is) }) ||
		slices.ContainsFunc(n.Inputs(), readsStatementClock)
}

// Timeless reports whether the statement can be executed unchanged, because it has no parameters and does not read the
// clock. Otherwise, execute the result of Substitute.
func (b *Bound) Timeless() bool { return len(b.Params) == 0 && !b.clock && b.failure == nil }

// TableName is the name of a table, with an empty schema if it has none.
type TableName struct {
	Schema string
	Name   string
}

const divisionNotice = "an integer division drops the fraction that PostgreSQL keeps, because sum(bigint) and extract return integers: " +
	"cast an operand to numeric, or SET numeric_rules = 'postgresql' (views and functions keep the rules that they were created with); " +
	"SET skein.division_notice = off hides this notice"

// noteTruncation gives a notice if the bound statement divides integers where PostgreSQL divides decimals.
func (b *binder) noteTruncation(stmt *parse.Statement, params []arrow.DataType) {
	client := b.Env.Session.Notices
	if client == nil || b.Session.NoDivisionNotice || !b.Types.Divisions.Suspect() {
		return
	}
	trial := newBinder(b.Ctx, stmt, b.Session, b.Env.Catalog, params)
	trial.Types.Divisions, trial.Files.Known = b.Types.Divisions.Trial(), b.Files.Opened
	_, _ = trial.statement(stmt.Tree) // The statement may fail to bind with PostgreSQL's types. The divisions that precede the error still count.
	if trial.Types.Divisions.Truncates {
		client.Notice(divisionNotice)
	}
}

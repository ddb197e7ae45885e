package querybind

import (
	"cmp"
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// Binder binds the queries of one statement: their FROM entries, and through a Selection their other
// clauses. The Resolver looks names up in the catalog.
type Binder struct {
	*syntax.Reporter
	Ctx      context.Context
	Env      *bindenv.Env
	Resolver *Resolver
	Session  Session
	// ReadsNoRows says that the queries are only checked.
	ReadsNoRows bool
	// Substitute, unless nil, returns a part of the statement with values in place of its parameters.
	Substitute func(planner.Node, Clock, func(*planner.Param) (*planner.Literal, error)) (planner.Node, error)

	Scalar       *ExprBinder
	Types        *typecheck.Checker
	Build        *ir.Builder
	Decorrelator *decorrelate.Decorrelator

	CTEs     WithBinder
	Joins    Joiner
	Limits   LimitBinder
	Files    FileBinder
	History  HistoryBinder
	setOps   setOpBinder
	budget   refBudget
	locked   map[*pgquery.RangeVar]*Source // see FromLocking
	rowNames wholeRowNames

	RowSecurity RowSecurity
}

// queryBinder binds a query that is part of another construct. Binder implements it.
type queryBinder interface {
	SelectStmt(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (*Output, error)
}

// New returns a Binder for a statement. params are the declared types of its parameters.
func New(ctx context.Context, stmt *parse.Statement, session Session, tables bindenv.Catalog, params []arrow.DataType) *Binder {
	b := &Binder{Ctx: ctx, Session: session, rowNames: wholeRowNames{}}
	scalar := newExprBinder(ctx, stmt, session, tables, params, b.exprSubquery)
	report, names, types, build := scalar.Reporter, scalar.names, scalar.types, scalar.build
	b.Reporter, b.Env, b.Scalar, b.Resolver, b.Types, b.Build = report, scalar.Env, scalar, names, types, build

	report.FindType = names.findType
	if cluster := b.Env.Upgrade.Version; cluster != nil {
		report.Open = func(gate compat.Gate) bool { return cluster.Compatibility().Open(gate) }
	}
	types.Now, types.Decimals.Rules = scalar.now, session.NumericRules
	if session.PostgreSQL {
		types.Aliases.References = scalar.info(&ExprContext{})
	}
	scalar.inliner = &inliner{Binder: b}

	b.Decorrelator = decorrelate.New(ctx, report, build, func(n *planner.Limit) bool {
		_, parameterized := b.Limits.Deferred[n]
		return parameterized
	})
	b.CTEs = WithBinder{Reporter: report, types: types, build: build, names: names, columns: &scalar.Columns, scalar: scalar, queries: b}
	b.Joins = Joiner{Reporter: report, scalar: scalar, types: types, build: build, decorrelator: b.Decorrelator}
	b.Limits = LimitBinder{Reporter: report, scalar: scalar, build: build, decorrelator: b.Decorrelator}
	b.Files = FileBinder{Reporter: report, history: &b.History, session: session, names: names, scalar: scalar, types: types}
	b.History = HistoryBinder{Reporter: report, session: session, names: names, scalar: scalar, types: types}
	b.setOps = setOpBinder{Reporter: report, types: types, with: &b.CTEs, budget: &b.budget, step: scalar.step, queries: b}
	b.setOps.inferred = func(n int) bool { // Flight types such a parameter by its argument.
		return session.PostgreSQL && n > len(types.Params.Arguments) && (n > len(params) || params[n-1] == nil)
	}
	return b
}

// Session holds the properties of the client's session that affect binding. The zero value describes a client that has
// changed no setting.
type Session struct {
	// CreateIn is the schema of new tables with unqualified names. "" is catalog.DefaultSchema.
	CreateIn string
	// Zone is the time zone, as exec.CheckZone takes it; "" is UTC.
	Zone string
	// NumericRules are the rules of the statement's own text. Stored SQL has its own.
	NumericRules catalog.NumericRules
	// NoDivisionNotice turns off the notice on integer divisions that PostgreSQL computes with a fraction.
	NoDivisionNotice bool
	// PostgreSQL says that the client speaks PostgreSQL's protocol.
	PostgreSQL bool
	// PostgresValues says that the statement's own text has PostgreSQL's value rules. Stored SQL has its own.
	PostgresValues bool
	// Dialect is that of the statement's own text. Stored SQL has its own, so the binder asks its Reporter.
	syntax.Dialect
	// NoCopyHeader turns the default of HEADER off, for COPY TO a CSV file.
	NoCopyHeader bool
	// NoRowSecurity makes a statement fail if policies would apply to it.
	NoRowSecurity bool
	// Styled are the types whose text form the session has changed.
	Styled Styled
	// User is the current role, or "" in a cluster without authentication.
	User string
	// Login is the role that has logged in, if SET ROLE has made User another role. Otherwise it is "".
	Login string
	// AsLastRelease makes the binder refuse the queries that release 0.4 cannot bind. That release considers fewer expressions
	// equal for GROUP BY and DISTINCT: it keeps redundant casts, and gives the operator // another type.
	AsLastRelease bool
}

// CurrentSchema is where tables are created whose names have no schema.
func CurrentSchema(s Session) string { return cmp.Or(s.CreateIn, catalog.DefaultSchema) }

// RulesOf returns the rules of a session's own statements.
func RulesOf(s Session) syntax.Rules {
	return syntax.Rules{PostgresValues: s.PostgresValues, Dialect: s.Dialect}
}

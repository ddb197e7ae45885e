package querybind

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/internal/semantics"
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
	types.Now = scalar.now
	if report.Semantics.Has(semantics.PostgresCatalog) {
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
	b.setOps = setOpBinder{Reporter: report, ctx: ctx, types: types, with: &b.CTEs, budget: &b.budget, step: scalar.step, queries: b}
	b.setOps.inferred = func(n int) bool { // Flight types such a parameter by its argument.
		return report.Semantics.Has(semantics.InferredParameters) && n > len(types.Params.Arguments) && (n > len(params) || params[n-1] == nil)
	}
	return b
}

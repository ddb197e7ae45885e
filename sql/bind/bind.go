package bind

import (
	"cmp"
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// MaxTableRefs bounds how many FROM entries one statement may expand to:
// WITH queries are inlined, so that their references can multiply.
const MaxTableRefs = 512

// binder binds the queries and the data changes of one statement.
type binder struct {
	*syntax.Reporter
	ctx       context.Context
	tables    Catalog
	session   Session
	describes parse.Description
	// readsNoRows says that the queries are only checked.
	readsNoRows bool

	scalar       *exprBinder
	types        *typecheck.Checker
	build        *ir.Builder
	decorrelator *decorrelate.Decorrelator

	ctes  []*cte // innermost last
	steps withSteps
	refs  int // FROM entries and subqueries so far
	// targetAlias is the name by which expressions refer to the table that is being changed.
	targetAlias string
	// operandTypes are the types that retyped found for an operand of a set operation.
	operandTypes map[*pgquery.SelectStmt][]arrow.DataType
	limits       map[*planner.Limit]limitExprs
}

func newBinder(ctx context.Context, stmt *parse.Statement, session Session, tables Catalog, params []arrow.DataType) *binder {
	b := &binder{ctx: ctx, tables: tables, session: session, describes: stmt.Describes}
	b.scalar = newExprBinder(ctx, stmt, session, params, b.exprSubquery)
	b.Reporter, b.types, b.build = b.scalar.Reporter, b.scalar.types, b.scalar.build
	b.types.Now = b.scalar.now
	b.scalar.objects, _ = tables.(ObjectCatalog)
	b.decorrelator = decorrelate.New(ctx, b.Reporter, b.build, func(n *planner.Limit) bool {
		_, parameterized := b.limits[n]
		return parameterized
	})
	return b
}

// ddlBinder binds statements that define tables, schemas and users. It binds no query.
type ddlBinder struct {
	*syntax.Reporter
	lookup  *binder // finds the relations that a definition names
	session Session
	scalar  *exprBinder
	types   *typecheck.Checker
}

// Bind resolves a statement against the catalog. params gives the types of
// parameters that the client declared: nil entries and missing ones are
// inferred from where they stand, and are text where nothing tells.
func Bind(ctx context.Context, stmt *parse.Statement, session Session, tables Catalog, params []arrow.DataType) (*Bound, error) {
	if len(params) > parse.MaxParams {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the statement declares %d parameters, the limit is %d", len(params), parse.MaxParams)
	}
	b := newBinder(ctx, stmt, session, tables, params)
	bound, err := b.statement(stmt.Tree)
	if err != nil {
		return nil, err
	}
	return &Bound{Statement: bound, Params: b.types.ParamTypes(), uses: b.types.ParamUses(), limits: b.limits, openFrames: b.scalar.openFrames, zone: session.Zone, clock: b.scalar.clock}, nil
}

// Catalog answers what the binder asks about tables.
type Catalog interface {
	// Table returns the table, or an error with code UndefinedTable (or nil,
	// nil) when there is none of that name. An empty schema stands for a name
	// without one, which is looked for where the session says.
	Table(ctx context.Context, schema, name string) (*catalog.Table, error)
	// TableNames lists the tables of a schema, with an empty one those that can be
	// named without, for hints in errors.
	TableNames(ctx context.Context, schema string) []string
}

// Session is what binding takes from the client's session. The zero value is
// that of a client that has set nothing.
type Session struct {
	// CreateIn is the schema of new tables whose names have none; "" is
	// catalog.DefaultSchema.
	CreateIn string
	// Zone is the time zone, as exec.CheckZone takes it; "" is UTC.
	Zone string
	// User is who asks, "" where nobody has to say who they are.
	User string
}

// currentSchema is where tables are created whose names have no schema.
func (s Session) currentSchema() string { return cmp.Or(s.CreateIn, catalog.DefaultSchema) }

// Bound is a statement ready for planning once its parameters have values.
type Bound struct {
	Statement Statement
	// Params are the types of $1, $2, ...
	Params []arrow.DataType

	uses   []ParamUse // of Params
	limits map[*planner.Limit]limitExprs
	zone   string // of the session
	clock  bool   // the statement asks for the time of its execution

	openFrames bool // a parameter decides a window frame
}

// Timeless reports whether the statement may be executed as it is: it has no
// parameters and does not ask for the time. Otherwise Substitute makes what is
// executed.
func (b *Bound) Timeless() bool { return len(b.Params) == 0 && !b.clock }

// TableName is the name of a table, with an empty schema if it has none.
type TableName struct {
	Schema string
	Name   string
}

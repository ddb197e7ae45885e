package querybind

import (
	"cmp"
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/infobind"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// MaxTableRefs bounds how many FROM entries one statement may expand to:
// WITH queries are inlined, so that their references can multiply.
const MaxTableRefs = 512

// Binder binds the queries of one statement.
type Binder struct {
	*syntax.Reporter
	Ctx     context.Context
	Tables  Catalog
	Session Session
	// ReadsNoRows says that the queries are only checked.
	ReadsNoRows bool
	// Explaining says that the statement is bound for EXPLAIN.
	Explaining bool
	// FileScans counts the scans of files that were bound.
	FileScans int
	// OpenedFiles are the files of those scans. KnownFiles are those of an earlier binding, which are not opened again.
	OpenedFiles, KnownFiles []OpenedFiles

	Scalar       *ExprBinder
	Types        *typecheck.Checker
	Build        *ir.Builder
	Decorrelator *decorrelate.Decorrelator

	ctes  []*cte // innermost last
	steps withSteps
	refs  int // FROM entries and subqueries so far; of a union, those of its largest branch
	// unionRefs counts those of the other branches.
	unionRefs int
	// targetAlias is the name by which expressions refer to the table that is being changed.
	targetAlias string
	// untyped has the results of untypedColumns for set operations.
	untyped map[*pgquery.SelectStmt][]bool
	// operandTypes are the types that retyped found for an operand of a set operation.
	operandTypes map[*pgquery.SelectStmt][]arrow.DataType
	Limits       map[*planner.Limit]LimitExprs
}

// New returns a Binder for a statement. params are the declared types of its parameters.
func New(ctx context.Context, stmt *parse.Statement, session Session, tables Catalog, params []arrow.DataType) *Binder {
	b := &Binder{Ctx: ctx, Tables: tables, Session: session}
	b.Scalar = newExprBinder(ctx, stmt, session, params, b.exprSubquery)
	b.Reporter, b.Types, b.Build = b.Scalar.Reporter, b.Scalar.types, b.Scalar.build
	b.Types.Now, b.Types.Rules = b.Scalar.now, session.NumericRules
	b.Scalar.objects, _ = tables.(infobind.ObjectCatalog)
	b.Scalar.settings, _ = tables.(infobind.SettingCatalog)
	b.Scalar.inliner = &inliner{Binder: b}
	b.Scalar.schemaObjects, _ = tables.(SchemaObjectCatalog)
	b.FindType = b.Scalar.findType
	b.Scalar.access, _ = tables.(AccessCatalog)
	b.Decorrelator = decorrelate.New(ctx, b.Reporter, b.Build, func(n *planner.Limit) bool {
		_, parameterized := b.Limits[n]
		return parameterized
	})
	return b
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
	// NumericRules are the rules of the statement's own text. Stored SQL has its own.
	NumericRules catalog.NumericRules
	// NoDivisionNotice turns off the notice on integer divisions that PostgreSQL computes with a fraction.
	NoDivisionNotice bool
	// User is who asks, "" where nobody has to say who they are.
	User string
	// Login is who has logged in, if SET ROLE has made User another role. Otherwise it is "".
	Login string
}

// CurrentSchema is where tables are created whose names have no schema.
func CurrentSchema(s Session) string { return cmp.Or(s.CreateIn, catalog.DefaultSchema) }

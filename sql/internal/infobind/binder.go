package infobind

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Operands binds the arguments of a call, in the context of the call.
type Operands interface {
	// Exprs binds a list of expressions, in order.
	Exprs([]*pgquery.Node) ([]planner.Expr, error)
	// Step counts generated expressions. It fails if the statement has too many, or is canceled.
	Step(exprs int) error
}

// Caller describes the session, and the place in the statement, from which a function is called.
type Caller struct {
	// User is the current role, or "" without authentication.
	User string
	// Login is the role that has logged in, or "" if that is User.
	Login string
	// Schema is the current schema.
	Schema string
	// InView says that the expression belongs to a view, and must not depend on the search path.
	InView bool
	// InTable says that the expression belongs to the definition of a table.
	InTable bool
	// PostgresCatalog says that the expression sees the catalog of a PostgreSQL session.
	PostgresCatalog bool
	// ReadsNoSettings says that the expression is only checked, so that current_setting must not become a constant.
	ReadsNoSettings bool
}

// Binder binds the system information functions in one place of a statement.
type Binder struct {
	*syntax.Reporter
	ctx      context.Context
	types    *typecheck.Checker
	build    *ir.Builder
	operands Operands
	env      *bindenv.Env
	caller   Caller
}

// New returns a Binder that uses the context, reporter, checker, builder and environment of a statement.
func New(ctx context.Context, report *syntax.Reporter, types *typecheck.Checker, build *ir.Builder, operands Operands, env *bindenv.Env, caller Caller) *Binder {
	return &Binder{Reporter: report, ctx: ctx, types: types, build: build, operands: operands, env: env, caller: caller}
}

// CatalogCall binds a function that describes an object or asks about privileges. It
// returns nil for other calls.
func (b *Binder) CatalogCall(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if _, ok := privilegeFuncs[name]; ok {
		return b.privilegeCall(name, f)
	}
	if name == rowSecurityActive {
		return b.rowSecurityCall(f)
	}
	if addressFuncs[name] > 0 {
		return addressCall(b, name, f)
	}
	if _, ok := sizeFuncs[name]; ok {
		return b.sizeCall(name, f)
	}
	if name == "format_type" && b.Semantics.Has(semantics.PostgresCatalog) {
		return b.formulaCall(name, formula{2, formatTypeFormula}, f)
	}
	if fn, ok := formulaOf(name); ok {
		return b.formulaCall(name, fn, f)
	}
	if classFoundBy(name) != "" {
		return b.referenceCall(name, f)
	}
	if e, err := statementCall(b, name, f); e != nil || err != nil {
		return e, err
	}
	return b.objectCall(name, f)
}

// IsFunction reports whether a function is one of this package's. None of them is immutable.
func IsFunction(name string) bool {
	_, server := infoFuncs(name)
	_, asks := privilegeFuncs[name]
	_, describes := objectFuncs[name]
	_, defined := formulaOf(name)
	return server || asks || describes || defined || name == rowSecurityActive || ReadsDirectory(name)
}

// ReadsDirectory reports whether a function looks an object up in each execution.
func ReadsDirectory(name string) bool {
	_, measures := sizeFuncs[name]
	return measures || addressFuncs[name] > 0 || classFoundBy(name) != ""
}

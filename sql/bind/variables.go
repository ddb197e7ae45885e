package bind

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
)

// The vocabulary of routines. Package bindenv documents it.
type (
	RoutineCatalog = bindenv.RoutineCatalog
	Variables      = bindenv.Variables
	Variable       = bindenv.Variable
	VariableType   = bindenv.VariableType
	Conflict       = bindenv.Conflict
	RoutineCall    = bindenv.RoutineCall
	CallRunner     = bindenv.CallRunner
	Calls          = bindenv.Calls
)

// NewCalls returns the Calls of an execution that starts.
func NewCalls(runner CallRunner) *Calls { return bindenv.NewCalls(runner) }

// SetType returns the type of the result of a CallRunner, for a function that returns a set of some values.
func SetType(value arrow.DataType) arrow.DataType { return bindenv.SetType(value) }

// ValueBinder binds the types, conversions and simple expressions of a routine. Use each for one call.
type ValueBinder struct{ b *binder }

// NewValueBinder returns a ValueBinder. stmt is what Formula binds, and any SELECT for the other methods.
func NewValueBinder(ctx context.Context, stmt *parse.Statement, session Session, tables Catalog) ValueBinder {
	return ValueBinder{newBinder(ctx, stmt, session, tables, nil)}
}

// Type resolves the SQL of a variable's type.
func (v ValueBinder) Type(text string) (VariableType, error) { return v.b.ParseVariableType(text) }

// ColumnType resolves table.column%TYPE.
func (v ValueBinder) ColumnType(name []string) (VariableType, error) {
	c, err := v.b.ColumnOfType(name)
	if err != nil {
		return VariableType{}, err
	}
	return v.b.TypeOfColumn(c), nil
}

// Assignment returns the expression that converts its only input column for a variable.
func (v ValueBinder) Assignment(from arrow.DataType, to *catalog.Column) (planner.Expr, error) {
	e, err := querybind.AssignToVariable(v.b.Scalar, &planner.Column{Name: "value", DataType: from, Null: true}, to)
	if err != nil {
		return nil, err
	}
	clock := querybind.NewClock(v.b.Env.Session.TransactionTime, querybind.StatementTimeIn(v.b.Ctx)).InRoutine(bindenv.RoutineTime(v.b.Ctx))
	return ir.Substitute(e, func(p *planner.Param) (planner.Expr, error) { return clock.Value(p), nil })
}

// Formula binds a SELECT of one expression whose only inputs are variables. It returns nil for any other SELECT.
//
// It also binds UPDATE t SET v[$2].f = $3, as the value of the variable $1 with that part replaced.
func (v ValueBinder) Formula() (planner.Expr, error) {
	b, c := v.b, &querybind.ExprContext{Scope: &querybind.Scope{}}
	value := func(n *pgquery.Node, _ arrow.DataType) (planner.Expr, error) { return b.Scalar.Expr(n, c) }
	if update := b.Statement().Tree.GetUpdateStmt(); update != nil {
		whole, err := value(pgquery.MakeParamRefNode(1, -1), nil)
		if err != nil {
			return nil, err
		}
		target := update.TargetList[0].GetResTarget()
		return b.PartialAssignment(&catalog.Column{Name: target.Name, Type: whole.Type()}, whole, target, target.Val, value)
	}
	query := b.Statement().Tree.GetSelectStmt()
	if len(query.GetTargetList()) != 1 || b.OnlyFields(query, "target_list", "limit_option") != nil {
		return nil, nil
	}
	e, err := value(query.TargetList[0].GetResTarget().Val, nil)
	if err == nil {
		e, err = b.Types.DefaultToText(e)
	}
	if err != nil {
		return nil, nil // The context lacks subqueries, sets and aggregates. The query reports any other error.
	}
	if b.DescribesCalls() || b.Resolver.Denied() != nil || !IsSelfContained(e) {
		return nil, nil
	}
	return e, nil
}

// IsSelfContained reports whether an expression can be evaluated outside a statement.
func IsSelfContained(e planner.Expr) bool {
	query := &planner.Project{Input: ir.OneRow(), Exprs: []planner.Expr{e}}
	return !planner.HasParams(e) && !planner.NeedsSession(query) && !planner.HasEffect(e)
}

// ReadsClock reports whether the expression that was bound depends on the time.
func (v ValueBinder) ReadsClock() bool { return v.b.Scalar.Clock }

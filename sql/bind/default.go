package bind

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Default is the constant that a stored column takes when a write leaves it
// out: its DEFAULT, or NULL. The expression has exactly the column's type.
func Default(ctx context.Context, c *catalog.Column) (planner.Expr, error) {
	if c.Default == "" {
		return &planner.Literal{DataType: c.Type}, nil
	}
	return storedDefault(ctx, c)
}

// storedDefault binds a column's default, which the catalog keeps as SQL.
func storedDefault(ctx context.Context, c *catalog.Column) (planner.Expr, error) {
	statements, err := parse.Parse("SELECT " + c.Default)
	if err != nil || len(statements) != 1 {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the default %q of column %q does not parse", c.Default, c.Name)
	}
	targets := statements[0].Tree.GetSelectStmt().GetTargetList()
	if len(targets) != 1 {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the default %q of column %q is not one expression", c.Default, c.Name)
	}
	inner := newExprBinder(ctx, statements[0], Session{}, nil, nil)
	e, err := inner.defaultValue(targets[0].GetResTarget().GetVal(), c)
	if err != nil {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the default %q of column %q: %w", c.Default, c.Name, err)
	}
	return e, nil
}

// defaultValue is the constant that a DEFAULT expression stands for.
func (b *exprBinder) defaultValue(n *pgquery.Node, column *catalog.Column) (planner.Expr, error) {
	params := len(b.types.ParamTypes())
	e, err := b.expr(n, &exprContext{scope: &scope{}, clause: "DEFAULT expressions", noColumns: "a DEFAULT expression"})
	if err != nil {
		return nil, err
	}
	if len(b.types.ParamTypes()) > params {
		return nil, b.ErrorAt(sqlstate.UndefinedParameter, syntax.Location(n), "a DEFAULT expression cannot have parameters")
	}
	if b.clock || ir.Volatile(e) {
		return nil, b.Unsupported(syntax.Location(n), "a DEFAULT that is not a constant")
	}
	if e, err = b.types.Assign(e, column); err != nil {
		return nil, err
	}
	l, err := ir.Evaluate(e)
	if err != nil {
		if sqlstate.CodeOf(err) == sqlstate.InternalError {
			return nil, b.Unsupported(syntax.Location(n), "a DEFAULT that is not a constant")
		}
		return nil, b.WithLocation(err, syntax.Location(n))
	}
	return l, nil
}

package bind

import (
	"context"
	"iter"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/sqllex"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Default is DefaultIn for a session without settings.
func Default(ctx context.Context, c *catalog.Column) (planner.Expr, error) {
	return DefaultIn(ctx, Session{}, c)
}

// DefaultIn is the value that a column takes when a write leaves it out: its DEFAULT,
// or NULL. The expression has exactly the column's type. Its clock is the time of
// this call.
func DefaultIn(ctx context.Context, session Session, c *catalog.Column) (planner.Expr, error) {
	e, err := storedDefault(ctx, session, c)
	if err != nil {
		return nil, err
	}
	return atCurrentTime(e)
}

// Generated is the value of a generated column, over the columns of its table.
func Generated(ctx context.Context, t *catalog.Table, c *catalog.Column) (planner.Expr, error) {
	return bindStored(ctx, Session{Zone: c.Zone}, c.Generated, func(b *exprBinder, n *pgquery.Node) (planner.Expr, error) {
		return b.columnValue(n, c, rowContext(t, "a generated column"))
	})
}

// Violates is true for the rows of a table that fail a check. Its clock is the time of
// this call.
func Violates(ctx context.Context, t *catalog.Table, check catalog.Check) (planner.Expr, error) {
	return bindStored(ctx, Session{Zone: check.Zone}, check.Expr, func(b *exprBinder, n *pgquery.Node) (planner.Expr, error) {
		e, err := b.checkCondition(n, t)
		if err != nil {
			return nil, err
		}
		return atCurrentTime(&planner.Call{Func: "not", Args: []planner.Expr{e}, DataType: catalog.Boolean, Null: true})
	})
}

func atCurrentTime(e planner.Expr) (planner.Expr, error) {
	return (&substitution{now: clockValue()}).expr(e)
}

// parseStored parses an expression that the catalog keeps as SQL.
func parseStored(text string) (*parse.Statement, *pgquery.Node, error) {
	statements, err := parse.Parse("SELECT " + text)
	if err != nil || len(statements) != 1 || len(statements[0].Tree.GetSelectStmt().GetTargetList()) != 1 {
		return nil, nil, sqlstate.New(sqlstate.DataCorrupted, "the stored SQL %q is not one expression", text)
	}
	return statements[0], statements[0].Tree.GetSelectStmt().TargetList[0].GetResTarget().GetVal(), nil
}

// bindStored binds a stored expression with a binder of its own. Errors have no
// position, because the text is not the client's.
func bindStored(ctx context.Context, session Session, text string, bind func(*exprBinder, *pgquery.Node) (planner.Expr, error)) (planner.Expr, error) {
	stmt, n, err := parseStored(text)
	if err != nil {
		return nil, err
	}
	e, err := bind(newExprBinder(ctx, stmt, session, nil, nil), n)
	if cause, ok := err.(*sqlstate.Error); ok {
		return nil, cause.At(0).WithDetail("The table's definition has the expression %.200s.", text)
	}
	return e, err
}

// storedDefault binds a column's default. The clock remains a parameter.
func storedDefault(ctx context.Context, session Session, c *catalog.Column) (planner.Expr, error) {
	if c.Default == "" {
		return &planner.Literal{DataType: c.Type}, nil
	}
	return bindStored(ctx, session, c.Default, func(b *exprBinder, n *pgquery.Node) (planner.Expr, error) {
		for _, name := range sequenceNames(n) { // the search path must not change their meaning
			if len(sqllex.SplitName(name.Sval)) == 1 {
				name.Sval = catalog.DefaultSchema + "." + name.Sval
			}
		}
		return b.defaultValue(n, c)
	})
}

// columnDefault is a column's default within the statement that is being bound.
func (b *binder) columnDefault(c *catalog.Column) (planner.Expr, error) {
	e, err := storedDefault(b.ctx, b.session, c)
	if err == nil && ir.HasParam(e) {
		b.scalar.clock = true
	}
	return e, err
}

// defaultValue binds a DEFAULT expression.
func (b *exprBinder) defaultValue(n *pgquery.Node, column *catalog.Column) (planner.Expr, error) {
	return b.columnValue(n, column, &exprContext{scope: &scope{}, clause: "DEFAULT expressions", noColumns: "a DEFAULT expression"})
}

// columnValue binds an expression and converts it to the type of a column.
func (b *exprBinder) columnValue(n *pgquery.Node, column *catalog.Column, c *exprContext) (planner.Expr, error) {
	e, err := b.expr(n, c)
	if err != nil {
		return nil, err
	}
	if e, err = b.types.Assign(e, column); err != nil {
		return nil, err
	}
	return b.build.Fold(e)
}

// checkCondition binds the condition of a CHECK constraint.
func (b *exprBinder) checkCondition(n *pgquery.Node, t *catalog.Table) (planner.Expr, error) {
	e, err := b.expr(n, rowContext(t, "a CHECK constraint"))
	if err != nil {
		return nil, err
	}
	return b.types.ToBoolean(e, "CHECK")
}

// rowContext is the context of an expression over one row of a table. Every column may
// be NULL, because the row has not been checked yet.
func rowContext(t *catalog.Table, clause string) *exprContext {
	rel, _ := tableRelation(t, -1)
	for i := range rel.columns {
		rel.columns[i].null = true
	}
	return &exprContext{scope: &scope{relations: []*relation{rel}, columns: rel.columns}, clause: clause}
}

// checkWritable refuses an explicit value for a column that is always generated.
func (b *binder) checkWritable(c *catalog.Column, overriding bool, location int32) error {
	switch {
	case c.Generated != "":
		return b.ErrorAt(sqlstate.GeneratedAlways, location, "generated column %q cannot be given a value", c.Name).
			WithHint("Leave the column out, or write DEFAULT.")
	case c.Identity == catalog.IdentityAlways && !overriding:
		return b.ErrorAt(sqlstate.GeneratedAlways, location, "column %q is GENERATED ALWAYS AS IDENTITY and cannot be given a value", c.Name).
			WithHint("Leave the column out, or write DEFAULT. INSERT also accepts OVERRIDING SYSTEM VALUE.")
	}
	return nil
}

// sequenceArgument returns the argument by which a call names a sequence, without a
// cast to regclass. It returns nil for a call of another function.
func sequenceArgument(f *pgquery.FuncCall) *pgquery.Node {
	last := func(name []*pgquery.Node) string { return name[len(name)-1].GetString_().GetSval() }
	if name := last(f.Funcname); len(f.Args) == 0 || name != "nextval" && name != "currval" && name != "setval" {
		return nil
	}
	if cast := f.Args[0].GetTypeCast(); cast != nil && last(cast.TypeName.Names) == "regclass" {
		return cast.Arg
	}
	return f.Args[0]
}

// withoutRegclass returns a call that passes a sequence's name as text.
func withoutRegclass(f *pgquery.FuncCall) *pgquery.FuncCall {
	if name := sequenceArgument(f); name != nil && name != f.Args[0] {
		f = proto.CloneOf(f)
		f.Args[0] = name
	}
	return f
}

// sequenceNames yields the calls in an expression that name a sequence by a constant,
// each with that constant.
func sequenceNames(n *pgquery.Node) iter.Seq2[*pgquery.FuncCall, *pgquery.String] {
	return func(yield func(*pgquery.FuncCall, *pgquery.String) bool) {
		for _, f := range parse.FindAll[*pgquery.FuncCall](n) {
			if name := sequenceArgument(f).GetAConst().GetSval(); name != nil && !yield(f, name) {
				return
			}
		}
	}
}

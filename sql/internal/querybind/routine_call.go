package querybind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/inline"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// routineCalls is the state of a binder's calls of routines. See bindenv.Calls for the mechanism.
type routineCalls struct {
	// described says that a call has been bound without running it.
	described bool
	// skipped says that the binder is within a query that never runs.
	skipped bool
	// columnNames has the name of the one OUT parameter of a function in FROM.
	columnNames map[*pgquery.FuncCall]string
	// outlines has the statement, and the one that it executes.
	outlines map[*pgquery.Node]*outline
}

// DescribesCalls reports whether the statement calls routines, and must be bound again to run them.
func (b *Binder) DescribesCalls() bool { return b.Scalar.routines.described }

// SkipCalls makes the binder run no routine until restore is called. It is for a query that is only described or explained.
func (b *Binder) SkipCalls(skip bool) (restore func()) {
	before := b.Scalar.routines.skipped
	b.Scalar.routines.skipped = before || skip
	return func() { b.Scalar.routines.skipped = before }
}

// SkipsCalls reports whether SkipCalls is in effect.
func (b *Binder) SkipsCalls() bool { return b.Scalar.routines.skipped }

// forEachRow is the error of a call that cannot run once for its statement.
func forEachRow(r *syntax.Reporter, o *catalog.Object, location int32) error {
	return r.Unsupported(location, "calling the PL/pgSQL %s for each row", o).
		WithHint("Write it with LANGUAGE sql, which is inlined, or call it in a FOR loop of a DO block. " +
			"If one result serves all rows, write (SELECT f(...)) or declare the function STABLE.")
}

// routineValue binds the call of a PL/pgSQL function.
func (b *inliner) routineValue(resolved inline.Call, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	o := resolved.Object
	isVolatile, hasRows := o.Function.Volatility == "volatile", c.Scope != nil && len(c.Scope.Relations) > 0 && f != c.entry
	switch {
	case o.IsProcedure():
		return nil, b.ErrorAt(sqlstate.WrongObjectType, f.Location, "%s is a procedure", o.Signature()).WithHint("To call a procedure, use CALL.")
	case o.Function.IsTrigger():
		return nil, b.ErrorAt(sqlstate.FeatureNotSupported, f.Location, "trigger functions can only be called as triggers")
	case !b.Scalar.isExecutedOnce(c):
		return nil, b.Unsupported(f.Location, "calling the PL/pgSQL %s in a definition", o).WithHint("Write it with LANGUAGE sql, which is inlined.")
	case isVolatile && (hasRows || len(c.lambdas) > 0 || !o.Function.Set && b.besideSet(f)):
		return nil, forEachRow(b.Reporter, o, f.Location)
	}
	if frame := b.Scalar.Columns.frame; frame != nil && isVolatile {
		frame.calledOnce, frame.calledAt = o, f.Location
	}
	call, e, err := b.runRoutine(resolved, f, c)
	if err != nil {
		return nil, err
	}
	if o.Function.Set {
		if e, err = b.Scalar.setOf(e, c, f.Location); err != nil {
			return nil, err
		}
		e = typecheck.Field(e, 0)
	}
	b.Types.Constructors.MarkRecord(e.Type())
	if call.Result.IsRecord() && b.Env.Variables == nil { // The client has been told the type before the fields were known.
		return b.Types.Convert(e, catalog.Text)
	}
	if f == c.entry && call.Result.Fields == nil && call.Result.Name != "" {
		if b.Scalar.routines.columnNames == nil {
			b.Scalar.routines.columnNames = map[*pgquery.FuncCall]string{}
		}
		b.Scalar.routines.columnNames[f] = call.Result.Name
	}
	return b.Types.Traits.Set(b.At(e, f.Location), typecheck.ColumnTraits(&catalog.Column{Type: e.Type(), Domain: call.Result.Domain})), nil
}

// CallProcedure binds CALL of a procedure that a user has defined, as the query of its OUT parameters. That is nil if it has none.
func (b *Binder) CallProcedure(f *pgquery.FuncCall) (*planner.Project, error) {
	candidates, err := b.Resolver.FindObjects(privilege.Function, syntax.Strings(f.Funcname), f.Location)
	if err != nil {
		return nil, err
	}
	c := &ExprContext{Scope: &Scope{}, Clause: "CALL arguments", Subqueries: true}
	args, names, err := b.Scalar.functions(c).NamedArguments(f)
	if err = cmp.Or(err, b.OnlyFields(f, "funcname", "args", "func_variadic", "funcformat")); err != nil {
		return nil, err
	}
	resolved, err := resolveAmongRoutines(candidates, f, args, names)
	if err != nil {
		return nil, b.WithLocation(err, f.Location)
	}
	if !resolved.IsProcedure() {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, f.Location, "%s is not a procedure", resolved.Signature()).WithHint("To call a function, use SELECT.")
	}
	call, row, err := b.Scalar.inliner.runRoutine(resolved, f, c)
	if err != nil || call.Result.Fields == nil {
		return nil, err
	}
	outputs := &planner.Project{Input: ir.OneRow()}
	for _, field := range fieldsOf(row, "") {
		outputs.Exprs, outputs.Names = append(outputs.Exprs, field.Expr), append(outputs.Names, field.Name)
	}
	return outputs, nil
}

// runRoutine returns the result of a call. That is NULL if the call is only described, or is not reached.
func (b *inliner) runRoutine(resolved inline.Call, f *pgquery.FuncCall, c *ExprContext) (*bindenv.RoutineCall, planner.Expr, error) {
	call := &bindenv.RoutineCall{Object: resolved.Object}
	if err := b.Resolver.UseObject(call.Object, f.Location); err != nil {
		return nil, nil, err
	}
	args, err := b.parameterArguments(resolved, f, c)
	if err == nil {
		err = b.callTypes(call, args, f.Location)
	}
	if err == nil && f == c.entry && call.Result.IsRecord() {
		err = b.declareRecord(call, c.record, f.Location)
	}
	if err != nil {
		return nil, nil, err
	}
	queries := make([]planner.Node, len(args))
	for i, p := range call.Function.Parameters() {
		queries[i], err = b.argumentQuery(call, p, &call.Types[i], args[i], f.Location)
		if err != nil {
			return nil, nil, err
		}
	}
	result, err := b.resultOf(call, queries, f)
	if err != nil {
		return nil, nil, err
	}
	if result == nil {
		result = &planner.Literal{DataType: call.Result.ValueType()}
		if call.Function.Set {
			result.DataType = bindenv.SetType(result.DataType)
		}
	}
	// A bare constant could get another type than the NULL that has described it.
	return call, &planner.Cast{Arg: new(*result), DataType: result.DataType}, nil
}

// declareRecord gives a call in FROM the fields of its column definition list.
func (b *inliner) declareRecord(call *bindenv.RoutineCall, record *arrow.StructType, location int32) error {
	if record == nil {
		return b.ErrorAt(sqlstate.SyntaxError, location, `a column definition list is required for functions returning "record"`).
			WithHint("Add one, as in AS t(id integer, name text).")
	}
	var fields []VariableType
	for _, f := range record.Fields() {
		fields = append(fields, b.TypeOfColumn(&catalog.Column{Name: f.Name, Type: f.Type}))
	}
	call.Result = RowOf(fields)
	return nil
}

// argumentQuery returns the query of an argument, or nil if the routine does not read it.
func (b *inliner) argumentQuery(call *bindenv.RoutineCall, p catalog.Parameter, t *VariableType, arg planner.Expr, location int32) (_ planner.Node, err error) {
	if arg == nil {
		return nil, nil
	}
	isRow := t.IsRecord() || t.Fields != nil
	switch {
	case !isRow && pgtypes.IsReference(t.Type) && b.Types.Aliases.References == nil: // The caller has no such types, so the routine looks the name up.
		arg, err = b.Types.DefaultToText(arg)
	case !typecheck.IsUntyped(arg) && isRow != (arg.Type().ID() == arrow.STRUCT) && !p.IsPolymorphic() && p.PseudoType != "":
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, location, "%s takes no argument of type %s", call.Object, catalog.TypeName(arg.Type()))
	case typecheck.IsUntyped(arg) && !t.IsRecord():
		arg, err = b.Types.ExplicitCast(arg, sqltype.Type{DataType: t.Type}, location)
	default: // The routine converts the value.
		arg, err = b.Types.DefaultToText(arg)
	}
	if err != nil || !p.Mode.IsInput() {
		return nil, err
	}
	query, err := b.queryOfValue(arg)
	if query == nil && err == nil {
		return nil, forEachRow(b.Reporter, call.Object, location)
	}
	return query, err
}

// queryOfValue returns a query that computes an expression, or nil if the expression depends on the rows of the statement.
func (b *inliner) queryOfValue(e planner.Expr) (planner.Node, error) {
	if ir.HasColumn(e) || typecheck.HasSet(e) || planner.ContainsExpr(e, isWindow) {
		return nil, nil
	}
	input, e, err := b.Decorrelator.Attach(ir.OneRow(), e)
	if err != nil {
		return nil, err
	}
	query := &planner.Project{Input: input, Exprs: []planner.Expr{e}, Names: []string{"value"}}
	if decorrelate.Correlated(query) || readsOuterRecursion(query) || readsStep(b.Build.WithOwnCTEs(query)) {
		return nil, nil
	}
	return query, nil
}

// resultOf runs a call, unless it has run before. It returns nil if the call is only described, or is not reached.
func (b *inliner) resultOf(call *bindenv.RoutineCall, queries []planner.Node, f *pgquery.FuncCall) (_ *planner.Literal, err error) {
	calls := b.Env.Calls
	if b.Statement().IsPrepare() && b.Statement().Tree.GetPrepareStmt() == nil { // EXECUTE binds the whole PREPARE.
		return nil, nil
	}
	if b.Scalar.routines.skipped {
		return nil, nil
	}
	if calls == nil {
		b.Scalar.routines.described = true
		return nil, nil
	}
	site := b.Scalar.outline().siteOf(f)
	result, known := calls.Results[site.key()]
	switch {
	case calls.Failure != nil:
		return nil, calls.Failure
	case site != nil && known:
		return result, nil
	case site == nil || calls.Runner == nil:
		return nil, b.Unsupported(f.Location, "calling the PL/pgSQL %s in this place", call.Object).WithHint("Call it in a statement of its own.")
	}
	if reached, err := b.isReached(site); err != nil || !reached {
		calls.Results[site.key()], calls.Failure = nil, err
		return nil, err
	}
	call.Args, call.Names = make([]*planner.Literal, len(queries)), writtenNames(call.Object, f)
	for i, query := range queries {
		if query == nil {
			continue
		}
		call.Args[i], err = b.valueOf(query)
		if err != nil {
			return nil, err
		}
	}
	calls.Failure = b.Resolver.Denied()
	if calls.Failure == nil {
		result, calls.Failure = calls.Runner.Call(b.Ctx, call)
	}
	calls.Results[site.key()] = result
	return result, calls.Failure
}

// valueOf runs a result of queryOfValue.
func (b *inliner) valueOf(query planner.Node) (value *planner.Literal, err error) {
	defer func() { b.Env.Calls.Failure = err }()
	if err := b.Resolver.Denied(); err != nil {
		return nil, err
	}
	dt := query.Schema().Field(0).Type
	clock := NewClock(b.Env.Session.TransactionTime, StatementTimeIn(b.Ctx)).InRoutine(bindenv.RoutineTime(b.Ctx))
	query, err = b.Substitute(b.Build.WithOwnCTEs(query), clock, func(p *planner.Param) (*planner.Literal, error) {
		if arguments := b.Env.Calls.Arguments; p.Ordinal <= len(arguments) {
			return arguments[p.Ordinal-1], nil
		}
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", p.Ordinal)
	})
	if err == nil {
		value, err = b.Env.Calls.Runner.Value(b.Ctx, query)
	}
	if err != nil {
		return nil, err
	}
	return &planner.Literal{Value: value.Value, DataType: dt}, nil
}

// checkCalledOnce refuses a correlated subquery that calls a volatile PL/pgSQL function. out may be nil.
func (f *frame) checkCalledOnce(r *syntax.Reporter, out *Output) error {
	if f.calledOnce != nil && (f.refs.ReadsColumns() || out != nil && decorrelate.Correlated(out.Node)) {
		return forEachRow(r, f.calledOnce, f.calledAt)
	}
	return nil
}

package querybind

import (
	"context"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/ir"
	"skein/sql/internal/jsonbind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// ExprBinder binds the scalar expressions of one statement. It passes each construct to the binder of its kind.
type ExprBinder struct {
	*syntax.Reporter
	Ctx     context.Context
	Env     *bindenv.Env
	Columns ColumnResolver
	session Session
	types   *typecheck.Checker
	build   *ir.Builder
	names   *Resolver

	aggregates aggregateBinder
	windows    windowBinder
	sublinks   sublinkBinder
	parts      partBinder
	inliner    *inliner // nil without a catalog
	routines   routineCalls

	bound int  // expressions so far
	Clock bool // an expression reads the time of execution
	sets  bool // an expression calls a set-returning function

	// KeywordsInBody is semantics.KeywordColumns for the body of a new function.
	KeywordsInBody bool
	// FunctionKeywords has the keywords that stay functions in spite of semantics.KeywordColumns.
	FunctionKeywords []string

	depth   int          // of the expressions that are being bound
	pending []operand    // their operands so far
	asText  textOperands // of the innermost one

	// picked has the column that each call of COLUMNS currently stands for.
	picked map[*pgquery.FuncCall]Target

	aliasUses []*pgquery.ColumnRef // whose expressions are being bound, innermost last

	MergeAction planner.Expr // merge_action(); nil outside the RETURNING of a MERGE
}

func newExprBinder(ctx context.Context, stmt *parse.Statement, session Session, tables bindenv.Catalog, params []arrow.DataType, subquery subqueryBinder) *ExprBinder {
	report := syntax.NewReporter(stmt)
	report.Semantics = session.Semantics().WithPart(semantics.Text&^semantics.NumericRules, report.Semantics) &^ semantics.KeywordColumns
	build := ir.NewBuilder(report)
	types := typecheck.New(report, build, session.Zone, params)
	env := bindenv.New(ctx, tables)
	b := &ExprBinder{Reporter: report, Ctx: ctx, Env: env, session: session, build: build, types: types, names: &Resolver{Reporter: report, Ctx: ctx, Env: env}}
	b.Columns = ColumnResolver{Reporter: report, names: b.names, types: types}
	types.Widening = session.widening
	if client := env.Session.Notices; client != nil {
		types.LostNames.Notice = client.Notice
	}
	types.Places.Checkable = func() bool { return env.Upgrade.Open(compat.NumericChecks) }
	types.Decimals.Available = env.Upgrade.Open(compat.Numerics) && !session.Semantics().Has(semantics.FixedScales)
	b.aggregates = aggregateBinder{Reporter: report, types: types, columns: &b.Columns, operands: b}
	b.windows = windowBinder{Reporter: report, types: types, aggregates: &b.aggregates, operands: b, constants: b}
	b.sublinks = sublinkBinder{Reporter: report, types: types, build: build, columns: &b.Columns, operands: b, bindSubquery: subquery}
	b.parts = partBinder{Reporter: report, types: types, step: b.step}
	return b
}

// OpenFrames reports whether a parameter decides a window frame.
func (b *ExprBinder) OpenFrames() bool { return b.windows.openFrames }

// ExprContext describes the position of an expression in its statement, and what is allowed there.
type ExprContext struct {
	Scope *Scope
	// aggregates collects aggregate calls; nil where they are not allowed.
	aggregates *aggregates
	// Clause names the place for errors, as in "WHERE".
	Clause string
	// windows says that window functions are allowed.
	windows bool
	// inWindow says that the aggregate being bound is a window function, whose argument reads the grouped rows.
	inWindow bool
	// named are the windows of the WINDOW clause.
	named []*pgquery.WindowDef
	// outputs is the SELECT whose output columns may be named here, or nil.
	outputs *Selection
	// aliases are the entries of the select list whose aliases may be named here.
	aliases []*pgquery.Node
	// ungrouped, unless nil, reports whether a column of FROM has no single value per group, so that an alias of the
	// same name hides it.
	ungrouped func(*planner.Column) bool
	// filters are conditions that PIVOT adds to the FILTER of each aggregate.
	filters []*pgquery.Node
	// boundFilter is one more such condition, or nil. It is tested first.
	boundFilter planner.Expr
	// Subqueries says that subqueries are allowed.
	Subqueries bool
	// Sets says that set-returning functions are allowed.
	Sets bool
	// entry is the call that is an entry of FROM, or nil.
	entry *pgquery.FuncCall
	// lambdas has the parameters of the enclosing lambdas, innermost last.
	lambdas []lambdaParameter
	// record is the column definition list of a function in FROM, or nil.
	record *arrow.StructType
	// stored says that the expression belongs to a definition, which is bound again without a catalog.
	stored bool
	// parametersFirst says that a function's parameter hides a column of its name.
	parametersFirst bool
	// noColumns, unless empty, forbids column references. It names the construct for the error.
	noColumns string
}

// Expr binds a scalar expression. The result may be untyped.
func (b *ExprBinder) Expr(n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	if err := b.step(1); err != nil {
		return nil, err
	}
	n = b.resolveKeyword(n, c)
	first, rounded := len(b.pending), b.types.Places.Rounded
	b.types.Places.Rounded = rounded || roundsOperands(n)
	b.depth++
	e, err := b.exprWithFileTimes(n, c)
	b.depth--
	parts := b.pending[first:]
	b.pending, b.types.Places.Rounded = b.pending[:first], rounded
	if err != nil {
		return nil, err
	}
	var before typecheck.Traits
	sets := b.Columns.groupingSets[c.Scope]
	if sets != nil && len(parts) == 1 {
		before = b.types.Traits.Of(parts[0].expr)
	}
	traits := traitRules{b.types.Traits, parts}
	categories, arrowType := traits.categories(&b.types.Orders, n, e), traits.arrowType(n, e)
	traits.derive(n, e)
	traits.deriveSeconds(b.Reporter, n, e)
	b.types.Orders.Set(b.types.Traits.SetArrowType(e, arrowType), categories)
	if sets != nil {
		sets.noteWritten(n, e)
		sets.noteSpelling(n, e, parts, before, b.types.Traits.Of(e))
	}
	if b.asText.has(n) {
		if e, err = b.releasedOperand(e, c); err != nil {
			return nil, err
		}
	}
	if b.depth > 0 {
		b.pending = append(b.pending, operand{n, e})
	}
	return e, nil
}

func (b *ExprBinder) expr(n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	if value := b.decidedValue(n); value != nil {
		return value, nil
	}
	switch e := n.GetNode().(type) {
	case *pgquery.Node_ColumnRef:
		if e, err := (lambdaBinder{b, c}).parameter(e.ColumnRef); e != nil || err != nil {
			return e, err
		}
		if e, err := b.routineVariable(e.ColumnRef, c); e != nil || err != nil {
			return e, err
		}
		if c.noColumns != "" || c.parametersFirst {
			if arg, err := b.namedArgument(e.ColumnRef, c); arg != nil || err != nil {
				return arg, err
			}
		}
		if c.noColumns != "" {
			return nil, b.ErrorAt(sqlstate.InvalidColumnReference, e.ColumnRef.Location, "%s must not refer to columns", c.noColumns)
		}
		if c.outputs != nil {
			if e, err := c.outputs.outputColumn(n, c); e != nil || err != nil {
				return e, err
			}
		}
		if e, err := b.hidingAlias(e.ColumnRef, c); e != nil || err != nil {
			return e, err
		}
		column, err := b.reference(e.ColumnRef, c)
		if err != nil {
			if member := jsonMember(b, e.ColumnRef, c); member != nil {
				return member, nil
			}
		}
		return column, err
	case *pgquery.Node_AIndirection:
		return b.indirection(e.AIndirection, c)
	case *pgquery.Node_AArrayExpr:
		return b.operators(c).Array(e.AArrayExpr, nil)
	case *pgquery.Node_RowExpr:
		return b.rowExpr(e.RowExpr, c)
	case *pgquery.Node_AConst:
		return b.constant(e.AConst)
	case *pgquery.Node_ParamRef:
		if b.names.inFunction() {
			return b.argument(int(e.ParamRef.Number), c, e.ParamRef.Location)
		}
		if e, err := b.numberedVariable(e.ParamRef, c); e != nil || err != nil {
			return e, err
		}
		return b.types.Params.Ref(e.ParamRef)
	case *pgquery.Node_AExpr:
		if pages := pageRange(b, e.AExpr, c); pages != nil {
			return pages, nil
		}
		operation, err := b.collated(e.AExpr)
		if err == nil {
			operation, err = b.info(c).ComparedOIDs(operation)
		}
		if err != nil {
			return nil, err
		}
		return b.operators(c).Operator(operation)
	case *pgquery.Node_BoolExpr:
		return b.boolExpr(e.BoolExpr, c)
	case *pgquery.Node_TypeCast:
		if jsonbind.IsPathType(e.TypeCast.TypeName) {
			return b.json(c).PathCast(e.TypeCast)
		}
		return b.typeCast(e.TypeCast, c)
	case *pgquery.Node_FuncCall:
		if column, ok := b.picked[e.FuncCall]; ok {
			return column.Expr, nil
		}
		call, err := b.withAllArguments(e.FuncCall)
		if err != nil {
			return nil, err
		}
		return b.repeatable(b.callOrSet(call, c))
	case *pgquery.Node_CaseExpr:
		return b.caseExpr(e.CaseExpr, c)
	case *pgquery.Node_CoalesceExpr:
		return b.variadic("coalesce", "COALESCE", e.CoalesceExpr.Args, e.CoalesceExpr.Location, c)
	case *pgquery.Node_MinMaxExpr:
		if e.MinMaxExpr.Op == pgquery.MinMaxOp_IS_GREATEST {
			return b.variadic("greatest", "GREATEST", e.MinMaxExpr.Args, e.MinMaxExpr.Location, c)
		}
		return b.variadic("least", "LEAST", e.MinMaxExpr.Args, e.MinMaxExpr.Location, c)
	case *pgquery.Node_NullTest:
		return b.nullTest(e.NullTest, c)
	case *pgquery.Node_BooleanTest:
		return b.booleanTest(e.BooleanTest, c)
	case *pgquery.Node_GroupingFunc:
		return b.aggregates.groupingFunc(e.GroupingFunc, c)
	case *pgquery.Node_SqlvalueFunction:
		return b.sqlValue(e.SqlvalueFunction, c)
	case *pgquery.Node_SubLink:
		return b.sublinks.sublink(e.SubLink, c)
	case *pgquery.Node_MultiAssignRef:
		return b.sublinks.assignedRow(e.MultiAssignRef, c)
	case *pgquery.Node_CollateClause:
		return b.collate(e.CollateClause, c)
	case *pgquery.Node_MergeSupportFunc:
		return b.mergeSupport(e.MergeSupportFunc)
	case *pgquery.Node_SetToDefault:
		return nil, b.ErrorAt(sqlstate.SyntaxError, e.SetToDefault.Location, "%s is not allowed here", strings.ToUpper(b.Statement().WordAt(e.SetToDefault.Location)))
	}
	if n.GetParam() != nil { // It is no form of SQL, but stands for the elements of a long list.
		return nil, b.Statement().ListTooLong(n)
	}
	return b.json(c).Syntax(n)
}

func (b *ExprBinder) exprs(nodes []*pgquery.Node, c *ExprContext) ([]planner.Expr, error) {
	nodes, err := b.Statement().Expand(b.Ctx, nodes)
	if err != nil {
		return nil, err
	}
	out := make([]planner.Expr, len(nodes))
	for i, n := range nodes {
		out[i], err = b.Expr(n, c)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (b *ExprBinder) boolExpr(e *pgquery.BoolExpr, c *ExprContext) (planner.Expr, error) {
	args, err := b.exprs(e.Args, c)
	if err != nil {
		return nil, err
	}
	name := "AND"
	switch e.Boolop {
	case pgquery.BoolExprType_OR_EXPR:
		name = "OR"
	case pgquery.BoolExprType_NOT_EXPR:
		name = "NOT"
	}
	for i, a := range args {
		args[i], err = b.types.ToBoolean(a, name)
		if err != nil {
			return nil, err
		}
	}
	switch name {
	case "AND":
		return b.build.Combine("and", args, e.Location), nil
	case "OR":
		return b.build.Combine("or", args, e.Location), nil
	}
	return b.build.Predicate("not", e.Location, args[0].Nullable(), args[0])
}

func (b *ExprBinder) nullTest(t *pgquery.NullTest, c *ExprContext) (planner.Expr, error) {
	arg, err := b.Expr(t.Arg, c)
	if err != nil {
		return nil, err
	}
	if arg, err = b.types.DefaultToText(arg); err != nil {
		return nil, err
	}
	name, ofRow := "is null", "fields_null"
	if t.Nulltesttype == pgquery.NullTestType_IS_NOT_NULL {
		name, ofRow = "is not null", "fields_not_null"
	}
	if b.types.Constructors.TestsFields(arg) {
		name = ofRow
	}
	return b.build.Predicate(name, t.Location, false, arg)
}

func (b *ExprBinder) booleanTest(t *pgquery.BooleanTest, c *ExprContext) (planner.Expr, error) {
	names := map[pgquery.BoolTestType]string{
		pgquery.BoolTestType_IS_TRUE:        "is true",
		pgquery.BoolTestType_IS_NOT_TRUE:    "is not true",
		pgquery.BoolTestType_IS_FALSE:       "is false",
		pgquery.BoolTestType_IS_NOT_FALSE:   "is not false",
		pgquery.BoolTestType_IS_UNKNOWN:     "is null",
		pgquery.BoolTestType_IS_NOT_UNKNOWN: "is not null",
	}
	name, ok := names[t.Booltesttype]
	if !ok {
		return nil, b.Unsupported(t.Location, "this test of a boolean")
	}
	arg, err := b.Expr(t.Arg, c)
	if err != nil {
		return nil, err
	}
	if arg, err = b.types.ToBoolean(arg, "IS TRUE and its like"); err != nil {
		return nil, err
	}
	return b.build.Predicate(name, t.Location, false, arg)
}

func (b *ExprBinder) typeCast(t *pgquery.TypeCast, c *ExprContext) (planner.Expr, error) {
	if e, err := b.info(c).ReferenceCast(t); e != nil || err != nil {
		return e, err
	}
	if e, err := castToDomain(b, t, c); e != nil || err != nil {
		return e, err
	}
	target, err := b.castTarget(t.TypeName, c)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedObject {
		if e, err := castToRow(b, t, c); e != nil || err != nil {
			return e, err
		}
	}
	if err != nil {
		return nil, err
	}
	if array := t.Arg.GetAArrayExpr(); array != nil && target.ID() == arrow.LIST && !pgtypes.IsVector(target.DataType) {
		return b.operators(c).Array(array, &target)
	}
	arg, err := b.Expr(t.Arg, c)
	if err != nil {
		return nil, err
	}
	location := t.Location
	if location < 0 {
		location = t.TypeName.Location
	}
	b.types.LostNames.CheckCast(arg, target.DataType)
	if e, err := castToMaps(b, arg, t.TypeName, target); e != nil || err != nil {
		return e, err
	}
	if e, err := duckbind.At(b.Reporter, b.types, location).Cast(arg, target); e != nil || err != nil {
		return e, err
	}
	e, err := b.types.ExplicitCast(arg, target, location)
	if err == nil && target.ID() == arrow.FLOAT64 && b.Semantics.Has(semantics.DuckDBExpressions) && b.Statement().WordAt(t.TypeName.Location) == "float" {
		b.types.DuckDB.NoteFloatCast(e)
	}
	return e, err
}

// castTarget resolves the type of a cast. A table's definition cannot use the types of the catalog.
func (b *ExprBinder) castTarget(name *pgquery.TypeName, c *ExprContext) (sqltype.Type, error) {
	if c.stored || b.Env.Info.Objects == nil {
		return sqltype.Resolve(b.Reporter, name)
	}
	return sqltype.ResolveValue(b.Reporter, name, b.postgresCatalog())
}

// postgresCatalog reports whether expressions see the catalog of a PostgreSQL session. A view or
// function sees Flight's, so that it means the same for each reader.
func (b *ExprBinder) postgresCatalog() bool {
	return b.Semantics.Has(semantics.PostgresCatalog) && b.names.view == nil
}

func (b *ExprBinder) collate(e *pgquery.CollateClause, c *ExprContext) (planner.Expr, error) {
	arg, err := b.Expr(e.Arg, c)
	if err != nil {
		return nil, err
	}
	return arg, sqltype.CheckCollation(b.Reporter, e.Collname, arg.Type(), e.Location)
}

// variadic binds COALESCE, GREATEST and LEAST, whose arguments share one type.
func (b *ExprBinder) variadic(name, shown string, nodes []*pgquery.Node, location int32, c *ExprContext) (planner.Expr, error) {
	args, err := b.exprs(nodes, c)
	if err != nil {
		return nil, err
	}
	categories := b.types.Orders.Shared(args...)
	if args, _, err = b.types.UnifyBranches(shown, args); err != nil {
		return nil, err
	}
	if categories != "" && name != "coalesce" {
		return b.types.Orders.Choose(args, categories, func(keys []planner.Expr) (planner.Expr, error) { return b.types.Call(name, keys, location) })
	}
	return b.types.Call(name, args, location)
}

// caseExpr binds both forms of CASE as the searched one.
func (b *ExprBinder) caseExpr(e *pgquery.CaseExpr, c *ExprContext) (planner.Expr, error) {
	shared := b.types.Let()
	var subject planner.Expr
	var err error
	if e.Arg != nil {
		if subject, err = b.Expr(e.Arg, c); err != nil {
			return nil, err
		}
		if subject, err = b.types.DefaultToText(subject); err != nil {
			return nil, err
		}
		subject = shared.Share(subject, len(e.Args))
	}
	out := &planner.Case{Whens: make([]planner.When, len(e.Args))}
	results := make([]planner.Expr, len(e.Args)+1)
	for i, n := range e.Args {
		when := n.GetCaseWhen()
		out.Whens[i].Cond, err = b.whenCondition(subject, when, c)
		if err != nil {
			return nil, err
		}
		results[i], err = b.Expr(when.Result, c)
		if err != nil {
			return nil, err
		}
	}
	last := len(e.Args)
	if e.Defresult == nil {
		results[last] = b.At(typecheck.UntypedNull(), e.Location)
	} else {
		results[last], err = b.Expr(e.Defresult, c)
		if err != nil {
			return nil, err
		}
	}
	converted, common, err := b.types.UnifyBranches("CASE", results)
	if err != nil {
		return nil, err
	}
	for i := range out.Whens {
		out.Whens[i].Then = converted[i]
	}
	out.Else, out.DataType = converted[last], common
	return shared.Around(b.At(out, e.Location)), nil
}

func (b *ExprBinder) whenCondition(subject planner.Expr, when *pgquery.CaseWhen, c *ExprContext) (planner.Expr, error) {
	cond, err := b.Expr(when.Expr, c)
	if err != nil {
		return nil, err
	}
	if subject != nil {
		return b.types.Operators.Compare("=", subject, cond, when.Location)
	}
	return b.types.ToBoolean(cond, "CASE/WHEN")
}

// Constants binds expressions that must not name columns. The results may be untyped.
func (b *ExprBinder) Constants(nodes []*pgquery.Node, what string) ([]planner.Expr, error) {
	return b.exprs(nodes, &ExprContext{Scope: &Scope{}, Clause: what, noColumns: what})
}

// ConstantExpr binds an expression that must not refer to columns, and converts it to a type.
func (b *ExprBinder) ConstantExpr(n *pgquery.Node, dt arrow.DataType, what string) (planner.Expr, error) {
	return b.typedExpr(n, dt, &ExprContext{Scope: &Scope{}, Clause: what, noColumns: what})
}

// typedExpr binds the operand of a clause that takes one type.
func (b *ExprBinder) typedExpr(n *pgquery.Node, dt arrow.DataType, c *ExprContext) (planner.Expr, error) {
	e, err := b.Expr(n, c)
	if err != nil {
		return nil, err
	}
	if !typecheck.IsUntyped(e) && !sqltype.Implicit(e.Type(), dt) && !(sqltype.IsNumber(e.Type()) && sqltype.IsNumber(dt)) {
		return nil, b.ErrorAt(sqlstate.DatatypeMismatch, syntax.Location(n), "%s must be of type %s, not %s", c.Clause, sqltype.JoinNames(dt), sqltype.JoinNames(e.Type()))
	}
	return b.types.Convert(e, dt)
}

// constant binds a constant of the grammar. Strings and NULL are untyped.
func (b *ExprBinder) constant(c *pgquery.A_Const) (planner.Expr, error) {
	if c.Isnull {
		return b.At(typecheck.UntypedNull(), c.Location), nil
	}
	switch v := c.Val.(type) {
	case *pgquery.A_Const_Ival:
		return b.At(&planner.Literal{Value: int64(v.Ival.Ival), DataType: catalog.Integer}, c.Location), nil
	case *pgquery.A_Const_Boolval:
		return b.At(&planner.Literal{Value: v.Boolval.Boolval, DataType: catalog.Boolean}, c.Location), nil
	case *pgquery.A_Const_Sval:
		return b.At(typecheck.UntypedString(v.Sval.Sval), c.Location), nil
	case *pgquery.A_Const_Fval:
		l, ok := sqltype.ParseNumber(v.Fval.Fval)
		if (!ok || sqltype.IsFloat(l.DataType)) && b.types.Decimals.OwnScales() {
			return b.types.Decimals.Constant(v.Fval.Fval, c.Location)
		}
		if !ok {
			if float := b.types.DuckDB.LongConstant(v.Fval.Fval); float != nil {
				return b.At(float, c.Location), nil
			}
			return nil, b.ErrorAt(sqlstate.NumericOutOfRange, c.Location,
				"the number %s has more than %d digits", v.Fval.Fval, catalog.MaxDecimalPrecision).
				WithHint("Write it with an exponent or as a string cast to double precision.")
		}
		b.types.DuckDB.NoteConstant(l, v.Fval.Fval)
		return b.At(l, c.Location), nil
	}
	return nil, b.Unsupported(c.Location, "a bit string constant")
}

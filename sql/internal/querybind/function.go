package querybind

import (
	"cmp"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/inline"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

const (
	// maxCallDepth bounds the functions that call each other in a chain.
	maxCallDepth = 32
	// maxInnerCalls bounds the calls that one call expands to.
	maxInnerCalls = 4096
)

// inliner binds the calls of SQL functions in one statement.
type inliner struct {
	*Binder
	parsed map[catalog.ObjectID]*parse.Statement
	bodies []inline.Call // the distinct bodies that have subqueries
	// builtIn caches the calls that have resolved to a built-in function. Without it, nested calls would take
	// exponential time.
	builtIn map[*pgquery.FuncCall]bool
	probed  map[string]bool // the results of isBuiltIn, by signature
	// stored has the functions that the statement's definitions call, by the locations of the calls.
	stored map[int32]*catalog.Object
	// depth counts the bodies that are being bound, and inner the calls within the outermost one.
	depth, inner int
	// tableMacros counts the bodies of table macros that have been bound.
	tableMacros int
	// live is set if the statement is a live default.
	live *liveDefault
}

// callScope is the scope of a stored function's body.
func (b *inliner) callScope(call inline.Call) *ViewScope {
	body, outer := &call.Function.Body, b.Resolver.view
	inStatement := outer == nil && !b.Statement().IsStored() && !syntax.DefinesExpressions(b.Reporter)
	if call.Function.Macro && definesView(b.Statement()) { // The first pass over a new view must find what its readers will.
		inStatement = false
	}
	var trusted []string
	if outer != nil && call.Function.Macro {
		trusted = outer.trusted
	}
	return &ViewScope{
		Sources: body.Sources, Objects: body.Objects, Lakes: body.Lakes, View: b.Resolver.caller, call: &call, trusted: trusted,
		calledByClient: inStatement || outer != nil && outer.calledByClient,
		Defining:       call.Function.Macro, late: call.Function.Macro,
	}
}

// DefineBody checks the body of a new function, and records in it what its names mean.
func (b *Binder) DefineBody(o *catalog.Object) error {
	scope, body := &ViewScope{Defining: true, call: trialCall(o)}, &o.Function.Body
	if _, err := b.Scalar.inliner.rows(scope, -1); err != nil {
		return err
	}
	if scope.Temporary {
		return b.Unsupported(-1, "reading a temporary relation in a function")
	}
	slices.SortFunc(scope.Sources, func(a, b catalog.ViewSource) int { return a.Offset - b.Offset })
	body.Sources, body.Objects, body.Lakes = scope.Sources, scope.Objects, scope.Lakes
	return nil
}

// inBody runs bind on the body of a function, which sees nothing of the statement around it.
func (b *inliner) inBody(scope *ViewScope, location int32, bind func(*pgquery.SelectStmt) error) (err error) {
	call := scope.call
	b.inner++
	if b.depth == 0 {
		b.inner = 0
	}
	if b.depth == maxCallDepth || b.inner > maxInnerCalls {
		return b.ErrorAt(sqlstate.ProgramLimitExceeded, location, "a function expands to more than %d calls, or to more than %d levels of them", maxInnerCalls, maxCallDepth).
			WithHint("Functions are inlined. Let them call fewer other functions.")
	}
	stmt := b.parsed[call.ID]
	if stmt == nil || call.Function.Unresolved && !call.Function.Macro { // resolveBody may have replaced the text.
		if stmt, err = parseQuery(call.Function.Body.Query); err != nil {
			return err
		}
		if schema := call.Function.SequenceSchema(); schema != "" {
			qualifySequences(stmt.Tree, schema)
		}
		if b.parsed == nil {
			b.parsed = map[catalog.ObjectID]*parse.Statement{}
		}
		b.parsed[call.ID] = stmt
	}
	leaveDefiner := func(err error) error { return err }
	if call.Function.Definer {
		if leaveDefiner, err = b.enterDefiner(scope, location); err != nil {
			return err
		}
	}
	if call.Function.Macro {
		defer b.enterMacroPath(scope)()
	}
	leave := b.enterStored(stmt, scope, call.Function.Body.NumericRules)
	b.depth++
	err = bind(stmt.Tree.GetSelectStmt())
	b.depth--
	leave()
	err = leaveDefiner(err)
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok && (!scope.Defining || scope.late) {
		if cause.Detail == "" {
			cause = cause.WithDetail("The error is in the body of %s.", call.Object)
		}
		return cause.At(b.Statement().Position(location))
	}
	return err
}

// query binds a body with the names and types of the function's results.
func (b *inliner) query(call *inline.Call, stmt *pgquery.SelectStmt) (*planner.Project, error) {
	if call.Function.Macro {
		return b.macroRows(stmt)
	}
	p := &planner.Project{}
	var wanted []arrow.DataType
	for _, r := range call.Function.Results {
		wanted, p.Names = append(wanted, r.Type), append(p.Names, cmp.Or(r.Name, call.Name))
	}
	out, err := b.SelectStmt(stmt, wanted)
	if err != nil {
		return nil, err
	}
	p.Input = out.Node
	if !call.Function.Set {
		p.Input, err = b.Build.FirstRow(out.Node)
		if err != nil {
			return nil, err
		}
	}
	p.Exprs, err = resultsOf(b.Scalar, call, ir.Identity(p.Input).Exprs[:len(out.Fields)])
	return p, err
}

// rows binds a body as a FROM entry. The arguments are copyable and read no column of their own query.
func (b *inliner) rows(scope *ViewScope, location int32) (node planner.Node, err error) {
	err = b.inBody(scope, location, func(stmt *pgquery.SelectStmt) (err error) {
		node, err = b.query(scope.call, stmt)
		return err
	})
	if guard := scope.call.Guard(); guard != nil && err == nil {
		return b.Decorrelator.Filter(node, guard)
	}
	return node, err
}

// value inlines a call into an expression.
func (b *inliner) value(call inline.Call, c *ExprContext, location int32) (e planner.Expr, err error) {
	if call.Function.Macro {
		return b.macroValue(call, c, location)
	}
	hasSet := slices.ContainsFunc(call.Args, typecheck.HasSet)
	var failures []planner.Expr
	if call.Function.Definer {
		if failures, err = b.shieldArguments(&call); err != nil {
			return nil, err
		}
	}
	call = call.WithPlaceholders(b.Scalar.Columns.mayBeNulled(c.Scope))
	err = b.inBody(b.callScope(call), location, func(stmt *pgquery.SelectStmt) (err error) {
		if e, err = b.plainBody(&call, stmt); e == nil && err == nil {
			e, err = b.subqueryBody(&call, stmt)
		}
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case !decorrelate.HasSubquery(e):
	case !c.Subqueries:
		return nil, b.Unsupported(location, "%s, which runs a query, in %s", call.Object, c.Clause)
	case c.stored && (b.Decorrelator.HasVolatileSubquery(e) || decorrelate.Varies(call.Substitute(e))):
		return nil, b.Unsupported(location, "%s, which both runs a query and calls a volatile function, in %s", call.Object, c.Clause).
			WithHint("The query runs once for a statement. Call the volatile function outside it, in the default itself.")
	case hasSet:
		return nil, b.Unsupported(location, "a set-returning function as an argument of %s, which runs a query,", call.Object).WithHint("Move it to FROM.")
	case (len(c.Scope.Columns) > 0 || b.Scalar.Columns.frame != nil || len(b.Scalar.aliasUses) > 0) && b.Decorrelator.HasVolatileSubquery(e):
		return nil, b.volatileForEachRow(call, location)
	default:
		if !slices.ContainsFunc(b.bodies, call.SameBody) {
			b.bodies = append(b.bodies, call)
		}
		decorrelate.MarkBody(e, slices.IndexFunc(b.bodies, call.SameBody))
		if call.Function.Definer {
			e = sealed(e)
		}
	}
	if guard := call.Guard(); guard != nil {
		e = &planner.Case{Whens: []planner.When{{Cond: guard, Then: e}}, Else: &planner.Literal{DataType: e.Type()}, DataType: e.Type()}
	}
	if e, err = afterArgumentTests(b.Scalar, call, e); err != nil {
		return nil, err
	}
	e = call.Substitute(e)
	for _, failure := range failures {
		e = planner.UnlessError(e, failure)
	}
	if b.live != nil && c.stored && decorrelate.HasSubquery(e) {
		if e, err = b.live.evaluate(call, e); err != nil {
			return nil, err
		}
	}
	e = b.At(e, location)
	if err := b.Scalar.step(inline.Size(e)); err != nil || !call.Function.Set {
		return e, err
	}
	return b.Scalar.setOf(e, c, location)
}

func (b *inliner) volatileForEachRow(call inline.Call, location int32) error {
	return b.Unsupported(location, "calling %s, whose query has a volatile function, for each row", call.Object).
		WithHint("Pass the volatile value as an argument.")
}

// plainBody binds a body that is one expression. It returns nil for any other.
func (b *inliner) plainBody(call *inline.Call, stmt *pgquery.SelectStmt) (planner.Expr, error) {
	if call.Function.Set || len(stmt.TargetList) != 1 || b.OnlyFields(stmt, "target_list", "limit_option") != nil {
		return nil, nil
	}
	n := stmt.TargetList[0].GetResTarget().Val
	if syntax.EndsInStar(n) {
		return nil, nil
	}
	c := &ExprContext{Scope: &Scope{}, Clause: "SELECT", aggregates: &aggregates{}, Sets: true, Subqueries: true, windows: true}
	e, err := b.Scalar.Expr(n, c)
	if err != nil || len(c.aggregates.calls) > 0 || typecheck.HasSet(e) || planner.ContainsExpr(e, isWindow) {
		return nil, err
	}
	results, err := resultsOf(b.Scalar, call, []planner.Expr{e})
	if err != nil {
		return nil, err
	}
	return results[0], nil
}

// subqueryBody binds a body as a subquery. Several results become a row, and a set becomes an array.
func (b *inliner) subqueryBody(call *inline.Call, stmt *pgquery.SelectStmt) (planner.Expr, error) {
	out, outer, err := b.Scalar.Columns.nested(&ExprContext{Scope: &Scope{}}, func() (*Output, error) {
		p, err := b.query(call, stmt)
		if err != nil {
			return nil, err
		}
		if len(p.Exprs) > 1 {
			row, err := b.Types.Row(p.Exprs, p.Names, -1)
			if err != nil {
				return nil, err
			}
			p.Exprs, p.Names = []planner.Expr{row}, []string{call.Name}
		}
		return &Output{Node: p, Fields: p.Schema().Fields()}, b.countReference(-1)
	})
	switch {
	case err != nil:
		return nil, err
	case call.Function.Set:
		return b.Scalar.sublinks.arraySubquery(out, outer, -1)
	}
	return decorrelate.Scalar(out.Node, outer, out.Fields[0].Type), nil
}

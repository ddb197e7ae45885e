package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/inline"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// A macro is inlined like a function, with two differences. Its arguments are written into the body unconverted, so the body
// may aggregate them. And each call resolves the names of the body: as the client's own, if the client makes the call, and
// otherwise on the macro's search path, because a session must not change what a view reads.

// inMacro reports whether the text that is being bound is the body of a macro.
func (b *Resolver) inMacro() bool { return b.inFunction() && b.view.call.Function.Macro }

// macroTrusts reports whether an object belongs to the owner of the macro that is being bound. Another role could create an
// object that a name in the body then means, and so run its code with the privileges of a view's or a function's owner.
func (b *Resolver) macroTrusts(acl *privilege.ACL) bool {
	return acl.OwnerName() == b.view.call.ACL.OwnerName()
}

func definesView(s *parse.Statement) bool {
	return s.Tree.GetViewStmt() != nil || s.Tree.GetCreateTableAsStmt().GetObjtype() == pgquery.ObjectType_OBJECT_MATVIEW
}

// enterMacroPath makes names resolve as they must in the scope of a macro's body, until leave is called.
func (b *inliner) enterMacroPath(scope *ViewScope) (leave func()) {
	paths, path := b.Env.Session.Path, scope.call.Function.SearchPath
	if scope.calledByClient && b.Resolver.definer == nil || scope.call.Temporary != nil || paths == nil {
		return func() {}
	}
	if path == nil {
		path = []string{catalog.DefaultSchema}
	}
	outer := *b.Env
	*b.Env = *bindenv.New(b.Ctx, paths.WithSearchPath(path))
	return func() { *b.Env = outer }
}

// macroValue inlines a scalar macro. Its aggregates, windows and sets belong to the calling query.
func (b *inliner) macroValue(call inline.Call, c *ExprContext, location int32) (e planner.Expr, err error) {
	if call.Function.Set {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, location, "%s returns a table, and must be an entry of FROM", call.Object)
	}
	// The body cannot name the parameters of the caller's lambdas, but its own must get other numbers.
	inner := &ExprContext{
		Scope: &Scope{}, Clause: c.Clause, aggregates: c.aggregates, windows: c.windows, inWindow: c.inWindow,
		Subqueries: c.Subqueries, Sets: c.Sets, stored: c.stored, noColumns: c.noColumns,
		lambdas: slices.Repeat([]lambdaParameter{{aliasDepth: -1}}, len(c.lambdas)),
	}
	if len(c.filters) > 0 || c.boundFilter != nil { // The conditions of PIVOT name columns that the body cannot see.
		inner.aggregates, inner.Clause = nil, "a macro of PIVOT"
	}
	if sets := b.Scalar.Columns.groupingSets; sets[c.Scope] != nil {
		sets[inner.Scope] = sets[c.Scope]
	}
	if b.Scalar.Columns.frame != nil && decorrelate.OnlyOuter(call.Args) { // An aggregate of such arguments would belong to the outer query.
		inner.aggregates, inner.Clause = nil, "a macro whose arguments all come from an outer query"
	}
	err = b.inBody(b.callScope(call), location, func(stmt *pgquery.SelectStmt) (err error) {
		e, err = b.Scalar.Expr(stmt.TargetList[0].GetResTarget().Val, inner)
		return err
	})
	if err != nil {
		return nil, err
	}
	return b.At(e, location), nil
}

// macroRows binds the body of a table macro, with the columns that its query has.
func (b *inliner) macroRows(stmt *pgquery.SelectStmt) (*planner.Project, error) {
	out, err := b.SelectStmt(stmt, nil)
	if err != nil {
		return nil, err
	}
	b.tableMacros++
	p := &planner.Project{Input: out.Node}
	for i, f := range out.Fields {
		p.Exprs, p.Names = append(p.Exprs, planner.ColumnOf(out.Node.Schema(), i)), append(p.Names, f.Name)
	}
	return p, nil
}

// checkMacroArgument refuses an argument that cannot stand where the body of a macro uses it.
func (b *ExprBinder) checkMacroArgument(value planner.Expr, c *ExprContext, location int32) error {
	if b.Columns.frame != nil { // The argument belongs to an outer query.
		if typecheck.HasSet(value) {
			return b.Unsupported(location, "a set-returning function as an argument that a subquery reads").WithHint("Move it to FROM.")
		}
		return nil
	}
	isAggregate := func(e planner.Expr) bool { return followsGrouping(e) && !isWindow(e) }
	switch {
	case c.aggregates == nil && planner.ContainsExpr(value, isAggregate):
		return b.ErrorAt(sqlstate.GroupingError, location, "aggregate functions are not allowed in %s", c.Clause)
	case !c.windows && planner.ContainsExpr(value, isWindow):
		return b.ErrorAt(sqlstate.WindowingError, location, "window functions are not allowed in %s", c.Clause)
	case !c.Subqueries && decorrelate.HasSubquery(value):
		return b.Unsupported(location, "a subquery in %s", c.Clause)
	case typecheck.HasSet(value):
		return b.checkSetAllowed(c, location)
	}
	return nil
}

// MacroDefault binds the default of a macro's parameter, under the semantics of its body.
func MacroDefault(b *Binder, f *catalog.Function, p *catalog.Column) (planner.Expr, error) {
	text := semantics.Mark(p.Default, semantics.Marked(f.Body.Query))
	return BindStored(b.Ctx, WithNumerics(b.Session, f.Body.NumericRules), text, nil, func(own *ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		own.Open = b.Open // The default becomes part of the caller's plan.
		e, err := own.Expr(n, &ExprContext{Scope: &Scope{}, Clause: "the default of a parameter", noColumns: "the default of a parameter"})
		b.Scalar.Clock = b.Scalar.Clock || own.Clock
		if err != nil || inline.TakesAny(p) {
			return e, err
		}
		return inline.Convert(own.types, e, p.Type, -1)
	})
}

// completeMacroCall converts the arguments that have a declared type, and adds the defaults.
func (b *inliner) completeMacroCall(call *inline.Call, location int32) (err error) {
	if view := b.Resolver.view; view != nil && view.Defining && !view.late && (view.Policy || b.Resolver.definer != nil) {
		return b.Unsupported(location, "%s, which is a macro, in a policy or a SECURITY DEFINER function", call.Object).
			WithHint("A new table or function could change what its names mean. Write a function with types.")
	}
	for i, p := range call.Function.Params {
		if call.Args[i] == nil {
			call.Args[i], err = MacroDefault(b.Binder, call.Function, &p)
		} else if !inline.TakesAny(&p) {
			call.Args[i], err = inline.Convert(b.Types, call.Args[i], p.Type, location)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hidesBuiltIn reports whether a macro wins over a function of PostgreSQL with its name, as it does in DuckDB. Another role's
// macro does not, because it could then change the meaning of any query.
func (b *inliner) hidesBuiltIn(o *catalog.Object) bool {
	isOwn := b.Session.User == "" || b.Session.User == privilege.Shown(o.ACL.OwnerName())
	if r := b.Resolver; r.inMacro() && !r.view.calledByClient { // A view means the same for each reader.
		isOwn = r.macroTrusts(o.ACL)
	}
	return o.IsMacro() && isOwn && b.Follows(semantics.DuckDBFunctions)
}

// CheckMacroNames binds the body of a new macro with NULL for each argument. It reports only a missing table or column, because
// other errors may be due to those arguments.
func CheckMacroNames(b *Binder, o *catalog.Object) error {
	call := inline.Call{Object: o}
	for range o.Function.Params {
		call.Args = append(call.Args, typecheck.UntypedNull())
	}
	scope := b.Scalar.inliner.callScope(call)
	err := b.Scalar.inliner.inBody(scope, -1, func(stmt *pgquery.SelectStmt) error {
		_, err := b.SelectStmt(stmt, nil)
		return err
	})
	stmt, _ := parseQuery(o.Function.Body.Query) // If that fails, err has another code.
	if code := sqlstate.CodeOf(err); code != sqlstate.UndefinedTable && code != sqlstate.UndefinedColumn || readsFieldsOfArguments(stmt, o.Function) {
		return nil
	}
	return err
}

// readsFieldsOfArguments reports whether the names in the body of a macro may depend on its arguments.
func readsFieldsOfArguments(body *parse.Statement, f *catalog.Function) bool {
	isParameter := func(name string) bool {
		return slices.ContainsFunc(f.Params, func(p catalog.Column) bool { return p.Name == name })
	}
	hasFields := func(ref *pgquery.ColumnRef) bool {
		return len(ref.Fields) > 1 && isParameter(ref.Fields[0].GetString_().GetSval())
	}
	return len(f.Params) > 0 && (slices.ContainsFunc(parse.FindAll[*pgquery.ColumnRef](body.Tree), hasFields) || body.MayCallColumns() ||
		len(parse.FindAll[*pgquery.A_Indirection](body.Tree))+len(parse.FindAll[*pgquery.RangeFunction](body.Tree)) > 0)
}

// MacroNames returns the relations, functions and types that the body of a macro may name, as pairs of a schema and a name. The
// schema is "" for a name on the search path.
func MacroNames(f *catalog.Function) (names [][2]string) {
	body, err := parseQuery(f.Body.Query)
	if err != nil { // Each call reports that.
		return nil
	}
	for _, r := range parse.FindAll[*pgquery.RangeVar](body.Tree) {
		names = append(names, [2]string{r.Schemaname, r.Relname})
	}
	add := func(parts []*pgquery.Node) {
		name := [2]string{"", lastName(parts)}
		if len(parts) > 1 {
			name[0] = lastName(parts[:len(parts)-1])
		}
		names = append(names, name)
	}
	for _, call := range parse.FindAll[*pgquery.FuncCall](body.Tree) {
		add(call.Funcname)
	}
	for _, t := range parse.FindAll[*pgquery.TypeName](body.Tree) {
		add(t.Names)
	}
	return names
}

package querybind

import (
	"cmp"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/infobind"
	"skein/sql/internal/inline"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// userCall binds the call of a SQL function in an expression. It returns nil for another call.
func (b *ExprBinder) userCall(f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	if b.inliner == nil {
		return nil, nil
	}
	call, err := b.inliner.resolveCall(f, c)
	if call == nil || err != nil {
		return nil, err
	}
	if call.IsRoutine() {
		return b.inliner.routineValue(*call, f, c)
	}
	defer b.names.enterCall(f, call, b.Columns.frame == nil || readsRow(call))() // An uncorrelated subquery runs once.
	return b.inliner.value(*call, c, f.Location)
}

// resolveCall finds the SQL function of a call and converts the arguments. It returns nil if there is no such function,
// or if a built-in function accepts the arguments and takes precedence.
func (b *inliner) resolveCall(f *pgquery.FuncCall, c *ExprContext) (*inline.Call, error) {
	candidates, err := b.Resolver.FindObjects(privilege.Function, syntax.Strings(f.Funcname), f.Location)
	if len(candidates) == 0 || err != nil || b.builtIn[f] {
		return nil, err
	}
	if s := b.Statement(); s.Offset(f.Location) == s.Offset(f.Location+1) {
		return nil, nil // A dialect rewrite has inserted this call, possibly at the offset of a call that the user wrote.
	}
	rewind := b.Scalar.Columns.frame.mark()
	args, names, err := b.Scalar.functions(c).NamedArguments(f)
	if err != nil {
		return nil, err
	}
	if len(candidates) > 1 {
		b.Types.Params.NoteOverloaded(args)
	}
	call, err := resolveAmongRoutines(candidates, f, args, names)
	plain := f.Over == nil && !f.AggStar && !f.AggDistinct && f.AggFilter == nil && f.AggOrder == nil
	overrides := plain && sqlstate.CodeOf(err) != sqlstate.UndefinedFunction && !inline.IsPostgresName(candidates[0].Name)
	overrides = overrides || plain && err == nil && (b.hidesBuiltIn(call.Object) || !call.IsMacro() && b.Resolver.beatsBuiltIn(call, names))
	if pinned := b.Resolver.view != nil && !b.Resolver.view.Defining; !pinned && !overrides && b.isBuiltIn(f, args, names, plain && err == nil) {
		if b.builtIn == nil {
			b.builtIn = map[*pgquery.FuncCall]bool{}
		}
		b.builtIn[f] = true
		rewind() // The arguments are bound again, possibly as those of an outer query's aggregate.
		return nil, nil
	}
	switch {
	case err != nil:
		return nil, b.WithLocation(err, f.Location)
	case !plain:
		return nil, b.ErrorAt(sqlstate.WrongObjectType, f.Location, "%s is not an aggregate or a window function", call.Object)
	case call.IsRoutine():
		return &call, b.OnlyFields(f, "funcname", "args", "func_variadic")
	case c.stored:
		if b.stored == nil {
			b.stored = map[int32]*catalog.Object{}
		}
		b.stored[f.Location] = call.Object
	}
	if call.IsMacro() {
		return &call, cmp.Or(b.completeMacroCall(&call, f.Location), b.OnlyFields(f, "funcname", "args"), b.Resolver.UseObject(call.Object, f.Location))
	}
	if call.Function.Unresolved {
		call.Object, err = resolveBody(b.Binder, call.Object, f.Location)
		if err != nil {
			return nil, err
		}
	}
	for i, p := range call.Function.Params {
		converts := p.Domain != nil && (call.Args[i] == nil || !hasDomain(b.Scalar, call.Args[i], p.Domain))
		if call.Args[i] == nil {
			call.Args[i], err = b.defaultArgument(&p)
		} else {
			call.Args[i], err = inline.Convert(b.Types, call.Args[i], p.Type, f.Location)
		}
		if err == nil && converts {
			call.Args[i], err = domainArgument(b.Scalar, &call, i, f.Location)
		}
		if err != nil {
			return nil, err
		}
	}
	return &call, cmp.Or(b.OnlyFields(f, "funcname", "args"), b.Resolver.UseObject(call.Object, f.Location))
}

func (b *inliner) defaultArgument(p *catalog.Column) (e planner.Expr, err error) {
	session := b.Session
	if d := b.Resolver.definer; d != nil && d.reader != nil {
		as := infobind.Caller{User: session.User, Login: session.Login}.As(privilege.Shown(d.ACL.OwnerName()))
		session.User, session.Login = as.User, as.Login
	}
	if arrow.IsDecimal(p.Type.ID()) { // The default keeps its digits.
		session = WithNumerics(session, p.NumericRules)
		e, err = BindStored(b.Ctx, session, p.Default, nil, func(b *ExprBinder, n *pgquery.Node) (planner.Expr, error) {
			e, err := b.Expr(n, &ExprContext{Scope: &Scope{}})
			if err != nil {
				return nil, err
			}
			return inline.Convert(b.types, e, p.Type, -1)
		})
	} else {
		e, err = StoredDefault(b.Ctx, session, p)
	}
	b.Scalar.Clock = b.Scalar.Clock || err == nil && planner.HasParams(e)
	return e, err
}

// isBuiltIn reports whether a built-in function accepts the arguments of a call. To find out, a binder without a
// catalog binds the call with parameters of the same types. DuckDB's forms such as max(x, n) do not count if the user's
// function fits.
func (b *inliner) isBuiltIn(f *pgquery.FuncCall, args []planner.Expr, names []string, fits bool) bool {
	probe := &pgquery.FuncCall{Funcname: f.Funcname, AggStar: f.AggStar, Location: -1}
	types := make([]arrow.DataType, len(args))
	for i, a := range args {
		if !typecheck.IsUntyped(a) {
			types[i] = a.Type()
		}
		n := pgquery.MakeParamRefNode(int32(i+1), -1)
		if names[i] != "" {
			n = &pgquery.Node{Node: &pgquery.Node_NamedArgExpr{NamedArgExpr: &pgquery.NamedArgExpr{Name: names[i], Arg: n}}}
		}
		probe.Args = append(probe.Args, n)
	}
	if name, _ := b.Scalar.functionName(f); windowFuncs[name] != "" {
		return f.Over != nil || f.AggWithinGroup
	}
	signature := fmt.Sprintf("%q %q %v %v %v", syntax.Strings(f.Funcname), names, types, f.AggStar, fits)
	if b.probed == nil {
		b.probed = map[string]bool{}
	}
	if _, known := b.probed[signature]; !known {
		trial, yields := newExprBinder(b.Ctx, b.Statement(), b.Session, nil, types, nil), false
		trial.OnNewForm = func() { yields = fits }
		_, err := trial.callOrSet(probe, &ExprContext{Scope: &Scope{}, aggregates: &aggregates{}, Sets: true})
		b.probed[signature] = sqlstate.CodeOf(err) != sqlstate.UndefinedFunction && !yields
	}
	return b.probed[signature]
}

package querybind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/inline"
	"skein/sqlstate"
)

// resolveAmongRoutines is inline.Resolve for candidates of which some may be routines. The call of a routine has an argument for each
// element of a VARIADIC parameter, and for each OUT parameter of a procedure.
func resolveAmongRoutines(candidates []*catalog.Object, f *pgquery.FuncCall, args []planner.Expr, names []string) (inline.Call, error) {
	if !slices.ContainsFunc(candidates, (*catalog.Object).IsRoutine) {
		return inline.Resolve(candidates, args, names)
	}
	var all, fixed []*catalog.Object
	for _, o := range candidates {
		called := asCalled(o, f, args)
		all = append(all, called)
		if !isVariadic(o) {
			fixed = append(fixed, called)
		}
	}
	call, err := inline.Resolve(all, args, names)
	if sqlstate.CodeOf(err) == sqlstate.AmbiguousFunction && len(fixed) > 0 && len(fixed) < len(all) {
		call, err = inline.Resolve(fixed, args, names)
	}
	if err != nil {
		return call, err
	}
	call.Object = candidates[slices.Index(all, call.Object)]
	return call, nil
}

func isVariadic(o *catalog.Object) bool {
	return o.IsRoutine() && slices.ContainsFunc(o.Function.Parameters(), func(p catalog.Parameter) bool { return p.Mode == catalog.VariadicMode })
}

// takesArgument reports whether a call writes an argument for a parameter.
func takesArgument(o *catalog.Object, p catalog.Parameter) bool {
	return p.Mode.IsInput() || o.IsProcedure()
}

// asCalled returns a function whose parameters are those that a call of o must match.
func asCalled(o *catalog.Object, f *pgquery.FuncCall, args []planner.Expr) *catalog.Object {
	if !o.IsRoutine() {
		return o
	}
	var params []catalog.Column
	for _, p := range o.Function.Parameters() {
		if !takesArgument(o, p) {
			continue
		}
		param, copies := *p.Column, 1
		if p.Mode == catalog.VariadicMode && !f.FuncVariadic && len(args) > len(params) {
			param.Name, copies = "", len(args)-len(params)
			if list, ok := param.Type.(*arrow.ListType); ok {
				param.Type = list.Elem()
			}
		}
		if param.PseudoType != "" && param.PseudoType != catalog.CursorType { // callTypes and the conversion check the argument.
			param.Type = arrow.Null
		}
		params = append(params, slices.Repeat([]catalog.Column{param}, copies)...)
	}
	called := *o
	called.Function = &catalog.Function{Params: params, Routine: o.Function.Routine}
	return &called
}

// parameterArguments returns the argument of each parameter of a routine, or nil where the call has none.
func (b *inliner) parameterArguments(call inline.Call, f *pgquery.FuncCall, c *ExprContext) (args []planner.Expr, err error) {
	rest := call.Args
	for _, p := range call.Function.Parameters() {
		var arg planner.Expr
		switch {
		case !takesArgument(call.Object, p):
		case p.Mode == catalog.VariadicMode && !f.FuncVariadic && rest[0] != nil:
			elements := &pgquery.A_ArrayExpr{Elements: f.Args[len(f.Args)-len(rest):], Location: f.Location}
			arg, err = b.Scalar.operators(c).Array(elements, nil)
		case rest[0] == nil && (strings.Contains(p.PseudoType, ".") || p.PseudoType == catalog.RecordType): // Its only default is NULL.
			rest = rest[1:]
		case rest[0] == nil:
			arg, err = b.defaultArgument(p.Column)
			rest = rest[1:]
		default:
			arg, rest = rest[0], rest[1:]
		}
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
	}
	return args, nil
}

// writtenNames returns, for each parameter of a procedure, the name that its argument consists of, or nil.
func writtenNames(o *catalog.Object, f *pgquery.FuncCall) [][]string {
	parameters := o.Function.Parameters()
	names := make([][]string, len(parameters))
	for at, n := range f.Args {
		if named := n.GetNamedArgExpr(); named != nil {
			at, n = slices.IndexFunc(parameters, func(p catalog.Parameter) bool { return p.Name == named.Name }), named.Arg
		}
		if at < 0 || at >= len(names) {
			continue
		}
		for _, field := range n.GetColumnRef().GetFields() {
			names[at] = append(names[at], cmp.Or(field.GetString_().GetSval(), "*"))
		}
		if ref := n.GetParamRef(); ref != nil {
			names[at] = []string{numberedName(ref)}
		}
	}
	return names
}

package inline

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// Call is a function with one argument for each parameter.
type Call struct {
	*catalog.Object
	Args []planner.Expr
	// Untested has the positions of the arguments that are yet to be tested against the domains of their parameters.
	Untested []int
}

// Resolve chooses among the functions of a name, by PostgreSQL's rules. names has "" for a positional
// argument. The call has nil where a default applies.
func Resolve(candidates []*catalog.Object, args []planner.Expr, names []string) (Call, error) {
	var best []Call
	var most []int
	for _, o := range candidates {
		call, ok := arrange(o, args, names)
		if !ok {
			continue
		}
		switch score := call.score(); slices.Compare(score, most) {
		case 1:
			best, most = []Call{call}, score
		case 0:
			best = append(best, call)
		}
	}
	if len(best) == 1 {
		return best[0], nil
	}
	var given, known []string
	for i, a := range args {
		given = append(given, strings.TrimPrefix(names[i]+" => ", " => ")+catalog.FunctionTypeName(a.Type()))
	}
	for _, o := range candidates[:min(len(candidates), 8)] {
		known = append(known, o.Signature())
	}
	code, problem := sqlstate.AmbiguousFunction, "is not unique"
	if best == nil {
		code, problem = sqlstate.UndefinedFunction, "does not exist"
	}
	return Call{}, sqlstate.New(code, "function %s(%s) %s", candidates[0].Name, strings.Join(given, ", "), problem).
		WithHint("Cast the arguments to fit %s.", strings.Join(known, " or "))
}

// arrange puts arguments into the order of the parameters, and reports whether they fit.
func arrange(o *catalog.Object, args []planner.Expr, names []string) (Call, bool) {
	params := o.Function.Params
	call := Call{Object: o, Args: make([]planner.Expr, len(params))}
	for at, a := range args {
		if name := names[at]; name != "" {
			at = slices.IndexFunc(params, func(p catalog.Column) bool { return p.Name == name })
		}
		if at < 0 || at >= len(params) || call.Args[at] != nil {
			return call, false
		}
		if !TakesAny(&params[at]) && !sqltype.Implicit(Unmodified(a.Type()), params[at].Type) {
			return call, false
		}
		call.Args[at] = a
	}
	for i, a := range call.Args {
		if a == nil && params[i].Default == "" {
			return call, false
		}
	}
	return call, true
}

// TakesAny reports whether a parameter is one of a macro that has no type.
func TakesAny(p *catalog.Column) bool { return p.Type.ID() == arrow.NULL }

// score counts, most important first: exact types, conversions to a preferred type, untyped
// arguments that become text, and those that become another preferred type.
func (c Call) score() []int {
	score := make([]int, 4)
	for i, a := range c.Args {
		dt := c.Function.Params[i].Type
		preferred := dt.ID() == arrow.FLOAT64 || arrow.TypeEqual(dt, catalog.TimestampTZ) || dt == coltype.Inet
		switch {
		case a == nil, TakesAny(&c.Function.Params[i]):
		case arrow.TypeEqual(Unmodified(a.Type()), dt):
			score[0]++
		case preferred && !typecheck.IsUntyped(a):
			score[1]++
		case sqltype.IsText(dt):
			score[2]++
		case preferred:
			score[3]++
		}
	}
	return score
}

// Unmodified returns the type that stands for all precisions of dt in a signature.
func Unmodified(dt arrow.DataType) arrow.DataType {
	leaf, dims := coltype.Leaf(dt)
	switch t := leaf.(type) {
	case *arrow.Decimal128Type, *coltype.NumericType:
		leaf = catalog.Decimal(catalog.MaxDecimalPrecision, sqltype.DefaultScale)
	case *arrow.TimestampType:
		leaf = &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: t.TimeZone}
	}
	return coltype.ArrayOf(leaf, dims)
}

// Convert converts an argument or a result to the type of a signature. Exact numbers and timestamps
// keep their digits.
func Convert(types *typecheck.Checker, e planner.Expr, dt arrow.DataType, location int32) (planner.Expr, error) {
	if t, ok := e.Type().(*arrow.TimestampType); ok && t.Unit == arrow.Nanosecond && arrow.TypeEqual(Unmodified(t), dt) {
		return e, nil
	}
	leaf, _ := coltype.Leaf(dt)
	return types.ExplicitCast(e, sqltype.Type{DataType: dt, Unbounded: sqltype.IsDecimalOrNumeric(leaf)}, location)
}

// Results converts the columns of a body to the result types of its function.
func (c Call) Results(types *typecheck.Checker, columns []planner.Expr) (_ []planner.Expr, err error) {
	results := c.Function.Results
	if len(columns) != len(results) {
		return nil, sqlstate.New(sqlstate.InvalidFunction, "return type mismatch: the body returns %d columns, and %s is declared to return %d", len(columns), c.Object, len(results))
	}
	out := make([]planner.Expr, len(columns))
	for i, e := range columns {
		if !sqltype.Assignable(e.Type(), results[i].Type) {
			return nil, sqlstate.New(sqlstate.InvalidFunction, "return type mismatch: column %d of the body is of type %s, and %s is declared to return %s",
				i+1, catalog.TypeName(e.Type()), c.Object, catalog.FunctionTypeName(results[i].Type)).WithHint("Cast the column.")
		}
		out[i], err = Convert(types, e, results[i].Type, -1)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// SameParams reports whether two lists of parameters have the same types and domains.
func SameParams(a, b []catalog.Column) bool {
	return catalog.SameTypes(a, b) && slices.EqualFunc(a, b, func(a, b catalog.Column) bool { return a.DomainID() == b.DomainID() })
}

package querybind

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/inline"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// UsingClause names the expression of ALTER COLUMN TYPE, which is bound like a stored one but is not stored.
const UsingClause = "USING"

// DomainTest is one constraint of a domain, applied to a value.
type DomainTest struct {
	// Violated is true if the value fails. The clock is a parameter in it.
	Violated   planner.Expr
	Constraint string
	Code       sqlstate.Code
	Message    string
}

// DomainTests returns the constraints of a domain and of its bases, in the order in which PostgreSQL tests them.
// Each has copies of value.
func DomainTests(ctx context.Context, o *catalog.Object, value planner.Expr) (tests []DomainTest, _ error) {
	name := catalog.EnumName{Type: o, Visible: o.Schema == catalog.DefaultSchema}
	if refusesNull(o) {
		tests = append(tests, DomainTest{
			Violated: &planner.Call{Func: "is null", Args: []planner.Expr{value}, DataType: catalog.Boolean},
			Code:     sqlstate.NotNullViolation, Message: fmt.Sprintf("domain %s does not allow null values", name),
		})
	}
	for _, d := range append(o.Domain.Base.Domains(), o) {
		t := d.DomainTable()
		t.Columns[0].Type = pgtypes.Plain(value.Type()) // A cast to plain NUMERIC keeps the digits of its operand.
		for _, k := range t.Checks {
			holds, err := StoredCheck(ctx, t, k)
			if err != nil {
				return nil, err
			}
			holds = ir.Replace(holds, func(e planner.Expr) planner.Expr {
				if _, ok := e.(*planner.Column); ok {
					return value
				}
				return nil
			})
			tests = append(tests, DomainTest{
				Violated: &planner.Call{Func: "not", Args: []planner.Expr{holds}, DataType: catalog.Boolean, Null: true}, Constraint: k.Name,
				Code: sqlstate.CheckViolation, Message: fmt.Sprintf("value for domain %s violates check constraint %q", name, k.Name),
			})
		}
	}
	return tests, nil
}

// DefaultSource returns c, or its domain's base under its name if c takes the default from there.
func DefaultSource(c *catalog.Column) *catalog.Column {
	if c.Domain == nil || c.Default != "" || c.Generated != "" {
		return c
	}
	base := c.Domain.Domain.Base
	base.Name, base.Domain = c.Name, nil
	return &base
}

// refusesNull reports whether a domain, which may be nil, or one of its bases is NOT NULL.
func refusesNull(o *catalog.Object) bool {
	return o != nil && (!o.Domain.Base.Nullable || refusesNull(o.Domain.Base.Domain))
}

// afterTests returns an expression that fails if a test does, and otherwise has the value of e.
func afterTests(b *ExprBinder, e planner.Expr, tests ...DomainTest) planner.Expr {
	if len(tests) == 0 {
		return e
	}
	out := &planner.Case{Else: e, DataType: e.Type()}
	for _, t := range tests {
		b.Clock = b.Clock || planner.ContainsExpr(t.Violated, func(e planner.Expr) bool { p, ok := e.(*planner.Param); return ok && IsClock(p) })
		fails := &planner.Call{Func: casts.DomainViolation, DataType: catalog.Boolean, Null: true, Args: []planner.Expr{
			t.Violated, &planner.Literal{Value: string(t.Code), DataType: catalog.Text}, &planner.Literal{Value: t.Message, DataType: catalog.Text},
		}}
		out.Whens = append(out.Whens, planner.When{Cond: fails, Then: &planner.Literal{DataType: e.Type()}})
	}
	return out
}

// tested is afterTests for the tests of e itself, which is evaluated once.
func tested(b *ExprBinder, e planner.Expr, location int32, testsOf func(value planner.Expr) ([]DomainTest, error)) (planner.Expr, error) {
	call := inline.Call{Args: []planner.Expr{e}}.WithPlaceholders(true)
	tests, err := testsOf(call.Args[0])
	if err != nil || tests == nil {
		return e, err
	}
	out := b.At(call.Substitute(afterTests(b, call.Args[0], tests...)), location)
	if _, constant := e.(*planner.Literal); constant {
		return b.build.Fold(out)
	}
	return out, b.step(inline.Size(out))
}

// hasDomain reports whether e is a column of a domain, or a cast to it. As in PostgreSQL, such a value is not tested again.
// It may be the NULL of an outer join, or older than a check.
func hasDomain(b *ExprBinder, e planner.Expr, o *catalog.Object) bool {
	own := b.types.Traits.Of(e).Domain
	return own != nil && own.ID == o.ID
}

// inDomain makes a value of a domain's base type one of the domain.
func inDomain(b *ExprBinder, e planner.Expr, o *catalog.Object, location int32) (planner.Expr, error) {
	return tested(b, e, location, func(value planner.Expr) ([]DomainTest, error) { return DomainTests(b.Ctx, o, value) })
}

// castToDomain binds a cast to a domain. It returns nil for another type.
func castToDomain(b *ExprBinder, cast *pgquery.TypeCast, c *ExprContext) (e planner.Expr, _ error) {
	o, err := sqltype.FindDomain(b.Reporter, cast.TypeName)
	if o == nil {
		return nil, err
	}
	base, location := sqltype.OfDomain(o), cast.TypeName.Location
	if c.stored && c.Clause != UsingClause {
		return nil, b.Unsupported(location, "a cast to domain %s in %s", o.QualifiedName(), c.Clause).WithHint("Cast to its base type.")
	}
	if array := cast.Arg.GetAArrayExpr(); array != nil && base.ID() == arrow.LIST {
		e, err = b.operators(c).Array(array, &base)
	} else if e, err = b.Expr(cast.Arg, c); err == nil {
		if hasDomain(b, e, o) {
			return e, nil
		}
		e, err = b.types.ExplicitCast(e, base, location)
	}
	if err == nil {
		e, err = inDomain(b, e, o, location)
	}
	if err != nil {
		return nil, err
	}
	traits := typecheck.ColumnTraits(&o.Domain.Base)
	traits.Domain = o
	return b.types.Traits.Set(e, traits), nil
}

// toDomainBase gives an argument or a result the modifiers of its domain's base. Unlike a cast, it refuses a text that is too long.
func toDomainBase(b *ExprBinder, e planner.Expr, o *catalog.Object, location int32) (planner.Expr, error) {
	return toDeclaredType(b, e, sqltype.OfDomain(o), location)
}

// toDeclaredType is toDomainBase for any type.
func toDeclaredType(b *ExprBinder, e planner.Expr, base sqltype.Type, location int32) (_ planner.Expr, err error) {
	if base.MaxLength > 0 && sqltype.IsText(base.DataType) {
		e, err = tested(b, e, location, func(value planner.Expr) ([]DomainTest, error) {
			var err error
			for _, function := range []string{"rtrim", "length"} {
				if value, err = b.types.Call(function, []planner.Expr{value}, location); err != nil {
					return nil, err
				}
			}
			long, err := b.types.Call(">", []planner.Expr{value, typecheck.IntegerLiteral(base.MaxLength)}, location)
			return []DomainTest{{Violated: long, Code: sqlstate.StringTooLong, Message: fmt.Sprintf("value too long for type %s(%d)", base.Declared.Text, base.MaxLength)}}, err
		})
	}
	if err != nil {
		return nil, err
	}
	return b.types.ExplicitCast(e, base, location)
}

// AssignToDomain is toDomainBase with the tests of the domain.
func AssignToDomain(b *ExprBinder, e planner.Expr, o *catalog.Object, location int32) (planner.Expr, error) {
	e, err := toDomainBase(b, e, o, location)
	if err != nil {
		return nil, err
	}
	return inDomain(b, e, o, location)
}

// domainArgument converts the argument of a parameter with a domain. The argument of a set-returning function carries
// its own tests. For other functions, see afterArgumentTests.
func domainArgument(b *ExprBinder, call *inline.Call, at int, location int32) (planner.Expr, error) {
	o := call.Function.Params[at].Domain
	e, err := toDomainBase(b, call.Args[at], o, location)
	if err != nil || !call.Function.Set {
		call.Untested = append(call.Untested, at)
		return e, err
	}
	if e, err = inDomain(b, e, o, location); err != nil || !inline.Constant(e) || planner.HasParams(e) {
		return e, err
	}
	return ir.EvaluateUntil(b.Ctx, e) // The body may never read it.
}

// afterArgumentTests returns the body of a call that first tests the domains of its arguments, whether or not it reads them.
func afterArgumentTests(b *ExprBinder, call inline.Call, body planner.Expr) (planner.Expr, error) {
	var all []DomainTest
	for _, i := range call.Untested {
		tests, err := DomainTests(b.Ctx, call.Function.Params[i].Domain, call.Args[i])
		if err != nil {
			return nil, err
		}
		all = append(all, tests...)
	}
	return afterTests(b, body, all...), nil
}

// resultsOf converts the columns of a body to the result types of its function, which may be domains.
func resultsOf(b *ExprBinder, call *inline.Call, columns []planner.Expr) ([]planner.Expr, error) {
	out, err := call.Results(b.types, columns)
	for i := 0; err == nil && i < len(out); i++ {
		if o := call.Function.Results[i].Domain; o != nil {
			out[i], err = AssignToDomain(b, out[i], o, -1)
		}
	}
	return out, err
}

// dropLostDomains gives the base type to the columns that a subquery has cast to it. Such a cast leaves no trace in the plan.
func dropLostDomains(columns []catalog.Column, out *Output) {
	for i := range columns {
		if c := &columns[i]; c.Domain != nil && (out.Traits(i).Domain == nil || out.Traits(i).Domain.ID != c.Domain.ID) {
			c.Domain = nil
		}
	}
}

// DropUnfitDomains is dropLostDomains for CREATE TABLE AS. A column also loses a NOT NULL domain if the query has an
// outer join, which may put NULL into it all the same.
func DropUnfitDomains(columns []catalog.Column, out *Output, query planner.Node) {
	dropLostDomains(columns, out)
	for i := range columns {
		if refusesNull(columns[i].Domain) && hasOuterJoin(query) {
			columns[i].Domain = nil
		}
	}
}

func hasOuterJoin(n planner.Node) bool {
	j, ok := n.(*planner.Join)
	return ok && (j.Kind == planner.LeftJoin || j.Kind == planner.RightJoin || j.Kind == planner.FullJoin) || slices.ContainsFunc(n.Inputs(), hasOuterJoin)
}

package duckbind

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/typecheck"
)

// SubqueryHint says how to write what a lambda cannot do.
const SubqueryHint = "Write a subquery, as in ARRAY(SELECT x + i FROM unnest(list) WITH ORDINALITY AS u(x, i) ORDER BY i)."

// Lambda is a bound function of a list's element.
type Lambda struct {
	// Parameters are the leaves that stand in Body for the element and, optionally, for its position.
	Parameters []planner.Expr
	Body       planner.Expr
}

// Transform returns the list of a lambda's results.
func (b *Binder) Transform(list planner.Expr, f Lambda) (planner.Expr, error) {
	return b.lower(func() planner.Expr { return b.transform(list, f) })
}

// Filter returns the elements for which a lambda is true.
func (b *Binder) Filter(list planner.Expr, f Lambda) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		condition := b.step(func() (planner.Expr, error) { return b.types.ToBoolean(f.Body, "list_filter") })
		f.Body = b.call("coalesce", condition, planner.BoolLiteral(false))
		shared := b.types.Let()
		list := shared.Share(list, 2)
		return shared.Around(b.call("list_where", list, b.transform(list, f)))
	})
}

// numbered pairs each element of a list with its position.
func (b *Binder) numbered(list planner.Expr) planner.Expr {
	shared := b.types.Let()
	list = shared.Share(list, 3)
	end := b.add(b.cast(b.call("len", list), catalog.BigInt), integer(1))
	positions := b.call("range", b.cast(integer(1), catalog.BigInt), end, b.cast(integer(1), catalog.BigInt))
	return shared.Around(typecheck.NullWith(b.call("list_zip", list, positions), list))
}

// transform builds a planner.MapFunc.
func (b *Binder) transform(list planner.Expr, f Lambda) planner.Expr {
	if len(f.Parameters) == 2 {
		list = b.numbered(list)
	}
	if b.err != nil {
		return list
	}
	element := &planner.Call{Func: planner.ElementFunc, DataType: list.Type().(*arrow.ListType).Elem(), Null: true}
	values := []planner.Expr{element}
	if len(f.Parameters) == 2 {
		values = []planner.Expr{typecheck.Field(element, 0), typecheck.Field(element, 1)}
	}
	body, captured := b.enclose(f, values...)
	args := []planner.Expr{list, body}
	if captured != nil {
		args = []planner.Expr{list, captured, body}
	}
	return &planner.Call{Func: planner.MapFunc, Args: args, DataType: arrow.ListOf(body.Type()), Null: list.Nullable()}
}

// enclose makes a lambda the body of a loop over elements, with a value in place of each parameter. Such a body can read no
// columns, so those that the lambda captures become the fields of the loop's operand. That is nil if there are none.
func (b *Binder) enclose(f Lambda, values ...planner.Expr) (body, operand planner.Expr) {
	body = b.typed(f.Body)
	if planner.IsVolatile(body) || decorrelate.HasSubquery(body) || typecheck.HasSet(body) {
		return b.refuse("a subquery, a set or a random value in a lambda", SubqueryHint), nil
	}
	captured := &planner.Call{Func: "row"}
	row := &planner.Call{Func: planner.OperandFunc}
	var fields []arrow.Field
	var replace func(planner.Expr) (planner.Expr, error)
	replace = func(e planner.Expr) (planner.Expr, error) {
		switch e.(type) {
		case *planner.Literal, *planner.Call, *planner.Cast, *planner.Case, *planner.InList:
			return planner.RebuildExpr(e, replace)
		}
		if at := slices.IndexFunc(f.Parameters, func(p planner.Expr) bool { return planner.EqualExpr(p, e) }); at >= 0 {
			return values[at], nil
		}
		at := slices.IndexFunc(captured.Args, func(known planner.Expr) bool { return planner.EqualExpr(known, e) })
		if at < 0 {
			at, captured.Args = len(fields), append(captured.Args, e)
			fields = append(fields, arrow.Field{Name: fmt.Sprint("f", at+1), Type: e.Type(), Nullable: true})
		}
		return &planner.Call{Func: "field", Args: []planner.Expr{row, integer(at + 1)}, DataType: e.Type(), Null: true}, nil
	}
	body = b.step(func() (planner.Expr, error) { return replace(body) })
	if len(fields) == 0 {
		return body, nil
	}
	captured.DataType = arrow.StructOf(fields...)
	row.DataType = captured.DataType
	return body, captured
}

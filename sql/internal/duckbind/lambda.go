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

// transform builds a planner.MapFunc. Its body can read no columns, so the values that the lambda captures become the
// fields of its operand.
func (b *Binder) transform(list planner.Expr, f Lambda) planner.Expr {
	body := b.typed(f.Body)
	if planner.IsVolatile(body) || decorrelate.HasSubquery(body) || typecheck.HasSet(body) {
		return b.refuse("a subquery, a set or a random value in a lambda", SubqueryHint)
	}
	if len(f.Parameters) == 2 {
		list = b.numbered(list)
	}
	if b.err != nil {
		return list
	}
	captured := &planner.Call{Func: "row"}
	operand := &planner.Call{Func: planner.OperandFunc}
	var fields []arrow.Field
	var enclose func(planner.Expr) (planner.Expr, error)
	enclose = func(e planner.Expr) (planner.Expr, error) {
		switch e.(type) {
		case *planner.Literal, *planner.Call, *planner.Cast, *planner.Case, *planner.InList:
			return planner.RebuildExpr(e, enclose)
		}
		if at := slices.IndexFunc(f.Parameters, func(p planner.Expr) bool { return planner.EqualExpr(p, e) }); at >= 0 {
			if len(f.Parameters) == 1 {
				return &planner.Call{Func: planner.ElementFunc, DataType: e.Type(), Null: true}, nil
			}
			return typecheck.Field(&planner.Call{Func: planner.ElementFunc, DataType: list.Type().(*arrow.ListType).Elem(), Null: true}, at), nil
		}
		at := slices.IndexFunc(captured.Args, func(known planner.Expr) bool { return planner.EqualExpr(known, e) })
		if at < 0 {
			at, captured.Args = len(fields), append(captured.Args, e)
			fields = append(fields, arrow.Field{Name: fmt.Sprint("f", at+1), Type: e.Type(), Nullable: true})
		}
		return &planner.Call{Func: "field", Args: []planner.Expr{operand, integer(at + 1)}, DataType: e.Type(), Null: true}, nil
	}
	body = b.step(func() (planner.Expr, error) { return enclose(body) })
	args := []planner.Expr{list, body}
	if len(fields) > 0 {
		captured.DataType = arrow.StructOf(fields...)
		operand.DataType, args = captured.DataType, []planner.Expr{list, captured, body}
	}
	return &planner.Call{Func: planner.MapFunc, Args: args, DataType: arrow.ListOf(body.Type()), Null: list.Nullable()}
}

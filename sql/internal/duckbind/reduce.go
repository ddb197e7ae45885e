package duckbind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Reduce combines the elements of a list from left to right. The parameters of the lambda are the result so far, an
// element and, optionally, its position. If initial is nil, the result starts as the first element.
func (b *Binder) Reduce(list, initial planner.Expr, f Lambda) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		b.err = syntax.RequireGate(b.report, compat.Functions7, b.location, "the function list_reduce")
		if b.err != nil {
			return nil
		}
		result, skipped := f.Parameters[0].Type(), int64(0)
		shared := b.types.Let()
		if initial == nil {
			list, skipped = shared.Share(list, 3), 1
			isEmpty := b.compare("=", b.call("len", list), integer(0))
			initial = b.failIf(isEmpty, "list_reduce of an empty list needs an initial value", b.call("list_extract", list, integer(1)))
			list = b.call("list_slice", list, integer(2), integer(-1))
		}
		if b.err != nil {
			return nil
		}
		step := &planner.Call{Func: planner.ElementFunc, DataType: eval.ReduceStep(result, list.Type().(*arrow.ListType).Elem())}
		position := &planner.Call{Func: "+", Args: []planner.Expr{typecheck.Field(step, 2), bigint(skipped)}, DataType: catalog.BigInt, Null: true}
		f.Body = b.cast(f.Body, result)
		body, captured := b.enclose(f, typecheck.Field(step, 0), typecheck.Field(step, 1), position)
		if captured == nil {
			captured = planner.BoolLiteral(true)
		}
		args := []planner.Expr{list, b.cast(initial, result), captured, body}
		return shared.Around(&planner.Call{Func: eval.Reduce, Args: args, DataType: result, Null: true})
	})
}

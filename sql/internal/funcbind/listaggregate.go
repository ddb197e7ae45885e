package funcbind

import (
	"slices"

	"skein/internal/exec/aggregate"
	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sqlstate"
)

// listAggregate binds list_aggregate(list, 'sum', ...) as list_sum(list, ...).
func (b *Binder) listAggregate(args []planner.Expr, location int32) (planner.Expr, error) {
	named, err := b.types.DefaultToText(args[1])
	if err != nil {
		return nil, err
	}
	name := lowerConstant(named)
	if name == "histogram" {
		if e, err := duckbind.At(b.Reporter, b.types, location).Call("list_histogram", slices.Concat(args[:1], args[2:])); e != nil || err != nil {
			return e, err
		}
	}
	fn, known := aggregate.Resolve(name)
	if known {
		name = fn.Name
	}
	if !known && name != "product" || scalar.Lookup("list_"+name) == nil {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, location, "list_aggregate needs a constant that names an aggregate of lists, such as 'sum'").
			WithHint("For other aggregates, write (SELECT f(x) FROM unnest(list) AS x).")
	}
	return b.Call("list_"+name, slices.Delete(args, 1, 2), location)
}

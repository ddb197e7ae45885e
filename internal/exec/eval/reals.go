package eval

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
)

// withoutWidening returns args without their casts from lists of reals to lists of doubles.
// The plan keeps those casts, because the workers of release 0.5 need them.
func withoutWidening(args []planner.Expr) []planner.Expr {
	args = slices.Clone(args)
	for i, arg := range args {
		cast, ok := arg.(*planner.Cast)
		if ok && isListOf(cast.Arg.Type(), arrow.FLOAT32) && isListOf(cast.DataType, arrow.FLOAT64) {
			args[i] = cast.Arg
		}
	}
	return args
}

func isListOf(dt arrow.DataType, element arrow.Type) bool {
	list, ok := dt.(*arrow.ListType)
	return ok && list.Elem().ID() == element
}

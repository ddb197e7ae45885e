package typecheck

import (
	"slices"

	"skein/internal/types/coltype"
	"skein/planner"
)

// Labels returns a copy of exprs in which every value of an enum or a packed type is cast to the text that clients get.
func Labels(exprs []planner.Expr) []planner.Expr {
	exprs = slices.Clone(exprs)
	for i, e := range exprs {
		if coltype.HasLabels(e.Type()) {
			exprs[i] = &planner.Cast{Arg: e, DataType: coltype.LabelType(e.Type())}
		}
	}
	return exprs
}

package typecheck

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sql/internal/ir"
)

// SetValue returns a placeholder for each element of a list in turn. For a bigint n it
// stands for the numbers 0 to n-1. ExpandSets replaces it with a column.
func SetValue(list planner.Expr) planner.Expr {
	dt := list.Type()
	if dt.ID() == arrow.LIST {
		dt = coltype.Parts(dt)[0]
	}
	return &planner.Call{Func: arrayfn.SetValue, Args: []planner.Expr{list}, DataType: dt, Null: true}
}

// SetList returns the argument of a SetValue, or nil for another expression.
func SetList(e planner.Expr) planner.Expr {
	if call, ok := e.(*planner.Call); ok && call.Func == arrayfn.SetValue {
		return call.Args[0]
	}
	return nil
}

// HasSet reports whether e contains a SetValue.
func HasSet(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool { return SetList(x) != nil })
}

// ExpandSets completes u, whose Input and flags are already set, so that it produces the innermost sets of exprs side
// by side. It rewrites exprs in place to read u. The columns of the input keep their ordinals.
func ExpandSets(u *planner.Unnest, exprs []planner.Expr) {
	p := ir.Identity(u.Input)
	width := len(p.Exprs)
	for i, e := range exprs {
		exprs[i] = ir.Replace(e, func(x planner.Expr) planner.Expr {
			if call, ok := x.(*planner.Call); ok && call.Func == "series_value" {
				call.Null = !u.NotNull // a series with a NULL argument has no rows
			}
			list := SetList(x)
			if list == nil || HasSet(list) {
				return nil
			}
			at := width + slices.IndexFunc(p.Exprs[width:], func(known planner.Expr) bool { return planner.EqualExpr(known, list) })
			if at < width {
				at, u.Lists, u.Fanout = len(p.Exprs), u.Lists+1, max(u.Fanout, estimatedLength(list))
				p.Exprs, p.Names = append(p.Exprs, list), append(p.Names, "set_"+strconv.Itoa(u.Lists))
			}
			return &planner.Column{Index: at, Name: p.Names[at], DataType: x.Type(), Null: !u.NotNull}
		})
	}
	u.Input = p
}

func estimatedLength(list planner.Expr) uint64 {
	const unknownLength = 10
	if l, ok := list.(*planner.Literal); ok {
		switch v := l.Value.(type) {
		case int64:
			return uint64(max(v, 1))
		case []byte:
			return uint64(max(datum.Len(v), 1))
		}
	}
	return unknownLength
}

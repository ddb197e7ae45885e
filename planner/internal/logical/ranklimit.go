package logical

import "slices"

// RankLimit returns a ranking function among the calls of a window, and the greatest value of it
// that a filter keeps. first is the column of the first call. n is 0 if there is no such limit,
// or if a function reads later rows.
func RankLimit(calls []WindowCall, first int, filter Expr) (rank WindowFunc, n int64) {
	call, ok := filter.(*Call)
	if !ok || slices.ContainsFunc(calls, func(c WindowCall) bool { return c.Func != RowNumber && c.Func != Rank && c.Func != DenseRank }) {
		return "", 0
	}
	if call.Func == "and" {
		for _, arg := range call.Args {
			if rank, n := RankLimit(calls, first, arg); n > 0 {
				return rank, n
			}
		}
	}
	if len(call.Args) != 2 {
		return "", 0
	}
	a, b, below := call.Args[0], call.Args[1], "<"
	if _, ok := a.(*Literal); ok {
		a, b, below = b, a, ">"
	}
	column, _ := a.(*Column)
	literal, _ := b.(*Literal)
	if column == nil || literal == nil || column.Index < first || column.Index >= first+len(calls) {
		return "", 0
	}
	n, _ = literal.Value.(int64)
	switch op := string(call.Func); {
	case n > 1 && op == below:
		return calls[column.Index-first].Func, n - 1
	case n > 0 && (op == "=" || op == below+"="):
		return calls[column.Index-first].Func, n
	}
	return "", 0
}

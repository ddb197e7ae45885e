package planner

import (
	"fmt"
	"slices"
	"strings"
)

// joinRows joins rows to so many output columns.
func joinRows(kind JoinKind, width int, left, right []row, on []JoinKey, residual Expr) []row {
	var out []row
	matchedRight := make([]bool, len(right))
	for _, l := range left {
		matches, open := 0, false
		for i, r := range right {
			switch matchPair(kind, l, r, on, residual) {
			case true:
				matches++
				matchedRight[i] = true
				if kind != SemiJoin && kind != AntiJoin && kind != MarkJoin {
					out = append(out, append(slices.Clone(l), r...))
				}
			case nil:
				open = true
			}
		}
		switch kind {
		case SemiJoin:
			if matches > 0 {
				out = append(out, l)
			}
		case AntiJoin:
			if matches == 0 {
				out = append(out, l)
			}
		case MarkJoin:
			var mark any = matches > 0
			if matches == 0 && open {
				mark = nil
			}
			out = append(out, append(slices.Clone(l), mark))
		case LeftJoin, FullJoin, SingleJoin:
			if matches == 0 {
				out = append(out, append(slices.Clone(l), make(row, width-len(l))...))
			}
			if kind == SingleJoin && matches > 1 {
				panic("a single join has several matches")
			}
		}
	}
	if kind == RightJoin || kind == FullJoin {
		for i, r := range right {
			if !matchedRight[i] {
				out = append(out, append(make(row, width-len(r)), r...))
			}
		}
	}
	return out
}

// matchPair is whether two rows match: nil where a mark join cannot tell.
func matchPair(kind JoinKind, l, r row, on []JoinKey, residual Expr) any {
	var result any = true
	for _, k := range on {
		a, b := l[k.Left], r[k.Right]
		switch {
		case k.NullSafe:
			if a != b {
				return false
			}
		case a == nil || b == nil:
			result = nil
		case a != b:
			return false
		}
	}
	if residual != nil && evalExpr(residual, append(slices.Clone(l), r...)) != true {
		return false
	}
	if result == nil && kind != MarkJoin {
		return false
	}
	return result
}

func valuesRows(rows [][]Expr) []row {
	out := make([]row, len(rows))
	for i, r := range rows {
		for _, e := range r {
			out[i] = append(out[i], evalExpr(e, nil))
		}
	}
	return out
}

// numberedRows unnests the numbers below each row's last column.
func numberedRows(rows []row) []row {
	var out []row
	for _, r := range rows {
		for i := range r[len(r)-1].(int64) {
			out = append(out, append(slices.Clone(r[:len(r)-1]), i, i+1))
		}
	}
	return out
}

// windowRows computes row_number, and aggregates over the whole partition.
func windowRows(rows []row, by []int, order []SortKey, calls []WindowCall) []row {
	if len(rows) == 0 {
		return nil
	}
	_, groups := groupRows(rows, by)
	var out []row
	for _, g := range groups {
		g = sortRows(g, order, -1)
		for i, r := range g {
			r = slices.Clone(r)
			for _, c := range calls {
				switch c.Func {
				case RowNumber:
					r = append(r, int64(i+1))
				case WindowFunc(Sum):
					r = append(r, fold(g, c.Args[0], add))
				default:
					panic("cannot evaluate " + c.Func)
				}
			}
			out = append(out, r)
		}
	}
	return out
}

// completeRows aggregates in one step.
func completeRows(rows []row, by []int, calls []AggCall) []row {
	keys, groups := groupRows(rows, by)
	var out []row
	for i, g := range groups {
		r := slices.Clone(keys[i])
		for _, c := range calls {
			input := g
			if c.Distinct {
				input = distinctOn(g, c.Arg)
			}
			c.Distinct = false
			one := finalRows(partialRows(input, nil, []AggCall{c}), nil, []AggCall{c})
			r = append(r, one[0]...)
		}
		out = append(out, r)
	}
	return out
}

func distinctOn(rows []row, column int) []row {
	seen := make(map[string]bool)
	var out []row
	for _, r := range rows {
		if key := fmt.Sprint(r[column]); !seen[key] {
			seen[key] = true
			out = append(out, r)
		}
	}
	return out
}

// splitCall returns the function that a call is a phase of, whether the call takes that
// function's states, and the state column that it returns, or -1 for the result.
func splitCall(c AggCall) (f AggFunc, merges bool, state int) {
	name, phase, _ := strings.Cut(string(c.Func), ".")
	if _, n, ok := strings.Cut(phase, "state"); ok {
		return AggFunc(name), strings.HasPrefix(phase, "merge"), int(n[0] - '1')
	}
	return AggFunc(name), phase == "merge", -1
}

// foldState returns the state of f from columns that hold its arguments, or its states.
func foldState(f AggFunc, g []row, merges bool, columns []int) row {
	count := func(i int) int64 {
		if !merges {
			return countRows(g, columns[0])
		}
		n, _ := fold(g, columns[i], add).(int64)
		return n
	}
	switch f {
	case Count:
		return row{count(0)}
	case Sum:
		return row{fold(g, columns[0], add)}
	case Avg:
		return row{fold(g, columns[0], add), count(1)}
	case AnyValue:
		return row{fold(g, columns[0], keepFirst)}
	case Min, BoolAnd:
		return row{fold(g, columns[0], extreme(-1))}
	case Max, BoolOr:
		return row{fold(g, columns[0], extreme(1))}
	}
	panic("cannot evaluate " + f)
}

func partialRows(rows []row, by []int, calls []AggCall) []row {
	keys, groups := groupRows(rows, by)
	var out []row
	for i, g := range groups {
		r := slices.Clone(keys[i])
		for _, c := range calls {
			f, merges, _ := splitCall(c)
			r = append(r, foldState(f, g, merges, append([]int{c.Arg}, c.Args...))...)
		}
		out = append(out, r)
	}
	return out
}

func finalRows(rows []row, by []int, calls []AggCall) []row {
	keys, groups := groupRows(rows, by)
	var out []row
	for i, g := range groups {
		r := slices.Clone(keys[i])
		at := len(by)
		for _, c := range calls {
			f, _, column := splitCall(c)
			state := foldState(f, g, true, []int{at, at + 1})
			if f == Avg && column < 0 {
				r = append(r, average(state[0], state[1].(int64)))
			} else {
				r = append(r, state[max(column, 0)])
			}
			at += len(state)
		}
		out = append(out, r)
	}
	return out
}

func keepFirst(a, _ any) any { return a }

// recursiveRows is the rows of a recursion, whose rounds must come to an end.
func recursiveRows(seed []row, distinct bool, step func(working []row) []row) []row {
	seen := make(map[string]bool)
	fresh := func(rows []row) []row {
		var out []row
		for _, r := range rows {
			key := fmt.Sprint(r)
			if !distinct || !seen[key] {
				out = append(out, r)
			}
			seen[key] = true
		}
		return out
	}
	var out []row
	working := fresh(seed)
	for rounds := 0; len(working) > 0; rounds++ {
		if rounds > 100 {
			panic("a recursion does not end")
		}
		out = append(out, working...)
		working = fresh(step(working))
	}
	return out
}

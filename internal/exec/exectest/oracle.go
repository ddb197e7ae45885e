package exectest

import (
	"skein/internal/exec/vectest"
	"skein/planner"
)

// NaiveJoin pairs rows by nested loops.
func NaiveJoin(left, right []vectest.Row, on []planner.JoinKey) []vectest.Row {
	var out []vectest.Row
	for _, l := range left {
		for _, r := range right {
			match := true
			for _, k := range on {
				match = match && l[k.Left] != nil && r[k.Right] != nil &&
					vectest.CompareCells(l[k.Left], r[k.Right]) == 0
			}
			if match {
				out = append(out, append(append(vectest.Row{}, l...), r...))
			}
		}
	}
	return out
}

// CompareRows returns the reference comparison for a sort order.
func CompareRows(keys []planner.SortKey) func(a, b vectest.Row) int {
	return func(a, b vectest.Row) int {
		for _, k := range keys {
			x, y := a[k.Column], b[k.Column]
			c := 0
			switch {
			case x == nil && y == nil:
				continue
			case x == nil || y == nil:
				if (x == nil) == k.NullsFirst {
					return -1
				}
				return 1
			default:
				c = vectest.CompareCells(x, y)
			}
			if k.Descending {
				c = -c
			}
			if c != 0 {
				return c
			}
		}
		return 0
	}
}

// CompareByKey orders two cells by one sort key.
func CompareByKey(a, b any, k planner.SortKey) int {
	if a == nil || b == nil {
		switch {
		case a == nil && b == nil:
			return 0
		case (a == nil) == k.NullsFirst:
			return -1
		}
		return 1
	}
	if c := vectest.CompareCells(a, b); !k.Descending {
		return c
	} else {
		return -c
	}
}

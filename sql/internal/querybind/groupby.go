package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// maxGroupingSets bounds the grouping sets that CUBE, ROLLUP and GROUPING SETS may expand to.
const maxGroupingSets = 4096

// groupBy binds the GROUP BY clause: its keys, and its grouping sets if it is more than a plain list.
func (s *Selection) groupBy(g *grouping) error {
	sets := [][]int{{}}
	var always []int // keys of every set
	for _, n := range s.Stmt.GroupClause {
		next, err := s.groupingSets(g, n)
		if err != nil {
			return err
		}
		if err := s.checkSets(g, len(sets)*len(next), n); err != nil {
			return err
		}
		if len(next) == 1 {
			always = append(always, next[0]...)
		} else {
			sets = product(sets, next)
		}
	}
	if g.operands == nil {
		return nil
	}
	g.sets = product(sets, [][]int{always})
	if s.Stmt.GroupDistinct {
		slices.SortFunc(g.sets, slices.Compare)
		g.sets = slices.CompactFunc(g.sets, slices.Equal)
	}
	return nil
}

// checkSets fails if count grouping sets, over the keys bound so far, would exceed a limit.
func (s *Selection) checkSets(g *grouping, count int, n *pgquery.Node) error {
	if count > maxGroupingSets {
		return s.Binder.ErrorAt(sqlstate.ProgramLimitExceeded, syntax.Location(n), "GROUP BY has more than %d grouping sets", maxGroupingSets)
	}
	if count*len(g.keys) > maxGroupingKeys {
		return s.Binder.ErrorAt(sqlstate.ProgramLimitExceeded, syntax.Location(n), "GROUP BY has %d grouping sets times %d keys, the limit is %d", count, len(g.keys), maxGroupingKeys).
			WithHint("Group by fewer keys.")
	}
	return nil
}

func product(a, b [][]int) [][]int {
	var out [][]int
	for _, x := range a {
		for _, y := range b {
			out = append(out, union(x, y))
		}
	}
	return out
}

func union(x, y []int) []int {
	out := slices.Concat(x, y)
	slices.Sort(out)
	return slices.Compact(out)
}

// groupingSets are the sets that one entry of GROUP BY stands for.
func (s *Selection) groupingSets(g *grouping, n *pgquery.Node) ([][]int, error) {
	set := n.GetGroupingSet()
	if set == nil {
		keys, err := s.groupingKeys(g, n)
		return [][]int{keys}, err
	}
	switch set.Kind {
	case pgquery.GroupingSetKind_GROUPING_SET_EMPTY:
		return [][]int{{}}, nil
	case pgquery.GroupingSetKind_GROUPING_SET_SETS:
		var out [][]int
		for _, c := range set.Content {
			inner, err := s.groupingSets(g, c)
			if err != nil {
				return nil, err
			}
			out = append(out, inner...)
			if err := s.checkSets(g, len(out), n); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	count := len(set.Content) + 1
	if set.Kind == pgquery.GroupingSetKind_GROUPING_SET_CUBE {
		if len(set.Content) > 12 {
			return nil, s.Binder.ErrorAt(sqlstate.ProgramLimitExceeded, set.Location, "CUBE takes at most 12 elements")
		}
		count = 1 << len(set.Content)
	}
	parts := make([][]int, len(set.Content))
	for i, c := range set.Content {
		var err error
		parts[i], err = s.groupingKeys(g, c)
		if err != nil {
			return nil, err
		}
		if err := s.checkSets(g, count, n); err != nil {
			return nil, err
		}
	}
	if set.Kind == pgquery.GroupingSetKind_GROUPING_SET_CUBE {
		return cube(parts), nil
	}
	out := [][]int{{}}
	for i, p := range parts {
		out = append(out, union(out[i], p))
	}
	slices.Reverse(out)
	return out, nil
}

func cube(parts [][]int) [][]int {
	var out [][]int
	for left := 1<<len(parts) - 1; left >= 0; left-- {
		one := []int{}
		for i, p := range parts {
			if left&(1<<(len(parts)-1-i)) != 0 {
				one = union(one, p)
			}
		}
		out = append(out, one)
	}
	return out
}

// groupingKeys binds an expression, or several in parentheses, as keys.
func (s *Selection) groupingKeys(g *grouping, n *pgquery.Node) ([]int, error) {
	nodes := []*pgquery.Node{n}
	if row := n.GetRowExpr(); row != nil {
		nodes = row.Args
	}
	keys := []int{}
	for _, n := range nodes {
		key, name, err := s.groupKey(n)
		if err != nil {
			return nil, err
		}
		if planner.ContainsExpr(key, isWindow) {
			return nil, s.Binder.ErrorAt(sqlstate.WindowingError, syntax.Location(n), "window functions are not allowed in GROUP BY")
		}
		if planner.ContainsExpr(key, func(e planner.Expr) bool { _, ok := e.(*groupingRef); return ok }) {
			return nil, s.Binder.ErrorAt(sqlstate.GroupingError, syntax.Location(n), "GROUPING is not allowed in GROUP BY")
		}
		switch {
		case g.operands == nil:
		case isConstant(key):
			key = s.constantKey(g, n, key)
		case s.repeatsOutput(key):
			g.repeated = append(g.repeated, key)
		}
		keys = append(keys, g.add(key, name))
	}
	return keys, nil
}

// repeatsOutput reports whether e is an output column that equals an earlier one.
func (s *Selection) repeatsOutput(e planner.Expr) bool {
	at := slices.IndexFunc(s.Targets, func(t Target) bool { return t.Expr == e })
	return at > 0 && slices.ContainsFunc(s.Targets[:at], func(t Target) bool { return s.sameOutput(t.Expr, e) })
}

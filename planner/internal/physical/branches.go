package physical

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/planner/internal/logical"
)

// An OR has no useful bounds of its own, but each of its branches may. The join then searches one
// index for each branch. A pair counts only under the first branch that it satisfies.

// maxSearches bounds the indexes of one join.
const maxSearches = 32

// search is a part of the pairs that a residual accepts.
type search struct {
	conds []logical.Expr
	// excluded rejects the pairs of the earlier searches.
	excluded []logical.Expr
}

// split divides a search at its ORs. It returns at most limit searches.
func (f inequalityFinder) split(s search, limit int) []search {
	for i, cond := range s.conds {
		branches := logical.Disjuncts(cond)
		if len(branches) < 2 || len(branches) > limit || !f.splits(cond) {
			continue
		}
		others := slices.Delete(slices.Clone(s.conds), i, i+1)
		if bounds, _ := f.bounds(others); len(bounds) > 1 { // the other bounds are selective enough
			continue
		}
		var out []search
		excluded := s.excluded
		for _, b := range branches {
			out = append(out, f.split(search{slices.Concat(others, logical.Conjuncts(b)), excluded}, limit/len(branches))...)
			excluded = append(slices.Clip(excluded), &logical.Call{Func: "is not true", Args: []logical.Expr{b}, DataType: catalog.Boolean})
		}
		return out
	}
	return []search{s}
}

// splits reports whether each branch of an OR narrows a search, and more than the whole OR does.
func (f inequalityFinder) splits(or logical.Expr) bool {
	if logical.IsVolatile(or) {
		return false
	}
	if _, ok := f.lexicographic(or); ok {
		return false
	}
	ranged, values := false, 0
	for _, b := range logical.Disjuncts(or) {
		conds := logical.Conjuncts(b)
		bounds, _ := f.bounds(conds)
		if len(bounds) == 0 && !slices.ContainsFunc(conds, func(c logical.Expr) bool {
			_, key := f.equalityIn(c)
			return key || f.side(c) != "" || !logical.HasColumns(c) || len(logical.Disjuncts(c)) > 1 && f.splits(c)
		}) {
			return false
		}
		if ranged = ranged || len(bounds) > 0; logical.ArgumentOf("is null", withoutTolerate(b)) == nil {
			values++
		}
	}
	whole, _ := f.impliedBy(or)
	return ranged && (values > 1 || len(whole) == 0)
}

// comparesExtremes reports whether a join only asks for a match, with one inequality in each
// search. The optimizer has then reduced its right input to a row for each key.
func (f inequalityFinder) comparesExtremes(kind logical.JoinKind, searches []search) bool {
	if kind != logical.SemiJoin && kind != logical.AntiJoin && kind != logical.MarkJoin {
		return false
	}
	return !slices.ContainsFunc(searches, func(s search) bool {
		relating := slices.DeleteFunc(slices.Clone(s.conds), func(c logical.Expr) bool { return f.side(c) != "" })
		return len(relating) > 1 || len(relating) == 1 && !isComparison(relating[0])
	})
}

func isComparison(e logical.Expr) bool {
	c, ok := e.(*logical.Call)
	return ok && cmpop.IsOrdering(c.Func)
}

// branchBounds is bounds for a branch. It also uses equalities and conditions on one input, which
// elsewhere are the join's keys and its inputs' filters.
func (f inequalityFinder) branchBounds(conds []logical.Expr) (found []inequality, rest []logical.Expr) {
	var keys []equality
	var own [2][]logical.Expr
	for _, c := range conds {
		if logical.IsVolatile(c) {
			continue
		}
		if k, ok := f.equalityIn(c); ok {
			keys = append(keys, k)
		} else if f.side(c) == logical.BuildRight {
			own[1] = append(own[1], logical.Tolerate(c))
		} else if logical.ColumnsWithin(c, 0, f.leftWidth) {
			own[0] = append(own[0], logical.Tolerate(c))
		}
	}
	if found, rest = f.bounds(conds); keys != nil {
		found, rest = f.withKeys(found, keys), conds
	}
	if own[0] != nil || own[1] != nil || found == nil { // 0 <= 0 in the rows that pass
		zero := &logical.Literal{Value: int64(0), DataType: catalog.BigInt}
		found = append(found, inequality{low: onlyWhen(own[0], zero), high: onlyWhen(own[1], zero), gate: true})
	}
	return found, rest
}

// withKeys returns bounds that also imply the equalities.
func (f inequalityFinder) withKeys(bounds []inequality, keys []equality) []inequality {
	lows := map[logical.BuildSide]bool{}
	for i, q := range bounds {
		if wider, ok := f.prefixed(keys, equality{inequality: q}); ok {
			bounds[i], lows[f.side(q.low)] = wider, true
		}
	}
	last := len(keys) - 1
	for _, low := range []logical.BuildSide{logical.BuildLeft, logical.BuildRight} {
		switch k := keys[last].facing(f, low); {
		case lows[low]:
		case last == 0 && !k.nullSafe:
			bounds = append(bounds, k.inequality)
		default:
			if q, ok := f.prefixed(keys[:last], k); ok {
				bounds = append(bounds, q)
			}
		}
	}
	return bounds
}

package physical

import (
	"slices"

	"skein/planner/internal/logical"
)

// RangeBound is an inequality between a row of a join's build side and one of its probe side.
type RangeBound struct {
	// Build and Probe each read the columns of their own input. Equal values of the two have
	// the same representation.
	Build, Probe logical.Expr
	Above        bool // Build must be above Probe, and not below it
	Strict       bool // equal values do not satisfy the bound
	// A NULL on that side satisfies the bound, even if the other side is NULL too.
	NullBuild, NullProbe bool
}

// JoinRange is a part of the pairs that a join's residual condition accepts, which an index of the
// build side finds.
type JoinRange struct {
	// Condition accepts the pairs of this range.
	Condition logical.Expr
	// Bounds hold for each of them. The index is sorted by the first.
	Bounds []RangeBound
	// Rest decides the pairs that are within the bounds and for which no operand of a bound
	// fails. It is nil if all of them match.
	Rest logical.Expr
}

// RangesOf returns the ranges of a join whose inputs have the given numbers of columns. Each pair
// that the residual accepts is in exactly one. There are none if it has no inequality between the
// inputs.
func RangesOf(op *HashJoin, leftWidth, rightWidth int) []JoinRange {
	f := inequalityFinder{leftWidth: leftWidth, width: leftWidth + rightWidth}
	whole := search{conds: logical.Conjuncts(op.Residual)}
	searches, boundsOf := f.split(whole, maxSearches), f.branchBounds
	if len(searches) == 1 || f.comparesExtremes(op.Kind, searches) {
		searches, boundsOf = []search{whole}, f.bounds
	}
	var ranges []JoinRange
	for _, s := range searches {
		found, rest := boundsOf(s.conds)
		if len(found) == 0 {
			return nil
		}
		ranges = append(ranges, JoinRange{
			Condition: logical.And(slices.Concat(s.excluded, s.conds)...),
			Bounds:    f.onBuildSide(found, op.Build),
			Rest:      logical.And(slices.Concat(s.excluded, rest)...),
		})
	}
	return ranges
}

// bounds returns the inequalities that conds imply, and the conditions that those leave open.
func (f inequalityFinder) bounds(conds []logical.Expr) (found []inequality, rest []logical.Expr) {
	for _, cond := range conds {
		if logical.IsVolatile(cond) {
			rest = append(rest, cond)
			continue
		}
		more, exact := f.impliedBy(cond)
		if found = append(found, more...); !exact {
			rest = append(rest, cond)
		}
	}
	return found, rest
}

// onBuildSide restates inequalities as the bounds of an index.
func (f inequalityFinder) onBuildSide(found []inequality, build logical.BuildSide) []RangeBound {
	own := make([]int, f.width) // ordinals within the inputs
	for i := range own {
		own[i] = i
		if i >= f.leftWidth {
			own[i] -= f.leftWidth
		}
	}
	bounds, sortable := make([]RangeBound, len(found)), 0
	for i, q := range found {
		b, high := RangeBound{Build: q.low, Probe: q.high, Strict: q.strict, NullBuild: q.nullLow, NullProbe: q.nullHigh}, logical.BuildRight
		if !q.gate { // a gate is last
			high, sortable = f.side(q.high), i+1
		}
		if high == build {
			b = RangeBound{Build: q.high, Probe: q.low, Above: true, Strict: q.strict, NullBuild: q.nullHigh, NullProbe: q.nullLow}
		}
		b.Build, b.Probe = logical.Remap(b.Build, own), logical.Remap(b.Probe, own)
		bounds[i] = b
	}
	first := leadingBound(bounds[:sortable])
	bounds[0], bounds[first] = bounds[first], bounds[0]
	return bounds
}

// leadingBound chooses the bound to sort by. A search costs no more than the rows that satisfy
// this bound and any one other, so it should be one end of an interval. If no bounds share an
// operand, it is one of the rarer direction, which pairs with the most others.
func leadingBound(bounds []RangeBound) int {
	for _, shared := range []func(a, b RangeBound) bool{
		func(a, b RangeBound) bool { return logical.EqualExpr(a.Build, b.Build) },
		func(a, b RangeBound) bool { return logical.EqualExpr(a.Probe, b.Probe) },
	} {
		for i, a := range bounds {
			if !a.Above && slices.ContainsFunc(bounds, func(b RangeBound) bool { return b.Above && shared(a, b) }) {
				return i
			}
		}
	}
	above := 0
	for _, b := range bounds {
		if b.Above {
			above++
		}
	}
	return max(0, slices.IndexFunc(bounds, func(b RangeBound) bool { return b.Above == (2*above < len(bounds)) }))
}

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

// JoinRange is the part of a join's residual condition that an index of the build side answers.
type JoinRange struct {
	// Bounds hold for each pair that the condition accepts. The index is sorted by the first.
	Bounds []RangeBound
	// Rest decides the pairs that are within the bounds and for which no operand of a bound
	// fails. It is nil if all of them match.
	Rest logical.Expr
}

// RangeOf returns the range of a join whose inputs have the given numbers of columns, or nil if
// its condition has no inequality between them.
func RangeOf(op *HashJoin, leftWidth, rightWidth int) *JoinRange {
	finder := inequalityFinder{leftWidth: leftWidth, width: leftWidth + rightWidth}
	own := make([]int, finder.width) // ordinals within the inputs
	for i := range own {
		if own[i] = i; i >= leftWidth {
			own[i] -= leftWidth
		}
	}
	var bounds []RangeBound
	var rest []logical.Expr
	for _, cond := range logical.Conjuncts(op.Residual) {
		if logical.IsVolatile(cond) {
			rest = append(rest, cond)
			continue
		}
		found, exact := finder.impliedBy(cond)
		if !exact {
			rest = append(rest, cond)
		}
		for _, q := range found {
			b := RangeBound{Build: q.low, Probe: q.high, Strict: q.strict, NullBuild: q.nullLow, NullProbe: q.nullHigh}
			if finder.side(q.high) == op.Build {
				b = RangeBound{Build: q.high, Probe: q.low, Above: true, Strict: q.strict, NullBuild: q.nullHigh, NullProbe: q.nullLow}
			}
			b.Build, b.Probe = logical.Remap(b.Build, own), logical.Remap(b.Probe, own)
			bounds = append(bounds, b)
		}
	}
	if len(bounds) == 0 {
		return nil
	}
	first := leadingBound(bounds)
	bounds[0], bounds[first] = bounds[first], bounds[0]
	r := &JoinRange{Bounds: bounds}
	if len(rest) > 0 {
		r.Rest = logical.And(rest...)
	}
	return r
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

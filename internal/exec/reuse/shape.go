package reuse

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/internal/exec/querycache"
	"skein/planner"
)

// shape is a pipeline without the constants of its bounds.
type shape struct {
	digest querycache.Digest
	bounds []*bound
}

// shapeOf returns nil unless a scan and the operators above it may be cached.
func shapeOf(scan *planner.TabletScan, above []planner.Operator) *shape {
	if scan.InOrder || scan.Keys != nil || scan.Table.ChangesAfter != 0 {
		return nil
	}
	var e encoder
	e.number(int64(scan.Table.ID))
	e.columns(scan)
	if e.failed() {
		return nil
	}
	bounds := e.filter(scan)
	for _, op := range above {
		e.operator(op)
	}
	if e.failed() {
		return nil
	}
	return &shape{digest: sha256.Sum256(e.bytes), bounds: bounds}
}

// filter encodes the conjuncts of a scan's filter, and returns its bounds. It sorts them, because the planner's order
// depends on estimates.
func (e *encoder) filter(scan *planner.TabletScan) (bounds []*bound) {
	type conjunct struct {
		encoder
		bound *bound
	}
	var all []*conjunct
	for _, x := range planner.Conjuncts(scan.Filter) {
		c := &conjunct{bound: boundOf(scan, x)}
		if c.bound == nil {
			c.expr(x)
		} else {
			c.text("bound")
			c.text(c.bound.op)
			c.expr(c.bound.operand)
		}
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b *conjunct) int { return bytes.Compare(a.bytes, b.bytes) })
	e.count(len(all))
	for _, c := range all {
		e.bytes, e.refused = append(e.bytes, c.bytes...), e.refused || c.refused
		if c.bound != nil {
			bounds = append(bounds, c.bound)
		}
	}
	return bounds
}

// piece is the rows of a class that have one key in each segment.
type piece struct {
	// digest identifies the computation apart from the segment and the build sides.
	digest querycache.Digest
	// narrowing selects the piece among the rows that the scan's filter keeps.
	narrowing Narrowing
	isMargin  bool
	sighting  *querycache.Sighting
	early     *querycache.Sighting // of Run.Repeats, or nil
}

// giveUp keeps the next queries from caching the piece.
func (p *piece) giveUp() {
	p.sighting.GiveUp()
	if p.early != nil {
		p.early.GiveUp()
	}
}

// Narrowing is a further condition on the planned columns of a scan. The zero value keeps all rows.
type Narrowing struct {
	Condition planner.Expr
	// MayFail says that it must run after the scan's own filter, which may exclude the rows that it fails for.
	MayFail bool
}

// pieces returns the piece within some limits, and then the margin if a limit is rounded.
func (s *shape) pieces(limits []limit) []*piece {
	var inside, outside []planner.Expr
	var mayFail bool
	inner, margin := encoder{bytes: slices.Clone(s.digest[:])}, encoder{}
	for i, b := range s.bounds {
		l := limits[i]
		inner.flag(l.covered)
		if l.covered {
			continue
		}
		inner.number(l.value)
		margin.number(b.value)
		if l.value != b.value {
			inside = append(inside, b.comparison(b.op, l.value))
			outside = append(outside, b.comparison(cmpop.Negate(b.op), l.value))
			mayFail = mayFail || b.violation != nil
		}
	}
	whole := &piece{digest: sha256.Sum256(inner.bytes)}
	if inside == nil {
		return []*piece{whole}
	}
	whole.narrowing = Narrowing{planner.And(inside...), mayFail}
	return []*piece{whole, {
		digest:    sha256.Sum256(append(inner.bytes, margin.bytes...)),
		narrowing: Narrowing{anyOf(outside), mayFail},
		isMargin:  true,
	}}
}

func anyOf(conditions []planner.Expr) planner.Expr {
	result := conditions[0]
	for _, next := range conditions[1:] {
		result = &planner.Call{Func: "or", Args: []planner.Expr{result, next}, DataType: catalog.Boolean, Null: true}
	}
	return result
}

// class is the segments of a scan that have the same limits.
type class struct {
	limits   []limit
	segments []Segment
	pieces   []*piece
}

// mostClasses bounds the classes of one scan. The segments of further ones stay in the scan.
const mostClasses = 64

func (s *shape) classify(segments []Segment) (classes []*class) {
	limits := make([]limit, len(s.bounds))
	for _, segment := range segments {
		for i, b := range s.bounds {
			limits[i] = b.limitFor(segment)
		}
		at := slices.IndexFunc(classes, func(c *class) bool { return slices.Equal(c.limits, limits) })
		switch {
		case at >= 0:
			classes[at].segments = append(classes[at].segments, segment)
		case len(classes) < mostClasses:
			classes = append(classes, &class{slices.Clone(limits), []Segment{segment}, s.pieces(limits)})
		}
	}
	return classes
}

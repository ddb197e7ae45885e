package physical

import (
	"cmp"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner/internal/logical"
)

// inequality says that low is less than high, or equal to it unless strict is set.
type inequality struct {
	low, high logical.Expr
	strict    bool
	// A NULL on that side satisfies the inequality.
	nullLow, nullHigh bool
	// gate says that low and high only select rows of the left and the right input. They may be constants.
	gate bool
}

// inequalityFinder finds the inequalities between the inputs of a join.
type inequalityFinder struct {
	leftWidth, width int
}

// side returns the input that e reads, or "" if it reads both or none.
func (f inequalityFinder) side(e logical.Expr) logical.BuildSide {
	switch {
	case !logical.HasColumns(e):
	case logical.ColumnsWithin(e, 0, f.leftWidth):
		return logical.BuildLeft
	case logical.ColumnsWithin(e, f.leftWidth, f.width):
		return logical.BuildRight
	}
	return ""
}

// impliedBy returns inequalities that hold where cond is true. With exact, cond is also true
// where all of them hold and no operand fails.
func (f inequalityFinder) impliedBy(cond logical.Expr) (found []inequality, exact bool) {
	c, ok := cond.(*logical.Call)
	if !ok {
		return nil, false
	}
	switch c.Func {
	case logical.TolerateFunc:
		return f.impliedBy(c.Args[0])
	case logical.LetFunc:
		if body := withoutLet(c); body != nil {
			return f.impliedBy(body)
		}
	case "and":
		exact = true
		for _, part := range c.Args {
			more, all := f.impliedBy(part)
			found, exact = append(found, more...), exact && all
		}
		return found, exact
	case "or":
		return f.impliedByOr(c)
	case "<", "<=":
		return f.comparison(c.Args[0], c.Args[1], c.Func == "<")
	case ">", ">=":
		return f.comparison(c.Args[1], c.Args[0], c.Func == ">")
	case "<<", "<<=":
		return f.within(c.Func, c.Args[0], c.Args[1])
	case ">>", ">>=":
		return f.within("<<"+c.Func[2:], c.Args[1], c.Args[0])
	case "not":
		if inner, ok := c.Args[0].(*logical.Call); ok && cmpop.IsOrdering(inner.Func) {
			return f.impliedBy(&logical.Call{Func: cmpop.Negate(inner.Func), Args: inner.Args, DataType: catalog.Boolean, Null: true})
		}
	case "overlaps":
		first, _ := f.comparison(extreme("least", c.Args[:2]), extreme("greatest", c.Args[2:]), false)
		second, _ := f.comparison(extreme("least", c.Args[2:]), extreme("greatest", c.Args[:2]), false)
		return append(first, second...), false
	}
	return nil, false
}

// within returns the inequalities that hold where an address is within a network.
func (f inequalityFinder) within(op string, address, network logical.Expr) (found []inequality, exact bool) {
	bounds := logical.ContainmentBounds(op, address, network)
	return f.impliedBy(&logical.Call{Func: "and", Args: []logical.Expr{bounds[0], bounds[1]}, DataType: catalog.Boolean, Null: true})
}

// comparison returns the inequalities that follow from one between two expressions.
func (f inequalityFinder) comparison(low, high logical.Expr, strict bool) (found []inequality, exact bool) {
	a, b := f.side(low), f.side(high)
	switch {
	case a != "" && b != "" && a != b:
		if low, high, ok := inOneType(low, high); ok {
			return []inequality{{low: low, high: high, strict: strict}}, true
		}
	case !logical.HasColumns(high):
		return f.difference(low, high, true, strict), false
	case !logical.HasColumns(low):
		return f.difference(high, low, false, strict), false
	}
	return nil, false
}

// inOneType gives two compared expressions one representation. The cast of a very large
// decimal may fail, which makes its row a candidate for all rows of the other input.
func inOneType(x, y logical.Expr) (_, _ logical.Expr, ok bool) {
	if a, b, ok := logical.AsKeys(x, y); ok {
		_, nested := x.Type().(arrow.NestedType)
		return a, b, (!nested || coltype.IsNumeric(x.Type()) || coltype.IsPacked(x.Type())) && x.Type().ID() != arrow.NULL
	}
	return asWideDecimals(x, y)
}

// asWideDecimals casts two decimals to the widest type of their greater scale.
func asWideDecimals(x, y logical.Expr) (_, _ logical.Expr, ok bool) {
	a, isDecimal := x.Type().(*arrow.Decimal128Type)
	b, areDecimals := y.Type().(*arrow.Decimal128Type)
	if !isDecimal || !areDecimals {
		return nil, nil, false
	}
	common := &arrow.Decimal128Type{Precision: catalog.MaxDecimalPrecision, Scale: max(a.Scale, b.Scale)}
	return &logical.Cast{Arg: x, DataType: common}, &logical.Cast{Arg: y, DataType: common}, true
}

// difference solves x - y < limit for x, or x - y > limit if below is false. It also accepts abs(x - y) < limit.
func (f inequalityFinder) difference(e, limit logical.Expr, below, strict bool) []inequality {
	inner := logical.ArgumentOf("abs", e)
	if inner != nil {
		e = inner
	}
	c, ok := e.(*logical.Call)
	if !ok || c.Func != "-" || len(c.Args) != 2 || inner != nil && !below {
		return nil
	}
	solve := func(x, y logical.Expr) []inequality {
		sum, strict := exactSum(y, limit), strict
		if sum == nil && below {
			sum, strict = cmp.Or(numericCeiling(y, limit), floatCeiling(y, limit)), false
		}
		if y = sum; y == nil || f.side(x) == "" || f.side(y) == "" {
			return nil
		}
		if !below {
			x, y = y, x
		}
		found, _ := f.comparison(x, y, strict)
		return found
	}
	if inner == nil {
		return solve(c.Args[0], c.Args[1])
	}
	return append(solve(c.Args[0], c.Args[1]), solve(c.Args[1], c.Args[0])...)
}

// numericCeiling returns x + distance for a numeric and a finite constant, or nil. It is only an upper bound, because
// a difference can be NaN, which is above every distance.
func numericCeiling(x, distance logical.Expr) logical.Expr {
	l, ok := distance.(*logical.Literal)
	if !ok || !coltype.IsNumeric(x.Type()) || !coltype.IsNumeric(l.DataType) {
		return nil
	}
	if p, ok := l.Value.([]byte); !ok || !numeric.Decode(p).IsFinite() {
		return nil
	}
	return &logical.Call{Func: "+", Args: []logical.Expr{x, l}, DataType: coltype.Numeric, Null: x.Nullable()}
}

// exactSum returns x + distance, or nil for types whose sums are rounded or follow a calendar.
func exactSum(x, distance logical.Expr) logical.Expr {
	switch t := x.Type(); {
	case arrow.IsInteger(t.ID()) && arrow.TypeEqual(t, distance.Type()):
	case t.ID() == arrow.DECIMAL128:
		var ok bool
		if x, distance, ok = asWideDecimals(x, distance); !ok {
			return nil
		}
	case t.ID() == arrow.DATE32 && distance.Type().ID() == arrow.INT32:
	case arrow.TypeEqual(t, catalog.Timestamp) || arrow.TypeEqual(t, catalog.TimestampTZ):
		l, ok := distance.(*logical.Literal)
		if !ok {
			return nil
		}
		span, ok := l.Value.(arrow.MonthDayNanoInterval)
		if !ok || span.Months != 0 || span.Nanoseconds%1000 != 0 || span.Days != 0 && !arrow.TypeEqual(t, catalog.Timestamp) {
			return nil
		}
	default:
		return nil
	}
	return &logical.Call{Func: "+", Args: []logical.Expr{x, distance}, DataType: x.Type(), Null: true}
}

// floatCeiling returns an upper bound for every y whose rounded difference y - x is at most distance. It returns nil
// unless distance is a finite literal.
func floatCeiling(x, distance logical.Expr) logical.Expr {
	l, ok := distance.(*logical.Literal)
	if !ok || x.Type().ID() != arrow.FLOAT64 {
		return nil
	}
	d, ok := l.Value.(float64)
	if d = math.Nextafter(d, math.Inf(1)); !ok || math.IsNaN(d) || math.IsInf(d, 0) {
		return nil
	}
	return &logical.Call{Func: "+", Args: []logical.Expr{x, &logical.Literal{Value: d, DataType: x.Type()}}, DataType: x.Type(), Null: true}
}

// impliedByOr handles a row comparison, a comparison that a NULL also satisfies, as in x < hi OR hi IS NULL, and
// branches that all bound one expression, as those of BETWEEN SYMMETRIC do.
func (f inequalityFinder) impliedByOr(or *logical.Call) (found []inequality, exact bool) {
	if q, ok := f.lexicographic(or); ok {
		return []inequality{q}, false
	}
	var nulls []logical.Expr
	branches := 0
	for _, branch := range logical.Disjuncts(or) {
		branch = withoutTolerate(branch)
		if tested := logical.ArgumentOf("is null", branch); tested != nil {
			nulls = append(nulls, tested)
			continue
		}
		more, all := f.impliedBy(branch)
		if branches++; branches == 1 {
			found, exact = more, all
		} else {
			found, exact = eitherOf(found, more), false
		}
	}
	if len(nulls) == 0 {
		return found, exact
	}
	exact = exact && len(found) == 1
	var kept []inequality
next:
	for _, q := range found {
		for _, tested := range nulls {
			low, lowOnly := nullWith(q.low, tested)
			high, highOnly := nullWith(q.high, tested)
			if !low && !high {
				continue next
			}
			q.nullLow, q.nullHigh, exact = q.nullLow || low, q.nullHigh || high, exact && (lowOnly || highOnly)
		}
		kept = append(kept, q)
	}
	return kept, exact && len(kept) == 1
}

// nullWith reports whether e is NULL where tested is, and whether it is NULL only there.
func nullWith(e, tested logical.Expr) (null, only bool) {
	if logical.EqualExpr(e, tested) {
		return true, true
	}
	switch e := e.(type) {
	case *logical.Cast: // a JSON null may become NULL
		null, only = nullWith(e.Arg, tested)
		_, fixed := e.Arg.Type().(arrow.FixedWidthDataType)
		return null, only && fixed
	case *logical.Call:
		if e.Func == "+" || e.Func == "-" {
			return slices.ContainsFunc(e.Args, func(a logical.Expr) bool { null, _ := nullWith(a, tested); return null }), false
		}
	}
	return false, false
}

// eitherOf returns inequalities that hold where all of a or all of b do.
func eitherOf(a, b []inequality) []inequality {
	var out []inequality
	for _, p := range a {
		for _, q := range b {
			if p.nullLow || p.nullHigh || q.nullLow || q.nullHigh || !arrow.TypeEqual(p.low.Type(), q.low.Type()) ||
				!arrow.TypeEqual(p.high.Type(), q.high.Type()) {
				continue
			}
			if logical.EqualExpr(p.low, q.low) {
				p.high = extreme("greatest", []logical.Expr{p.high, q.high})
			} else if logical.EqualExpr(p.high, q.high) {
				p.low = extreme("least", []logical.Expr{p.low, q.low})
			} else {
				continue
			}
			p.strict = p.strict && q.strict
			out = append(out, p)
			break
		}
	}
	return out
}

// extreme calls least or greatest, which ignore NULLs, on arguments of one type.
func extreme(function string, args []logical.Expr) logical.Expr {
	return &logical.Call{Func: function, Args: args, DataType: args[0].Type(), Null: true}
}

// withoutLet returns the body of a let expression with the values in place. It returns nil
// unless they are only read as operands of conditions.
func withoutLet(let *logical.Call) logical.Expr {
	values, ok := let.Args[:len(let.Args)-1], true
	var fill func(e logical.Expr) logical.Expr
	fill = func(e logical.Expr) logical.Expr {
		switch e := e.(type) {
		case *logical.Cast:
			return &logical.Cast{Arg: fill(e.Arg), DataType: e.DataType}
		case *logical.Call:
			if e.Func == logical.LetValueFunc {
				return values[e.Args[0].(*logical.Literal).Value.(int64)]
			}
			if e.Func == "and" || e.Func == "or" || e.Func == "=" || cmpop.IsOrdering(e.Func) {
				out := *e
				out.Args = make([]logical.Expr, len(e.Args))
				for i, a := range e.Args {
					out.Args[i] = fill(a)
				}
				return &out
			}
		}
		logical.Walk(e, func(x logical.Expr) { ok = ok && logical.ArgumentOf(logical.LetValueFunc, x) == nil })
		return e
	}
	if body := fill(let.Args[len(values)]); ok {
		return body
	}
	return nil
}

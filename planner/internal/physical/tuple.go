package physical

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// An index orders tuples field by field. One bound on tuples therefore answers a row comparison,
// or equalities together with an inequality.

// equality is an equality between the inputs. Its left operand is low.
type equality struct {
	inequality
	nullSafe bool
}

// equalityIn recognises an equality between the inputs.
func (f inequalityFinder) equalityIn(cond logical.Expr) (equality, bool) {
	c, ok := withoutTolerate(cond).(*logical.Call)
	if !ok || c.Func != "=" && c.Func != "is not distinct from" || f.side(c.Args[0]) == "" || f.side(c.Args[1]) == "" {
		return equality{}, false
	}
	found, _ := f.comparison(c.Args[0], c.Args[1], false)
	if len(found) == 0 {
		return equality{}, false
	}
	return equality{found[0], c.Func != "="}.facing(f, logical.BuildLeft), true
}

// facing returns the equality with the operand of one side as low.
func (e equality) facing(f inequalityFinder, low logical.BuildSide) equality {
	if f.side(e.low) != low {
		e.low, e.high = e.high, e.low
	}
	return e
}

// prefixed returns an inequality of tuples that holds where the keys and q do. q may be an
// equality that is read as low <= high. The result is false if there are no such tuples.
func (f inequalityFinder) prefixed(keys []equality, q equality) (inequality, bool) {
	fields := make([]equality, len(keys), len(keys)+1)
	for i, k := range keys {
		fields[i] = k.facing(f, f.side(q.low))
	}
	return tuples(append(fields, q), len(keys)+1)
}

// tuples compares the operands of fields in order. A tuple is NULL if one of its first required
// fields is, unless that is null-safe. It is strict if the last field is.
func tuples(fields []equality, required int) (inequality, bool) {
	var values, present [2][]logical.Expr
	var types []arrow.Field
	for i, field := range fields {
		x, y, ok := field.low, field.high, !field.nullLow && !field.nullHigh
		if ok && !arrow.TypeEqual(x.Type(), y.Type()) {
			x, y, ok = asWideDecimals(x, y)
		}
		if !ok {
			return inequality{}, false
		}
		types = append(types, arrow.Field{Name: "f" + strconv.Itoa(i+1), Type: x.Type(), Nullable: true})
		for side, e := range [2]logical.Expr{x, y} {
			values[side] = append(values[side], e)
			if i < required && !field.nullSafe && e.Nullable() {
				present[side] = append(present[side], &logical.Call{Func: "is not null", Args: []logical.Expr{e}, DataType: catalog.Boolean})
			}
		}
	}
	tuple := func(side int) logical.Expr {
		return onlyWhen(present[side], &logical.Call{Func: "row", Args: values[side], DataType: arrow.StructOf(types...)})
	}
	return inequality{low: tuple(0), high: tuple(1), strict: fields[len(fields)-1].strict}, true
}

// lexicographic recognises "x < y OR (x = y AND ...)", the form of a row comparison.
func (f inequalityFinder) lexicographic(or logical.Expr) (inequality, bool) {
	branches := logical.Disjuncts(or)
	if len(branches) != 2 || !isComparison(withoutTolerate(branches[0])) {
		return inequality{}, false
	}
	first, _ := f.impliedBy(branches[0])
	if len(first) != 1 || !first[0].strict {
		return inequality{}, false
	}
	head, ties := first[0], logical.Conjuncts(branches[1])
	head.strict = false
	at := slices.IndexFunc(ties, func(cond logical.Expr) bool {
		e, ok := f.equalityIn(cond)
		if ok {
			e = e.facing(f, f.side(head.low))
		}
		return ok && !e.nullSafe && logical.EqualExpr(e.low, head.low) && logical.EqualExpr(e.high, head.high)
	})
	if at < 0 {
		return inequality{}, false
	}
	tail, _ := f.impliedBy(logical.And(slices.Delete(ties, at, at+1)...))
	for _, q := range tail {
		if f.side(q.low) != f.side(head.low) {
			continue
		}
		if out, ok := tuples([]equality{{inequality: head}, {inequality: q}}, 1); ok {
			return out, true
		}
	}
	return head, true
}

// onlyWhen is e where all conds are true, and NULL elsewhere.
func onlyWhen(conds []logical.Expr, e logical.Expr) logical.Expr {
	if len(conds) == 0 {
		return e
	}
	return &logical.Case{Whens: []logical.When{{Cond: logical.And(conds...), Then: e}}, Else: &logical.Literal{DataType: e.Type()}, DataType: e.Type()}
}

// withoutTolerate returns the condition of which e is a tolerant copy, or else e.
func withoutTolerate(e logical.Expr) logical.Expr {
	if inner := logical.ArgumentOf(logical.TolerateFunc, e); inner != nil {
		return inner
	}
	return e
}

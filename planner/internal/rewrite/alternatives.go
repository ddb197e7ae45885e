package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// alternatives is an OR in a residual, of which each branch has keys. A row is repeated for
// each branch, with that branch's number and keys. A pair counts only under the first branch
// that it satisfies.
type alternatives struct {
	sides
	branches []logical.Expr
	rest     []logical.Expr // the other conjuncts of the residual
	// slots are the keys of the join. Each has a key of every branch, or a zero keyPair.
	slots   [][]keyPair
	narrows bool    // a branch also relates the inputs by something that is no key
	repeats [2]bool // a side whose keys are the same in all branches is not repeated
}

// byAlternatives is the expansion for an OR, or nil if one of its branches has no keys.
func byAlternatives(s sides, cond logical.Expr, rest []logical.Expr) *expansion {
	x := &alternatives{sides: s, branches: logical.Disjuncts(cond), rest: rest}
	if len(x.branches) < 2 || len(x.branches) > maxCompared {
		return nil
	}
	keys, wide := make([][]keyPair, len(x.branches)), false
	for i, b := range x.branches {
		spans := false
		for _, c := range logical.Conjuncts(b) {
			k, ok := s.key(c)
			if ok {
				keys[i], wide = append(keys[i], k), wide || k.sides[0].Type().ID() == arrow.INT64
			}
			spans, x.narrows = spans || s.relates(c), x.narrows || !ok && s.relates(c)
		}
		if spans && keys[i] == nil { // without such a conjunct, all pairs that remain are output
			return nil
		}
	}
	for i := range keys {
		for _, k := range keys[i] {
			if wide && arrow.IsInteger(k.sides[0].Type().ID()) {
				k.sides = [2]logical.Expr{asBigint(k.sides[0]), asBigint(k.sides[1])}
			}
			x.place(i, k)
		}
	}
	if x.slots == nil {
		return nil
	}
	for _, slot := range x.slots {
		for side := range x.repeats {
			x.repeats[side] = x.repeats[side] || slices.ContainsFunc(slot, func(k keyPair) bool {
				return k.cond == nil || k.nullSafe != slot[0].nullSafe || !logical.EqualExpr(k.sides[side], slot[0].sides[side])
			})
		}
	}
	return &expansion{repeatsLeft: x.repeats[0], join: x.join}
}

// asBigint lets integer keys of different widths share a slot.
func asBigint(e logical.Expr) logical.Expr {
	if e.Type().ID() == arrow.INT64 {
		return e
	}
	return &logical.Cast{Arg: e, DataType: catalog.BigInt}
}

// place puts a key of a branch into a free slot of its types.
func (x *alternatives) place(branch int, key keyPair) {
	at := slices.IndexFunc(x.slots, func(slot []keyPair) bool {
		k := firstKey(slot)
		return slot[branch].cond == nil && arrow.TypeEqual(k.sides[0].Type(), key.sides[0].Type()) && arrow.TypeEqual(k.sides[1].Type(), key.sides[1].Type())
	})
	if at < 0 {
		at, x.slots = len(x.slots), append(x.slots, make([]keyPair, len(x.branches)))
	}
	x.slots[at][branch] = key
}

func firstKey(slot []keyPair) keyPair {
	return slot[slices.IndexFunc(slot, func(k keyPair) bool { return k.cond != nil })]
}

// matchesNulls reports whether a slot is null-safe. A branch without a key in it puts NULL there.
func matchesNulls(slot []keyPair) bool {
	return slices.ContainsFunc(slot, func(k keyPair) bool { return k.cond == nil || k.nullSafe })
}

func (x *alternatives) join(_ *pairAvoidance, j *logical.Join) logical.Node {
	inputs, keys := j.Inputs(), make([]keyPair, len(x.slots))
	var numbers keyPair
	for side := range inputs {
		if x.repeats[side] {
			inputs[side], numbers.sides[side] = x.repeated(side, inputs[side])
		}
		for i, slot := range x.slots {
			keys[i].sides[side], keys[i].nullSafe = x.slotKey(side, slot, numbers.sides[side]), matchesNulls(slot)
		}
	}
	if x.repeats[0] && x.repeats[1] {
		keys = append(keys, numbers)
	}
	width := logical.OutputWidth(inputs[0])
	residual, number := widenedLeft(j.Residual, x.sides[1], width), numbers.sides[0]
	if number == nil && x.repeats[1] {
		number = logical.ShiftColumns(numbers.sides[1], width)
	}
	if number != nil && !isExistenceJoin(j.Kind) {
		first := &logical.Case{Else: logical.BoolLiteral(false), DataType: catalog.Boolean}
		for i, b := range x.branches {
			first.Whens = append(first.Whens, logical.When{Cond: widenedLeft(b, x.sides[1], width), Then: logical.Equal(number, bigint(i))})
		}
		if !x.narrows { // else a range index needs the OR
			residual = widenedLeft(logical.And(x.rest...), x.sides[1], width)
		}
		residual = logical.And(residual, first)
	}
	out := withKeys(&logical.Join{Kind: j.Kind, Left: inputs[0], Right: inputs[1], On: j.On}, keys, residual)
	return originalColumns(j, out, out)
}

// repeated returns each row of an input once for each branch that it may satisfy, and the
// column with the number of that branch.
func (x *alternatives) repeated(side int, in logical.Node) (logical.Node, logical.Expr) {
	width := logical.OutputWidth(in)
	in, _ = extended(in, "branch", []logical.Expr{bigint(len(x.branches))})
	rows := &logical.Unnest{Input: in, Lists: 1, NotNull: true, Fanout: uint64(len(x.branches))}
	number := logical.ColumnAt(logical.OutputFields(rows), width)
	possible := &logical.Case{Else: logical.BoolLiteral(true), DataType: catalog.Boolean}
	for i, b := range x.branches {
		conds := x.own(side, slices.Concat(x.rest, logical.Conjuncts(b)))
		for _, slot := range x.slots {
			if k := slot[i]; k.cond != nil && !k.nullSafe && k.sides[side].Nullable() && matchesNulls(slot) {
				conds = append(conds, predicate("is not null", k.sides[side]))
			}
		}
		if conds != nil {
			possible.Whens = append(possible.Whens, logical.When{Cond: logical.Equal(number, bigint(i)), Then: logical.Tolerate(logical.And(conds...))})
		}
	}
	if possible.Whens == nil {
		return rows, number
	}
	return &logical.Filter{Input: rows, Predicate: possible}, number
}

// slotKey computes a slot over one input. number is nil if that is not repeated.
func (x *alternatives) slotKey(side int, slot []keyPair, number logical.Expr) logical.Expr {
	key := firstKey(slot).sides[side]
	if number == nil {
		if !logical.CanFail(key) {
			return key
		}
		var possible []logical.Expr
		for _, b := range x.branches {
			possible = append(possible, logical.And(append(x.own(side, logical.Conjuncts(b)), logical.BoolLiteral(true))...))
		}
		return guarded(key, simplify(append(x.own(side, x.rest), logical.Or(possible...))))
	}
	out := &logical.Case{Else: &logical.Literal{DataType: key.Type()}, DataType: key.Type()}
	for i, k := range slot {
		if k.cond != nil {
			out.Whens = append(out.Whens, logical.When{Cond: logical.Equal(number, bigint(i)), Then: k.sides[side]})
		}
	}
	return out
}

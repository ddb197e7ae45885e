package viewdelta

import (
	"slices"

	"skein/planner"
)

// restriction keeps the rows that agree with some row of keys in all matches. Without matches it keeps all rows.
type restriction struct {
	keys    planner.Node // shared
	matches []match
	// guarded says that the restriction has passed a barrier, so its values must stay leakproof.
	guarded bool
	// rare says that there are usually no keys.
	rare bool
}

// match compares a value of the restricted row with a column of the keys.
type match struct {
	value    planner.Expr
	key      int
	nullSafe bool
	isNull   bool // in all rows of the keys
}

func (r restriction) apply(n planner.Node) planner.Node {
	if len(r.matches) == 0 {
		return n
	}
	// Zone maps find the NULLs of one column. Any other test for NULL would only make n look small enough to be read first.
	for _, m := range r.matches {
		if m.isNull && isColumn(m.value) && readsOneTable(n) {
			n = filter(n, isNull(substitute(m.value, columns(n))))
		}
	}
	if r.rare || slices.ContainsFunc(r.matches, func(m match) bool { return m.nullSafe }) {
		// Unlike a semi join, an inner join does not read n if there are no keys.
		return r.distinct().join(planner.InnerJoin, n)
	}
	return r.join(planner.SemiJoin, n)
}

// distinct returns the same restriction with keys of which a row matches at most one.
func (r restriction) distinct() restriction {
	all, used := columns(r.keys), make([]planner.Expr, len(r.matches))
	r.matches = slices.Clone(r.matches)
	for i, m := range r.matches {
		used[i], r.matches[i].key = all[m.key], i
	}
	r.keys = &planner.Aggregate{Input: project(r.keys, used), GroupBy: span(0, len(used))}
	return r
}

// join joins n with the keys, and returns the columns of n.
func (r restriction) join(kind planner.JoinKind, n planner.Node) planner.Node {
	own, out := columns(n), &planner.Join{Kind: kind, Left: n, Right: r.keys}
	var computed []planner.Expr
	for _, m := range r.matches {
		at := len(own) + len(computed)
		if c, ok := m.value.(*planner.Column); ok {
			at = c.Index
		} else { // A filter or a join above may exclude the row, so it must not fail here.
			computed = append(computed, planner.OrNull(substitute(m.value, own)))
		}
		out.On = append(out.On, planner.JoinKey{Left: at, Right: m.key, NullSafe: m.nullSafe})
	}
	if computed != nil {
		out.Left = project(n, own, computed)
	}
	return firstColumns(out, len(own))
}

// below returns the part of r that an input can apply. move restates a value over that input, or returns nil.
func (r restriction) below(move func(planner.Expr) planner.Expr) restriction {
	out := restriction{keys: r.keys, guarded: r.guarded, rare: r.rare}
	for _, m := range r.matches {
		m.value = move(m.value)
		if m.value != nil && (!r.guarded || planner.Leakproof(m.value)) {
			out.matches = append(out.matches, m)
		}
	}
	return out
}

// within is below for an input whose columns are [low, high).
func (r restriction) within(low, high int) restriction {
	return r.below(func(e planner.Expr) planner.Expr {
		if !planner.ColumnsWithin(e, low, high) {
			return nil
		}
		return planner.ShiftColumns(e, -low)
	})
}

// complete applies r to n, unless one of the parts that the inputs have applied is all of r.
func (r restriction) complete(n planner.Node, parts ...restriction) planner.Node {
	if slices.ContainsFunc(parts, func(part restriction) bool { return len(part.matches) == len(r.matches) }) {
		return n
	}
	return r.apply(n)
}

// rejectsNulls reports whether r is sure to drop a row of NULLs.
func (r restriction) rejectsNulls() bool {
	return slices.ContainsFunc(r.matches, func(m match) bool { return !m.nullSafe && isColumn(m.value) })
}

// lookUp returns the rows that read returns for r. A null-safe join has no runtime filter and would read all rows, so
// the keys that have a NULL get a join of their own. That join usually has no keys, and then reads nothing.
func (r restriction) lookUp(read func(restriction) planner.Node) planner.Node {
	var nullTests []planner.Expr
	for _, m := range r.matches {
		if m.nullSafe {
			nullTests = append(nullTests, isNull(columns(r.keys)[m.key]))
		}
	}
	if nullTests == nil {
		return read(r)
	}
	strict, rest := restriction{keys: r.keys}, restriction{keys: filter(r.keys, planner.Or(nullTests...))}
	for _, m := range r.matches {
		m.isNull = m.nullSafe && len(nullTests) == 1
		strict.matches, rest.matches = append(strict.matches, match{value: m.value, key: m.key}), append(rest.matches, m)
	}
	return union(read(strict), read(rest))
}

// byGroups matches values with the first columns of keys, as GROUP BY does.
func byGroups(keys planner.Node, values []planner.Expr) restriction {
	r := restriction{keys: keys}
	for i, v := range values {
		r.matches = append(r.matches, match{value: v, key: i, nullSafe: v.Nullable()})
	}
	return r
}

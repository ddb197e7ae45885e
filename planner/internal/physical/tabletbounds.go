package physical

import (
	"bytes"
	"slices"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// This file prunes tablets by the bounds of their values, in columns that do not partition the table.

// boundsFilter reports whether a tablet with some bounds may have wanted rows. A nil filter keeps all tablets.
type boundsFilter = func(*catalog.TabletBounds) bool

// boundsPruner derives a boundsFilter from the conditions of a scan.
type boundsPruner struct {
	scan    *logical.Scan
	bounded []int               // the ids of the columns that some tablet bounds
	tester  logical.RangeTester // may be nil
}

// boundsFilterOf returns the bounds of a scan's tablets, and the filter for them.
func boundsFilterOf(n *logical.Scan, locator logical.Locator, tester logical.RangeTester) ([]*catalog.TabletBounds, boundsFilter) {
	source, ok := locator.(logical.BoundsLocator)
	if !ok {
		return nil, nil
	}
	bounds := source.Bounds(n.Table)
	if !FiltersBounded(n, bounds) {
		return nil, nil
	}
	return bounds.Tablets, boundsPruner{n, bounds.Columns, tester}.filter(logical.SkipForm(n.Filter))
}

// FiltersBounded reports whether the filter of a scan reads a column that has bounds. Otherwise those cannot matter to it.
func FiltersBounded(n *logical.Scan, bounds *logical.TableBounds) bool {
	if bounds == nil {
		return false
	}
	p := boundsPruner{scan: n, bounded: bounds.Columns}
	return logical.Contains(n.Filter, func(e logical.Expr) bool {
		column, ok := e.(*logical.Column)
		return ok && p.ordinal(column.Index) >= 0
	})
}

// ordinal returns the table's ordinal of a column of the scan, or -1 if no tablet bounds it.
func (p boundsPruner) ordinal(index int) int {
	ordinal := p.scan.Projection[index]
	if ordinal < 0 || !slices.Contains(p.bounded, p.scan.Table.ColumnID(ordinal)) {
		return -1
	}
	return ordinal
}

// filter takes a logical.SkipForm, which may be nil.
func (p boundsPruner) filter(cond logical.Expr) boundsFilter {
	call, _ := cond.(*logical.Call)
	switch {
	case cond == nil:
		return nil
	case call != nil && call.Func == "and":
		return p.conjunction(logical.Conjuncts(cond))
	case call != nil && call.Func == "or":
		return p.disjunction(logical.Disjuncts(cond))
	}
	if keep := p.comparison(cond); keep != nil {
		return keep
	}
	return p.function(cond)
}

func (p boundsPruner) conjunction(conds []logical.Expr) boundsFilter {
	var filters []boundsFilter
	for _, c := range conds {
		if keep := p.filter(c); keep != nil {
			filters = append(filters, keep)
		}
	}
	if filters == nil {
		return nil
	}
	return func(b *catalog.TabletBounds) bool {
		return !slices.ContainsFunc(filters, func(keep boundsFilter) bool { return !keep(b) })
	}
}

func (p boundsPruner) disjunction(branches []logical.Expr) boundsFilter {
	if len(branches) > maxPrunedKeys {
		return nil
	}
	filters := make([]boundsFilter, len(branches))
	for i, branch := range branches {
		filters[i] = p.filter(branch)
		if filters[i] == nil {
			return nil
		}
	}
	return func(b *catalog.TabletBounds) bool {
		return slices.ContainsFunc(filters, func(keep boundsFilter) bool { return keep(b) })
	}
}

// comparison returns the filter for "column op constant" or "column IN (constants)", which compares keys.
func (p boundsPruner) comparison(cond logical.Expr) boundsFilter {
	var operand logical.Expr
	var constants []*logical.Literal
	op := "="
	if in, ok := cond.(*logical.InList); ok && !in.Negate {
		operand, constants = in.Arg, in.List
	} else if isPlain(cond) {
		call := cond.(*logical.Call)
		op, operand, constants = call.Func, call.Args[0], []*logical.Literal{call.Args[1].(*logical.Literal)}
	}
	column, ok := operand.(*logical.Column)
	if !ok || p.ordinal(column.Index) < 0 {
		return nil
	}
	ordinal := p.ordinal(column.Index)
	keys := sortedKeys(p.scan.Table.Columns[ordinal], constants)
	if len(keys) == 0 {
		return nil
	}
	id, dt := p.scan.Table.ColumnID(ordinal), p.scan.Table.Columns[ordinal].Type
	return func(b *catalog.TabletBounds) bool {
		c := b.Column(id)
		if c == nil {
			return true
		}
		c = c.For(dt)
		return !c.Comparable(keys[0]) || mayHold(c, op, keys)
	}
}

// sortedKeys encodes the constants that are not NULL. It returns none if one has no key of the column.
func sortedKeys(column catalog.Column, constants []*logical.Literal) (keys [][]byte) {
	for _, l := range constants {
		if l.Value == nil {
			continue
		}
		key, err := catalog.AppendKeyValue(nil, column.Type, l.Value)
		if err != nil || !comparableConstant(column.Type, l) {
			return nil
		}
		keys = append(keys, key)
	}
	slices.SortFunc(keys, bytes.Compare)
	return keys
}

// mayHold reports whether "value op key" may be true for a value within bounds. Only an equality has several keys.
func mayHold(c *catalog.ColumnBounds, op string, keys [][]byte) bool {
	switch op {
	case "<":
		return bytes.Compare(c.Min, keys[0]) < 0
	case "<=":
		return bytes.Compare(c.Min, keys[0]) <= 0
	case ">":
		return bytes.Compare(c.Max, keys[0]) > 0
	case ">=":
		return bytes.Compare(c.Max, keys[0]) >= 0
	case "=":
		at, _ := slices.BinarySearchFunc(keys, c.Min, bytes.Compare)
		return at < len(keys) && bytes.Compare(keys[at], c.Max) <= 0
	}
	return true
}

// function returns the filter for a test of a function of a column.
func (p boundsPruner) function(cond logical.Expr) boundsFilter {
	if p.tester == nil {
		return nil
	}
	test := p.tester.RangeTest(cond)
	if test == nil || test.Nulls || p.ordinal(test.Column) < 0 {
		return nil
	}
	ordinal := p.ordinal(test.Column)
	id, dt := p.scan.Table.ColumnID(ordinal), p.scan.Table.Columns[ordinal].Type
	return func(b *catalog.TabletBounds) bool {
		c := b.Column(id)
		if c == nil {
			return true
		}
		c = c.For(dt)
		some, _ := test.Holds(catalog.KeyValue(dt, c.Min), catalog.KeyValue(dt, c.Max))
		return some
	}
}

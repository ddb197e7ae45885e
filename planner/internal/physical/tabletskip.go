package physical

import (
	"bytes"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/cmpop"
	"skein/planner/internal/logical"
)

// This file prunes tablets by ORs, and by functions of a partition column.

// tabletFilter reports whether a tablet may have wanted rows. A nil filter keeps all tablets.
type tabletFilter = func(*catalog.Tablet) bool

// tabletPruner derives tablet filters from the conditions of a scan.
type tabletPruner struct {
	scan         *logical.Scan
	partitioning catalog.Partitioning
	tester       logical.RangeTester // may be nil
}

// conjunction returns the filter for the conjuncts of a logical.SkipForm. known are further conditions that hold.
func (p tabletPruner) conjunction(conds, known []logical.Expr) (keep tabletFilter) {
	known = append(slices.Clip(conds), known...)
	ranged := p.partitioning.Kind == catalog.Range || p.partitioning.Kind == catalog.TimeRange
	if ranged {
		keep = rangeFilter(p.scan, known, p.partitioning)
	} else if p.partitioning.Kind == catalog.Hash || p.partitioning.Kind == catalog.Tenant {
		keep = bucketFilter(p.scan, known, p.partitioning)
	}
	for _, c := range conds {
		if call, ok := c.(*logical.Call); ok && call.Func == "or" {
			keep = both(keep, p.disjunction(logical.Disjuncts(c), known))
		} else if ranged && p.tester != nil && !isPlain(c) {
			keep = both(keep, p.function(c, known))
		}
	}
	return keep
}

func (p tabletPruner) disjunction(branches, known []logical.Expr) tabletFilter {
	if len(branches) > maxPrunedKeys || len(known) > maxPrunedKeys {
		return nil
	}
	filters := make([]tabletFilter, len(branches))
	for i, branch := range branches {
		filters[i] = p.conjunction(logical.Conjuncts(branch), known)
		if filters[i] == nil {
			return nil
		}
	}
	return func(t *catalog.Tablet) bool {
		return slices.ContainsFunc(filters, func(keep tabletFilter) bool { return keep(t) })
	}
}

func both(a, b tabletFilter) tabletFilter {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	return func(t *catalog.Tablet) bool { return a(t) && b(t) }
}

// isPlain recognises a comparison of a column with a constant.
func isPlain(e logical.Expr) bool {
	call, ok := e.(*logical.Call)
	if !ok || !cmpop.Is(call.Func) {
		return false
	}
	_, isColumn := call.Args[0].(*logical.Column)
	_, isLiteral := call.Args[1].(*logical.Literal)
	return isColumn && isLiteral
}

// function returns the filter for a test of a partition column, if the columns before that one are fixed.
func (p tabletPruner) function(cond logical.Expr, known []logical.Expr) tabletFilter {
	test := p.tester.RangeTest(cond)
	if test == nil || test.Nulls {
		return nil
	}
	var prefix []byte
	for _, ordinal := range p.partitioning.Columns {
		dt := p.scan.Table.Columns[ordinal].Type
		if ordinal == p.scan.Projection[test.Column] {
			return func(t *catalog.Tablet) bool {
				some, _ := test.Holds(valueRange(t, prefix, dt))
				return some
			}
		}
		values := fixedValues(p.scan, known, ordinal)
		if len(values) != 1 {
			break
		}
		var err error
		if prefix, err = catalog.AppendKeyValue(prefix, dt, values[0].Value); err != nil {
			break
		}
	}
	return nil
}

// valueRange bounds the column that follows a prefix in the keys of a tablet. nil is an open end.
func valueRange(t *catalog.Tablet, prefix []byte, dt arrow.DataType) (low, high any) {
	value := func(key []byte) (_ any, last bool) {
		rest, ok := bytes.CutPrefix(key, prefix)
		if !ok {
			return nil, false
		}
		size := len(rest) // A numeric has no fixed size, and is decoded only at the end of a key.
		if width := columnar.Width(catalog.PhysicalType(dt)); width > 0 {
			size = min(size, 1+max(width, 8))
		}
		return catalog.KeyValue(dt, rest[:size]), size == len(rest)
	}
	low, _ = value(t.KeyLow)
	high, excluded := value(t.KeyHigh)
	if n, ok := high.(int64); ok && excluded && n > math.MinInt64 {
		high = n - 1
	}
	return low, high
}

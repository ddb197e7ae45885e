package physical

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/planner/internal/logical"
)

// maxPrunedKeys bounds the combinations of constants that are looked up.
const maxPrunedKeys = 256

// pruneTablets drops the tablets that cannot hold a row for which the scan's
// filter is true. At least one tablet is left.
func pruneTablets(n *logical.Scan, tablets []catalog.Tablet, partitioning catalog.Partitioning, locator logical.Locator) []catalog.Tablet {
	if n.Filter == nil || len(tablets) < 2 {
		return tablets
	}
	tester, _ := locator.(logical.RangeTester)
	conds := logical.Conjuncts(n.Filter)
	var keep func(*catalog.Tablet) bool
	switch id, named := namedTablet(n, conds); {
	case named:
		keep = func(t *catalog.Tablet) bool { return int64(t.ID) == id }
	case len(partitioning.Columns) > 0:
		if slices.ContainsFunc(conds, func(c logical.Expr) bool { return !isPlain(c) }) {
			conds = logical.Conjuncts(logical.SkipForm(n.Filter))
		}
		keep = tabletPruner{n, partitioning, tester}.conjunction(conds, nil)
	}
	bounds, keepBounded := boundsFilterOf(n, locator, tester)
	if keep == nil && keepBounded == nil {
		return tablets
	}
	var kept []catalog.Tablet
	for i := range tablets {
		outOfBounds := keepBounded != nil && bounds[i] != nil && !keepBounded(bounds[i])
		if !outOfBounds && (keep == nil || keep(&tablets[i])) {
			kept = append(kept, tablets[i])
		}
	}
	if len(kept) == 0 {
		return tablets[:1]
	}
	return kept
}

// namedTablet returns the constant that a condition equates with the tablet column.
func namedTablet(n *logical.Scan, conds []logical.Expr) (id int64, ok bool) {
	for _, c := range conds {
		if call, isCall := c.(*logical.Call); isCall && call.Func == "=" {
			column, isColumn := call.Args[0].(*logical.Column)
			if value, isLiteral := call.Args[1].(*logical.Literal); isColumn && isLiteral && n.Projection[column.Index] == logical.TabletColumn {
				id, ok = value.Value.(int64)
				return id, ok
			}
		}
	}
	return 0, false
}

// bucketFilter keeps the owners of the buckets that the partition columns'
// constants hash to; nil unless every partition column is fixed.
func bucketFilter(n *logical.Scan, conds []logical.Expr, partitioning catalog.Partitioning) func(*catalog.Tablet) bool {
	if partitioning.Buckets == 0 {
		return nil
	}
	keys := [][]byte{nil}
	for _, ordinal := range partitioning.Columns {
		values := fixedValues(n, conds, ordinal)
		if len(values) == 0 || len(keys)*len(values) > maxPrunedKeys {
			return nil
		}
		var longer [][]byte
		for _, key := range keys {
			for _, v := range values {
				k, err := catalog.AppendKeyValue(bytes.Clone(key), n.Table.Columns[ordinal].Type, v.Value)
				if err != nil {
					return nil // the scan reports the invalid value
				}
				longer = append(longer, k)
			}
		}
		keys = longer
	}
	return func(t *catalog.Tablet) bool {
		for _, k := range keys {
			if b := catalog.HashBucket(k, partitioning.Buckets); b >= t.BucketLow && b < t.BucketHigh {
				return true
			}
		}
		return false
	}
}

// rangeFilter keeps the tablets that overlap the key interval that the
// conditions leave: equalities on leading columns, then bounds on the next.
func rangeFilter(n *logical.Scan, conds []logical.Expr, partitioning catalog.Partitioning) func(*catalog.Tablet) bool {
	var prefix, low, high []byte
	bounded := false
	for _, ordinal := range partitioning.Columns {
		dt := n.Table.Columns[ordinal].Type
		if values := fixedValues(n, conds, ordinal); len(values) == 1 {
			key, err := catalog.AppendKeyValue(prefix, dt, values[0].Value)
			if err != nil {
				return nil
			}
			prefix, bounded = key, true
			continue
		}
		low, high = columnBounds(n, conds, ordinal, prefix)
		break
	}
	if low == nil {
		low = prefix
	}
	if high == nil {
		high = catalog.KeySuccessor(prefix)
	} else {
		bounded = true
	}
	if !bounded && len(low) == 0 {
		return nil
	}
	return func(t *catalog.Tablet) bool {
		return (len(high) == 0 || bytes.Compare(t.KeyLow, high) < 0) &&
			(len(t.KeyHigh) == 0 || bytes.Compare(t.KeyHigh, low) > 0)
	}
}

// columnBounds are the tightest inclusive lower and exclusive upper keys that
// comparisons of a column with constants give, behind a prefix; nil for none.
func columnBounds(n *logical.Scan, conds []logical.Expr, ordinal int, prefix []byte) (low, high []byte) {
	for _, c := range conds {
		op, lit, ok := comparison(n, c, ordinal)
		if !ok || lit.Value == nil {
			continue
		}
		key, err := catalog.AppendKeyValue(bytes.Clone(prefix), n.Table.Columns[ordinal].Type, lit.Value)
		if err != nil {
			continue
		}
		switch op {
		case ">", ">=": // a key equal to an exclusive bound is harmless
			if low == nil || bytes.Compare(key, low) > 0 {
				low = key
			}
		case "<=":
			key = catalog.KeySuccessor(key)
			fallthrough
		case "<":
			if key != nil && (high == nil || bytes.Compare(key, high) < 0) {
				high = key
			}
		}
	}
	return low, high
}

// fixedValues are the constants that the conditions allow for a column of the
// table: of an equality or an IN list; none when it is not fixed.
func fixedValues(n *logical.Scan, conds []logical.Expr, ordinal int) []*logical.Literal {
	for _, c := range conds {
		if op, lit, ok := comparison(n, c, ordinal); ok && op == "=" && lit.Value != nil {
			return []*logical.Literal{lit}
		}
	}
	for _, c := range conds {
		in, ok := c.(*logical.InList)
		if !ok || in.Negate || !readsColumn(n, in.Arg, ordinal) {
			continue
		}
		var values []*logical.Literal
		for _, l := range in.List {
			if !comparableConstant(n.Table.Columns[ordinal].Type, l) {
				return nil
			}
			if l.Value != nil { // NULL matches nothing
				values = append(values, l)
			}
		}
		return values
	}
	return nil
}

// comparison recognises "column op constant" and "constant op column" for one
// column of the table.
func comparison(n *logical.Scan, e logical.Expr, ordinal int) (op string, lit *logical.Literal, ok bool) {
	c, is := e.(*logical.Call)
	if !is || len(c.Args) != 2 {
		return "", nil, false
	}
	switch c.Func {
	case "=", "<", "<=", ">", ">=":
	default:
		return "", nil, false
	}
	op = c.Func
	column, constant := c.Args[0], c.Args[1]
	if _, flipped := column.(*logical.Literal); flipped {
		column, constant, op = constant, column, cmpop.Mirror(op)
	}
	lit, is = constant.(*logical.Literal)
	if !is || !readsColumn(n, column, ordinal) || !comparableConstant(n.Table.Columns[ordinal].Type, lit) {
		return "", nil, false
	}
	return op, lit, true
}

func readsColumn(n *logical.Scan, e logical.Expr, ordinal int) bool {
	c, ok := e.(*logical.Column)
	return ok && n.Projection[c.Index] == ordinal
}

// comparableConstant reports whether a literal's value means the same in the
// column's type, so that its key is that of equal column values.
func comparableConstant(column arrow.DataType, l *logical.Literal) bool {
	return l.Value == nil || logical.SameKeyType(column, l.DataType)
}

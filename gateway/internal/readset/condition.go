package readset

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/internal/types/datum"
	"skein/planner"
)

// termBytes estimates the memory of one node of an expression.
const termBytes = 64

// OfScan returns a condition that all rows of a scan meet, or nil if it knows none. bind substitutes the values of the
// scan's parameters, and may be nil.
func OfScan(scan *planner.Scan, bind planner.Binder) planner.Expr {
	var kept []planner.Expr
	for _, part := range planner.Conjuncts(scan.Filter) {
		if bind != nil {
			var err error
			if part, err = bind(part); err != nil { // The scan reports the error.
				continue
			}
		}
		if isRepeatable(scan, part) {
			kept = append(kept, renumber(part, func(at int) int { return scan.Projection[at] }))
		}
	}
	return planner.And(kept...)
}

// isRepeatable reports whether a part of a scan's filter depends on nothing but the stored columns of a row.
func isRepeatable(scan *planner.Scan, part planner.Expr) bool {
	isHidden := func(at int) bool { return scan.Projection[at] < 0 }
	readsHidden := slices.ContainsFunc(planner.ColumnsOf(part, len(scan.Projection)), isHidden)
	readsSession := planner.NeedsSession(&planner.Scan{Table: scan.Table, Projection: scan.Projection, Filter: part})
	return !readsHidden && !readsSession && !planner.IsVolatile(part) && !planner.HasParams(part) && !planner.ContainsExpr(part, isLazy)
}

// isLazy reports whether an expression is a text that is computed when it is first used.
func isLazy(e planner.Expr) bool {
	literal, ok := e.(*planner.Literal)
	if ok {
		_, ok = literal.Value.(planner.LazyText)
	}
	return ok
}

// OfKeys returns the condition that a row has the primary key of one of some rows, which have all columns of the table.
func OfKeys(table *catalog.Table, batches []*columnar.Batch) planner.Expr {
	var keys []planner.Expr
	for _, rows := range batches {
		_ = batchutil.EachRow(rows, func(row int) error { // It never fails.
			var parts []planner.Expr
			for _, ordinal := range table.PrimaryKey {
				c := table.Columns[ordinal]
				column := &planner.Column{Index: ordinal, Name: c.Name, DataType: c.Type, Null: true}
				parts = append(parts, planner.Equal(column, &planner.Literal{Value: datum.At(rows.Cols[ordinal], row), DataType: c.Type}))
			}
			keys = append(keys, planner.And(parts...))
			return nil
		})
	}
	return planner.Or(keys...)
}

// renumber gives the columns of an expression other indexes. They become nullable, as those of a table's changes are.
func renumber(e planner.Expr, index func(int) int) planner.Expr {
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		return &planner.Column{Index: index(c.Index), Name: c.Name, DataType: c.DataType, Null: true}
	})
}

// sizeOf estimates the bytes of an expression.
func sizeOf(e planner.Expr) (bytes int) {
	planner.ContainsExpr(e, func(term planner.Expr) bool {
		bytes += termBytes
		switch term := term.(type) {
		case *planner.Literal:
			bytes += valueBytes(term)
		case *planner.InList:
			for _, element := range term.List {
				bytes += termBytes + valueBytes(element)
			}
		}
		return false
	})
	return bytes
}

// valueBytes returns the length of a value of variable size, and otherwise 0.
func valueBytes(l *planner.Literal) int {
	switch v := l.Value.(type) {
	case string:
		return len(v)
	case []byte:
		return len(v)
	}
	return 0
}

package operator

import (
	"skein/columnar"
	"skein/internal/base/invariants"
)

// assertBatch checks a result of producer's Next, which may be nil. Kernels rely on these rules without checking them:
// a selection that repeats a row or steps back would silently duplicate or reorder rows.
func assertBatch(producer Operator, b *columnar.Batch) {
	if !invariants.Enabled || b == nil {
		return
	}
	if want := producer.Schema().NumFields(); len(b.Cols) != want {
		invariants.Violated("%T returns %d columns, but its schema has %d", producer, len(b.Cols), want)
	}
	previous := int32(-1)
	for _, row := range b.Sel {
		if row <= previous || int(row) >= b.Len {
			invariants.Violated("%T selects row %d after row %d, in a batch of %d rows", producer, row, previous, b.Len)
		}
		previous = row
	}
}

// assertComplete checks a batch that leaves its fragment. Within a fragment, a column that nobody reads may be left
// unfilled.
func assertComplete(producer Operator, b *columnar.Batch) {
	if !invariants.Enabled || b == nil {
		return
	}
	assertBatch(producer, b)
	for i, column := range b.Cols {
		if column == nil || column.Len < b.Len {
			invariants.Violated("%T has not filled column %d of a batch of %d rows", producer, i, b.Len)
		}
	}
}

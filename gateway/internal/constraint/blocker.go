package constraint

import (
	"errors"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/indexkey"
	"skein/planner"
)

// blockerRows bounds the rows that a Blocker's query returns. One surviving row is enough to confirm the violation.
const blockerRows = 64

// Blocker is a violation that stored rows cause, because they have a new unique value or reference a removed key.
// Another transaction may be deleting those rows, so the statement waits for their writers before it reports the
// violation.
type Blocker struct {
	error
	Table *catalog.Table
	// Value identifies the constraint and the value.
	Value string
	// Rows is a query for some of the rows. Its last two columns are the tablet and the row id.
	Rows planner.Node
}

func (b *Blocker) Unwrap() error { return b.error }

// BlockerOf returns the Blocker in the chain of an error, or nil.
func BlockerOf(err error) *Blocker {
	b, _ := errors.AsType[*Blocker](err)
	return b
}

// blockedBy wraps a violation in a Blocker for the rows that have a given value of key x. The value is in the leading
// columns of the given row of values.
func blockedBy(violation error, x *indexkey.Key, values *columnar.Batch, row int) error {
	var keys Keys
	value := &columnar.Batch{Cols: values.Cols[:len(x.Parts)], Len: values.Len, Sel: []int32{int32(row)}}
	keys.addValues(value)
	rows, err := lookup(x, append(x.Columns[:len(x.Columns):len(x.Columns)], planner.TabletColumn, planner.RowIDColumn), &keys)
	if rows == nil || err != nil {
		return violation
	}
	name := indexkey.Name(x.Index) + string(catalog.AppendKey(nil, value.Cols, row))
	return &Blocker{violation, x.Table, name, &planner.Limit{Input: rows, Limit: blockerRows}}
}

// ChildRemains returns StillReferenced as a Blocker. The key is in the first columns of a row of a batch.
func ChildRemains(r catalog.Reference, children *columnar.Batch, row int) error {
	key := appendParentKey(nil, r, children, row)
	return blockedBy(StillReferenced(r, key), indexkey.OfColumns(r.Child, r.ChildOrdinals()), children, row)
}

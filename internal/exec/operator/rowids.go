package operator

import "skein/planner"

// RowIDScan is a part of a scan whose row ids may be on disk.
type RowIDScan interface {
	// DeferRowIDs is called before the first Next. If a column is the only one with row ids, its values are then undefined
	// until the returned function reads those of the current batch in place. Otherwise it returns nil.
	DeferRowIDs(column int) (read func() error)
}

// DeferRowIDs is RowIDScan.DeferRowIDs for a column that op passes on from a scan, and has no other use for.
// A filter does not qualify: it reads the ids of the blocks in which it keeps a row.
func DeferRowIDs(op Operator, column int) (read func() error) {
	switch op := op.(type) {
	case RowIDScan:
		return op.DeferRowIDs(column)
	case *splitOp:
		return DeferRowIDs(op.input, column)
	case *meterOp:
		return DeferRowIDs(op.input, column)
	case *projectOp:
		if op.onlyPassesOn(column) {
			return DeferRowIDs(op.input, op.direct[column])
		}
	}
	return nil
}

// onlyPassesOn reports whether an output column is an input column that no other output reads.
func (p *projectOp) onlyPassesOn(column int) bool {
	read := make([]bool, p.input.Schema().NumFields())
	for i, e := range p.planned {
		if i != column {
			planner.MarkColumns(e, read)
		}
	}
	return p.exprs[column] == nil && !read[p.direct[column]]
}

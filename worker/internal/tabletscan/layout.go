package tabletscan

import (
	"skein/catalog"
	"skein/columnar"
	"skein/planner"
)

// scanLayout says where the columns of a scan come from: the store delivers
// stored columns and, after them, row ids, or the kind and the time of a change.
// The tablet's id is a constant.
type scanLayout struct {
	stored []int // table ordinals to read
	rowIDs bool
	// from is, per projected column, its place among the store's columns, or
	// planner.TabletColumn. It is nil when the store's columns are the scan's.
	from []int
}

func layoutOf(scan *planner.TabletScan) scanLayout {
	var l scanLayout
	hidden := scan.Table.ChangesAfter != 0 // The store adds both columns of a change, wanted or not.
	for _, ordinal := range scan.Projection {
		hidden = hidden || ordinal < 0
	}
	if !hidden {
		l.stored = scan.Projection
		return l
	}
	l.from = make([]int, len(scan.Projection))
	for i, ordinal := range scan.Projection {
		switch ordinal {
		case planner.RowIDColumn:
			l.rowIDs = true
		case planner.TabletColumn:
			l.from[i] = planner.TabletColumn
		case planner.ChangeColumn, planner.CommitTimeColumn:
		default:
			l.from[i] = len(l.stored)
			l.stored = append(l.stored, ordinal)
		}
	}
	for i, ordinal := range scan.Projection {
		switch ordinal {
		case planner.RowIDColumn, planner.ChangeColumn:
			l.from[i] = len(l.stored)
		case planner.CommitTimeColumn:
			l.from[i] = len(l.stored) + 1
		}
	}
	return l
}

// arrange puts the columns of a batch of a tablet in the scan's order.
func (l *scanLayout) arrange(in *columnar.Batch, tablet catalog.TabletID) *columnar.Batch {
	if l.from == nil {
		return in
	}
	out := &columnar.Batch{Len: in.Len, Sel: in.Sel, Cols: make([]*columnar.Vector, len(l.from))}
	for i, from := range l.from {
		if from == planner.TabletColumn {
			out.Cols[i] = columnar.NewConst(catalog.BigInt, columnar.Bytes([]int64{int64(tablet)}), in.Len)
		} else {
			out.Cols[i] = in.Cols[from]
		}
	}
	return out
}

// rowBound returns a constant that a scan's condition requires row ids to compare with in some
// way, or 0. Of several, it returns the greatest.
func rowBound(scan *planner.TabletScan, condition planner.Expr, comparison string) (bound uint64) {
	call, ok := condition.(*planner.Call)
	switch {
	case !ok:
	case call.Func == "and":
		for _, arg := range call.Args {
			bound = max(bound, rowBound(scan, arg, comparison))
		}
	case call.Func == comparison:
		column, isColumn := call.Args[0].(*planner.Column)
		if value, ok := call.Args[1].(*planner.Literal); ok && isColumn && scan.Projection[column.Index] == planner.RowIDColumn {
			id, _ := value.Value.(int64)
			bound = uint64(max(id, 0))
		}
	}
	return bound
}

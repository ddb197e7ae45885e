package operator

import "skein/planner"

// LateScan is a part of a scan with late materialization: it decodes columns only for the rows that pass the filters.
type LateScan interface {
	// FillLate is called before the first Next. Afterwards the columns of a batch are well formed, but hold only the
	// values that were requested through the returned function.
	FillLate() Fill
}

// Fill unpacks the rows sel, or all if sel is nil, of a column of a scan's current batch.
type Fill = func(column int, sel []int32)

// lateColumns is the state of a filtering operator over a LateScan. In a chain of such
// operators each fills the columns that it reads, and the last one fills the others.
type lateColumns struct {
	begun  bool
	fill   Fill // nil if the input's batches are complete
	passed bool // the consumer fills what it reads
}

// begin makes the input fill late if it can. The operator calls it before it reads.
func (l *lateColumns) begin(input Operator) {
	if !l.begun {
		l.begun, l.fill = true, fillLate(input)
	}
}

// pass leaves the columns that the operator does not read to its consumer.
func (l *lateColumns) pass(input Operator) Fill {
	l.begin(input)
	l.passed = true
	return l.fill
}

// read fills a column for the operator itself.
func (l *lateColumns) read(column int, sel []int32) {
	if l.fill != nil {
		l.fill(column, sel)
	}
}

// finish fills the rows that the operator emits.
func (l *lateColumns) finish(columns int, sel []int32) {
	if l.fill != nil && !l.passed {
		for c := range columns {
			l.fill(c, sel)
		}
	}
}

// fillLate returns nil unless op only filters the rows of a LateScan.
func fillLate(op Operator) Fill {
	switch op := op.(type) {
	case LateScan:
		return op.FillLate()
	case *meterOp:
		return fillLate(op.input)
	case *filterOp:
		return op.late.pass(op.input)
	case *joinFilterOp:
		op.begin()
		return op.late.pass(op.input)
	case *earlyFilterOp:
		return op.late.pass(op.input)
	}
	return nil
}

// columnsOf lists the columns that an expression reads, given the number of input columns.
func columnsOf(e planner.Expr, columns int) (list []int) {
	read := make([]bool, columns)
	planner.MarkColumns(e, read)
	for c := range read {
		if read[c] {
			list = append(list, c)
		}
	}
	return list
}

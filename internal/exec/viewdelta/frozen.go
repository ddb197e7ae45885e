package viewdelta

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// Boundary returns the Before of a rollup as a value of the type of its periods. unit is that of catalog.Freeze.
func Boundary(before time.Time, dt arrow.DataType, unit time.Duration) planner.Expr {
	if catalog.CanCountTime(dt) {
		count := before.UnixNano() / int64(unit)
		if before.UnixNano()%int64(unit) > 0 {
			count++
		}
		return &planner.Cast{Arg: &planner.Literal{Value: count, DataType: catalog.BigInt}, DataType: dt}
	}
	value := int64(arrow.Date32FromTime(before))
	if stamp, ok := dt.(*arrow.TimestampType); ok {
		value = before.UnixNano() / int64(stamp.Unit.Multiplier())
	}
	return &planner.Literal{Value: value, DataType: dt}
}

// OpenRows drops the rows that belong to the frozen periods of a view. They have the view's columns, from column first on.
func OpenRows(view *catalog.Table, rows planner.Node, first int) planner.Node {
	if !view.HasFrozenPeriods() {
		return rows
	}
	if with, ok := rows.(*planner.With); ok {
		return &planner.With{Commons: with.Commons, Main: OpenRows(view, with.Main, first)}
	}
	f := view.Freeze()
	period := columns(rows)[first+f.Column]
	return filter(rows, call("or", catalog.Boolean, compare(">=", period, Boundary(f.Before, period.Type(), f.Unit)), isNull(period)))
}

// openStoredRows reads the rows of a view that a refresh may change, followed by their tablets and row ids.
func openStoredRows(view *catalog.Table) planner.Node {
	return OpenRows(view, scanWithIDs(view, span(0, len(view.Columns))), 0)
}

// OpenRowIDs returns the tablet and the row id of each row of a view that a refresh may change.
func OpenRowIDs(view *catalog.Table) planner.Node {
	rows := openStoredRows(view)
	return project(rows, columns(rows)[len(view.Columns):])
}

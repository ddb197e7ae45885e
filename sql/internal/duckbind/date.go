package duckbind

import (
	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/typecheck"
)

func (b *Binder) daysInMonth(args []planner.Expr) planner.Expr {
	return b.call("day", b.call("last_day", args[0]))
}

// era is 0 before the year 1, and otherwise 1.
func (b *Binder) era(args []planner.Expr) planner.Expr {
	isCommonEra := b.compare(">=", b.cast(args[0], catalog.Date), quoted("0001-01-01"))
	return b.cast(b.cast(isCommonEra, catalog.Integer), catalog.BigInt)
}

// dateOfStruct binds make_date({'year': y, 'month': m, 'day': d}).
func (b *Binder) dateOfStruct(args []planner.Expr) planner.Expr {
	names := []string{"year", "month", "day"}
	shared := b.types.Let()
	row, fields := shared.Share(args[0], len(names)), make([]planner.Expr, len(names))
	for i, name := range names {
		fields[i] = b.step(func() (planner.Expr, error) {
			at, err := b.types.Parts.FieldIndex(row, name, b.location)
			return typecheck.Field(row, at), err
		})
	}
	return shared.Around(b.call("make_date", fields...))
}

// years is a function that returns an interval of some periods, each of n years.
func years(n int) addedFunction {
	return addedFunction{1, 1, nil, func(b *Binder, args []planner.Expr) planner.Expr {
		return b.call("to_years", b.call("*", b.cast(args[0], catalog.BigInt), integer(n)))
	}}
}

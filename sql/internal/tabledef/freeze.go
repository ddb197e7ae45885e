package tabledef

import (
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// The years of frozen_before. A timestamp of any precision holds them.
const firstFrozenYear, lastFrozenYear = 1700, 2200

// changedFreeze completes the Freeze of a view's new options, which has its After.
func changedFreeze(b *Binder, view *catalog.Table, o catalog.RefreshOptions, changes []refreshChange) (f catalog.Freeze, err error) {
	column, before := lastChange(changes, catalog.FreezeColumnOption), lastChange(changes, catalog.FrozenBeforeOption)
	if o.Freeze.After == 0 {
		return f, checkNoFreeze(b, view, changes)
	}
	if f = o.Freeze; column.sets() {
		f.Column, err = namedPeriodColumn(b, view, column.def)
	} else if column.reset || !view.IsRollup() {
		f.Column, err = onlyPeriodColumn(view)
	}
	if f.Column != o.Freeze.Column {
		f.Unit = 0
	}
	switch {
	case err != nil:
	case view.HasFrozenPeriods() && (f.Column != o.Freeze.Column || o.Zone != view.View.Refresh.Zone):
		err = sqlstate.New(sqlstate.ObjectNotInState, "%s has frozen periods, so its freeze_column and refresh_time_zone cannot change", view.QualifiedName()).
			WithHint("The new periods would overlap the frozen ones. Create a second view.")
	case before.reset:
		err = b.ErrorAt(sqlstate.InvalidParameter, before.def.Location, "option frozen_before cannot be reset without freeze_after").
			WithHint("SET gives it another value.")
	default:
		return movedBoundary(b, view, f, o.Zone, changes)
	}
	return f, err
}

// movedBoundary applies frozen_before, which only moves the boundary forward, or discard_frozen_from, which only moves it
// back. No check can prove that the tables still have all rows of a frozen period, so the statement must give it up by name.
func movedBoundary(b *Binder, view *catalog.Table, f catalog.Freeze, zone string, changes []refreshChange) (catalog.Freeze, error) {
	move, discard := lastChange(changes, catalog.FrozenBeforeOption), lastChange(changes, catalog.DiscardFrozenOption)
	switch {
	case move.sets() && discard.sets():
		return f, b.ErrorAt(sqlstate.InvalidParameter, discard.def.Location, "options frozen_before and discard_frozen_from exclude each other")
	case discard.sets():
		move = discard
	case !move.sets():
		return f, nil
	}
	to, err := frozenBefore(b, view, view.Columns[f.Column].Type, zone, move.def)
	switch reopens := to.Before(f.Before); {
	case err != nil:
		return f, err
	case reopens && !discard.sets():
		return f, b.ErrorAt(sqlstate.ObjectNotInState, move.def.Location, "frozen_before of %s cannot move back, because a refresh would overwrite frozen periods", view.QualifiedName()).
			WithHint("If the tables have all rows of those periods, SET (discard_frozen_from = ...) computes them again.")
	case !reopens && discard.sets():
		return f, b.ErrorAt(sqlstate.InvalidParameter, move.def.Location, "%s has no frozen period from that time on", view.QualifiedName()).
			WithHint("Choose a time before its frozen_before in skein.materialized_views.")
	}
	return catalog.Freeze{After: f.After, Column: f.Column, Unit: f.Unit, NewerForm: f.NewerForm, Paused: f.Paused, Before: to, LateRows: f.LateRows}, nil
}

// checkNoFreeze checks the other options of a statement that leaves a view without freeze_after.
func checkNoFreeze(b *Binder, view *catalog.Table, changes []refreshChange) error {
	for _, option := range []string{catalog.FreezeColumnOption, catalog.FrozenBeforeOption, catalog.FreezePausedOption, catalog.DiscardFrozenOption} {
		if c := lastChange(changes, option); c.sets() {
			return b.ErrorAt(sqlstate.InvalidParameter, c.def.Location, "option %s needs the option freeze_after", c.def.Defname).
				WithHint("Add one, such as freeze_after = '2 days'.")
		}
	}
	if view.HasFrozenPeriods() && !lastChange(changes, catalog.FrozenBeforeOption).reset {
		return sqlstate.New(sqlstate.ObjectNotInState, "%s has frozen periods, which a refresh without freeze_after would lose", view.QualifiedName()).
			WithHint("To give them up, use RESET (freeze_after, frozen_before).")
	}
	return nil
}

func namedPeriodColumn(b *Binder, view *catalog.Table, def *pgquery.DefElem) (int, error) {
	name, err := b.optionText(def)
	if err != nil {
		return 0, err
	}
	at := view.Column(name)
	if at < 0 {
		return 0, b.ErrorAt(sqlstate.UndefinedColumn, def.Location, "freeze_column %q is no column of %s", name, view.QualifiedName())
	}
	if dt := view.Columns[at].Type; !catalog.CanFreezeBy(dt) {
		return 0, b.ErrorAt(sqlstate.DatatypeMismatch, def.Location, "freeze_column %q has the type %s, but must be a timestamp, a date or a number that counts from the epoch", name, catalog.TypeName(dt))
	}
	return at, nil
}

func onlyPeriodColumn(view *catalog.Table) (at int, _ error) {
	found := 0
	for i, c := range view.Columns {
		if catalog.CanExpireBy(c.Type) {
			at, found = i, found+1
		}
	}
	if found != 1 {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "option freeze_after needs one timestamp or date column, and %s has %d", view.QualifiedName(), found).
			WithHint("Select the period, as in date_trunc('day', at) AS day, and name it with freeze_column = 'day'. A period that is a number must always be named.")
	}
	return at, nil
}

// frozenBefore reads a boundary as a value of the type dt, in a time zone. That of a number is written as a time too.
func frozenBefore(b *Binder, view *catalog.Table, dt arrow.DataType, zone string, def *pgquery.DefElem) (time.Time, error) {
	if view.ID == 0 || view.View.Unpopulated {
		return time.Time{}, b.ErrorAt(sqlstate.InvalidParameter, def.Location, "option %s needs a view that is populated already", def.Defname).
			WithHint("Leave it out. The first refresh sets frozen_before.")
	}
	text, err := b.optionText(def)
	if err != nil {
		return time.Time{}, err
	}
	if catalog.CanCountTime(dt) {
		dt = catalog.TimestampTZ
	}
	typed := typecheck.CastIn(zone, &planner.Literal{Value: text, DataType: catalog.Text}, dt)
	value, err := ir.Evaluate(typecheck.CastIfNeeded(typed, catalog.TimestampTZ))
	if err == nil {
		if at := time.UnixMicro(value.Value.(int64)).UTC(); firstFrozenYear <= at.Year() && at.Year() <= lastFrozenYear {
			return at, nil
		}
	}
	return time.Time{}, b.badOption(def, text, fmt.Errorf("it takes a date or a timestamp of the years %d to %d", firstFrozenYear, lastFrozenYear))
}

package tableoption

import (
	"cmp"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// Refresh says how and when a materialized view is refreshed.
var Refresh = &Option{
	Name: catalog.RefreshOption,
	Parts: []string{
		catalog.RefreshEveryOption, catalog.RefreshZoneOption, catalog.FreezeAfterOption, catalog.FreezeColumnOption,
		catalog.FrozenBeforeOption, catalog.FreezePausedOption, catalog.DiscardFrozenOption,
	},
	For: MaterializedViews,
	Needs: func(t *catalog.Table) compat.Gate {
		return gateIf(t.HasEpochPeriods() || t.Freeze().NewerForm, compat.EpochPeriods)
	},
	Check:  checkFreeze,
	Print:  printRefresh,
	Resets: []string{catalog.RefreshEveryOption, catalog.FreezeAfterOption},
	Sample: Sample{With: "refresh = 'incremental', refresh_every = '1 hour', freeze_after = '2 days', freeze_column = 'at', " +
		"freeze_paused = true, refresh_time_zone = 'Asia/Tokyo'"},
}

func checkFreeze(t *catalog.Table) *sqlstate.Error {
	if !t.IsRollup() {
		return nil
	}
	if at := t.Freeze().Column; at < 0 || at >= len(t.Columns) || !catalog.CanFreezeBy(t.Columns[at].Type) {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "the freeze_column of %s is no timestamp, date or number", t.QualifiedName())
	}
	return nil
}

// printRefresh names even UTC, because the statement would otherwise take the zone of its session.
func printRefresh(v *catalog.Table) []Entry {
	if v.View == nil || v.View.Refresh == nil {
		return nil
	}
	o := v.View.Refresh
	entries := []Entry{text(catalog.RefreshOption, o.Mode())}
	if o.Every != 0 {
		entries = append(entries, text(catalog.RefreshEveryOption, formatLength(o.Every)))
	}
	if v.IsRollup() {
		entries = append(entries,
			text(catalog.FreezeAfterOption, formatLength(o.Freeze.After)),
			text(catalog.FreezeColumnOption, v.Columns[o.Freeze.Column].Name))
	}
	if o.Freeze.Paused {
		entries = append(entries, literal(catalog.FreezePausedOption, "true"))
	}
	return append(entries, text(catalog.RefreshZoneOption, cmp.Or(o.Zone, "UTC")))
}

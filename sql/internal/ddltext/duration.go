package ddltext

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// lifetimeOptions lists the options that say how long a table keeps its history and its rows.
func lifetimeOptions(t *catalog.Table) (options []TableOption) {
	if d := t.HistoryRetention; d != nil {
		options = append(options, TableOption{catalog.HistoryRetentionSetting, formatLength(*d), true})
	}
	if t.TTL == nil {
		return options
	}
	options = append(options,
		TableOption{catalog.TTLOption, formatDuration(t.TTL.Interval()), true},
		TableOption{catalog.TTLColumnOption, t.Columns[t.ColumnByID(t.TTL.Column)].Name, true})
	if t.TTL.Zone != "" {
		options = append(options, TableOption{catalog.TTLZoneOption, t.TTL.Zone, true})
	}
	return options
}

// impliedZone returns the option that names UTC for a TTL that reads local times. Without it, the statement would take
// the zone of its session, and rows could expire early.
func impliedZone(t *catalog.Table) []TableOption {
	if t.TTL == nil || t.TTL.Zone != "" {
		return nil
	}
	if timestamp, ok := t.Columns[t.ColumnByID(t.TTL.Column)].Type.(*arrow.TimestampType); ok && timestamp.TimeZone != "" {
		return nil
	}
	return []TableOption{{catalog.TTLZoneOption, "UTC", true}}
}

// refreshOptions lists the options of a materialized view. It names even UTC, because the statement would otherwise take the
// zone of its session.
func refreshOptions(v *catalog.Table) []TableOption {
	if v.View == nil || v.View.Refresh == nil {
		return nil
	}
	o := v.View.Refresh
	options := []TableOption{{catalog.RefreshOption, o.Mode(), true}}
	if o.Every != 0 {
		options = append(options, TableOption{catalog.RefreshEveryOption, formatLength(o.Every), true})
	}
	if v.IsRollup() {
		options = append(options,
			TableOption{catalog.FreezeAfterOption, formatLength(o.Freeze.After), true},
			TableOption{catalog.FreezeColumnOption, v.Columns[o.Freeze.Column].Name, true})
	}
	if o.Freeze.Paused {
		options = append(options, TableOption{catalog.FreezePausedOption, "true", false})
	}
	return append(options, TableOption{catalog.RefreshZoneOption, cmp.Or(o.Zone, "UTC"), true})
}

// formatLength is formatDuration with days of 24 hours.
func formatLength(d time.Duration) string {
	const day = 24 * time.Hour
	return formatDuration(arrow.MonthDayNanoInterval{Days: int32(d / day), Nanoseconds: int64(d % day)})
}

// formatDuration writes an interval without negative parts in words, such as "1 hour 30 minutes".
func formatDuration(iv arrow.MonthDayNanoInterval) string {
	var words []string
	add := func(n float64, unit string) {
		if n != 1 {
			unit += "s"
		}
		if n != 0 {
			words = append(words, fmt.Sprint(strconv.FormatFloat(n, 'f', -1, 64), " ", unit))
		}
	}
	d := time.Duration(iv.Nanoseconds)
	add(float64(iv.Months/12), "year")
	add(float64(iv.Months%12), "month")
	add(float64(iv.Days), "day")
	add(float64(d/time.Hour), "hour")
	add(float64(d%time.Hour/time.Minute), "minute")
	add(float64(d%time.Minute)/1e9, "second")
	if words == nil {
		return "0"
	}
	return strings.Join(words, " ")
}

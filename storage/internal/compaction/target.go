package compaction

import (
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/storage/internal/manifest"
)

// Durations in microseconds. A ttl can be too long for a time.Duration.
const (
	minute = int64(time.Minute / time.Microsecond)
	hour   = 60 * minute
	day    = 24 * hour
)

// windowWidths are few, so that most changes of a ttl keep the width. A ttl spans at least leastWindows of its windows.
var windowWidths = []int64{minute, 10 * minute, hour, 6 * hour, day, 7 * day, 28 * day, 364 * day}

const leastWindows = 7

// Target is the order that a table asks for.
type Target struct {
	// Order is nil for a table without a sort key.
	Order *manifest.Order

	table    *catalog.Table
	lifetime int64 // the ttl in microseconds, if Order has windows
}

// TargetOf returns the order of a table. With a ttl it has time windows, unless the key begins with the time.
func TargetOf(table *catalog.Table) Target {
	t, key, ttl := Target{table: table}, table.FitSortKey(table.SortKey), table.TTL
	if key == nil {
		return t
	}
	t.Order = &manifest.Order{Key: key}
	if ttl == nil || ttl.Column == key[0].Column || table.ColumnByID(ttl.Column) < 0 {
		return t
	}
	t.lifetime = lifetimeOf(ttl)
	width := t.lifetime / leastWindows
	if fitting, _ := slices.BinarySearch(windowWidths, width+1); fitting > 0 {
		width = windowWidths[fitting-1]
	}
	t.Order.WindowColumn = ttl.Column
	t.Order.Window = max(int64(t.inColumnUnits(width)), 1)
	return t
}

// lifetimeOf returns about how many microseconds a ttl lasts.
func lifetimeOf(ttl *catalog.TTL) int64 {
	return (int64(ttl.Months)*365/12+int64(ttl.Days))*day + ttl.Nanos/1000
}

func (t Target) timeColumn() catalog.Column {
	return t.table.Columns[t.table.ColumnByID(t.Order.WindowColumn)]
}

// inColumnUnits converts microseconds to the unit of the ttl's column, in which they may exceed an int64.
func (t Target) inColumnUnits(micros int64) float64 {
	switch dt := t.timeColumn().Type.(type) {
	case *arrow.Date32Type:
		return float64(micros / day)
	case *arrow.TimestampType:
		return float64(micros) * float64(time.Microsecond) / float64(dt.Unit.Multiplier())
	}
	return float64(micros)
}

// Accepts reports whether rows in an order count as sorted. The windows of an earlier ttl do while two fit into today's.
func (t Target) Accepts(o *manifest.Order) bool {
	if t.Order == nil || o == nil || !slices.Equal(o.Key, t.Order.Key) || o.WindowColumn != t.Order.WindowColumn {
		return false
	}
	return o.Window <= t.Order.Window || float64(o.Window) <= t.inColumnUnits(t.lifetime/2)
}

// latest returns the greatest value of the ttl's column in a segment.
func (t Target) latest(s *manifest.Entry) int64 {
	if at := s.Meta.ColumnIndex(t.Order.WindowColumn); at >= 0 && s.Meta.Columns[at].Nulls == 0 {
		_, high := s.Meta.Columns[at].Zone.Bounds(t.timeColumn())
		if latest, known := high.(int64); known {
			return latest
		}
	}
	return manifest.Never
}

// expiresSoon reports whether the ttl will have deleted all rows of a sorted segment within two windows.
func (t Target) expiresSoon(s *manifest.Entry, now time.Time) bool {
	if !t.Accepts(s.Order) || s.Order.Window == 0 {
		return false
	}
	return float64(t.latest(s)) < t.inColumnUnits(now.UnixMicro()-t.lifetime)+2*float64(s.Order.Window)
}

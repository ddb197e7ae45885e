package compaction

import (
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/storage/internal/vectortest"
)

func targetWith(dt arrow.DataType, ttl catalog.TTL) Target {
	table := vectortest.TableOf(nil, catalog.BigInt, dt)
	table.SortKey, table.TTL, ttl.Column = []catalog.SortColumn{{Column: 1}}, &ttl, 2
	return TargetOf(table)
}

func TestWindowWidths(t *testing.T) {
	for _, c := range []struct {
		dt   arrow.DataType
		ttl  catalog.TTL
		want int64
	}{
		{catalog.TimestampTZ, catalog.TTL{Days: 7}, day},
		{catalog.Timestamp, catalog.TTL{Months: 3}, 7 * day},
		{catalog.Date, catalog.TTL{Months: 12}, 28},
		{catalog.Date, catalog.TTL{Nanos: int64(time.Hour)}, 1},
		{&arrow.TimestampType{Unit: arrow.Second}, catalog.TTL{Days: 1}, 3600},
		{&arrow.TimestampType{Unit: arrow.Nanosecond}, catalog.TTL{Months: 12_000}, 364 * day * 1000},
	} {
		if target := targetWith(c.dt, c.ttl); target.Order.Window != c.want || !target.Accepts(target.Order) {
			t.Errorf("%+v of %s has windows of %d, want %d", c.ttl, c.dt, target.Order.Window, c.want)
		}
	}
}

func TestWindowsOutlastAChangeOfTheTTL(t *testing.T) {
	weeks := targetWith(catalog.TimestampTZ, catalog.TTL{Days: 90}).Order
	for days, want := range map[int32]bool{1000: true, 14: true, 13: false} {
		if got := targetWith(catalog.TimestampTZ, catalog.TTL{Days: days}).Accepts(weeks); got != want {
			t.Errorf("a ttl of %d days accepts weeks: %v", days, got)
		}
	}
}

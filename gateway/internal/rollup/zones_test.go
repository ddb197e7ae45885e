package rollup

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/planner"
)

func TestRepeatedHourDelaysFreezing(t *testing.T) {
	args := []planner.Expr{zoneNamed("Europe/Berlin"), &planner.Column{DataType: catalog.TimestampTZ}}
	o := origin{period: &planner.Call{Func: "timezone", Args: args, DataType: catalog.Timestamp}}
	for day, want := range map[int]time.Duration{20: 0, 25: time.Hour} {
		if behind, _, err := o.skew(time.Date(2026, 10, day, 0, 50, 0, 0, time.UTC), ""); err != nil || behind != want {
			t.Errorf("October %d: got %v, %v, want %v", day, behind, err, want)
		}
	}
}

package system

import "skein/gateway/internal/activity"

// activityTable has a row per interval of this gateway's last hour. It tells nothing about any one statement or user.
var activityTable = define("activity", fillIntervals,
	moment("started"), number("seconds"), number("statements"), number("failed"), number("p50_us"), number("p95_us"), number("max_us"))

func fillIntervals(s *State, r *rows) {
	if s.Activity == nil {
		return
	}
	for _, in := range s.Activity() {
		row := []any{in.Start, int(activity.Step.Seconds()), in.Statements, in.Failed}
		if in.Statements > 0 {
			row = append(row, in.P50.Microseconds(), in.P95.Microseconds(), in.Max.Microseconds())
		}
		r.add(row...)
	}
}

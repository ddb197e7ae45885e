package system

import "skein/gateway/internal/activity"

// fillIntervals fills skein.activity, which has a row per interval of this gateway's last hour. It reveals nothing about
// any one statement or user.
func fillIntervals(s *State, r *rows) {
	if s.Activity == nil {
		return
	}
	for _, in := range s.Activity() {
		r.row().set("started", in.Start).set("seconds", int(activity.Step.Seconds())).set("statements", in.Statements).set("failed", in.Failed)
		if in.Statements > 0 {
			r.set("p50_us", in.P50.Microseconds()).set("p95_us", in.P95.Microseconds()).set("max_us", in.Max.Microseconds())
		}
	}
}

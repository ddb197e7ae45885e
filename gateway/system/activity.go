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

// fillNodeActivity has a row per worker and interval of the last hour in which this gateway has heard from it.
func fillNodeActivity(s *State, r *rows) {
	if s.Resources == nil {
		return
	}
	for _, node := range s.Meta.Nodes {
		for _, u := range s.Resources(node.ID) {
			r.row().set("started", u.Start).set("seconds", int(activity.Step.Seconds())).set("node_id", node.ID)
			r.set("cores", unlessZero(u.Cores)).set("cpu_utilization", u.Utilization)
			r.set("process_memory_bytes", unlessZero(u.Memory)).set("query_memory_bytes", u.QueryMemory)
		}
	}
}

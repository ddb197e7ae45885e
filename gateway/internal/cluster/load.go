package cluster

import (
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
)

// cpuUse derives the share of its cores that a worker uses from the CPU times in its statuses.
type cpuUse struct {
	utilization float64
	coreMicros  int64
	at          time.Time
}

// update averages over at least a second, because statuses may follow each other closely.
func (u *cpuUse) update(coreMicros int64, now time.Time) {
	if elapsed := now.Sub(u.at); elapsed >= time.Second {
		used := max(coreMicros-u.coreMicros, 0) // A restarted worker counts from 0.
		*u = cpuUse{min(float64(used)/float64(elapsed.Microseconds()), 1), coreMicros, now}
	}
}

// Load implements routing.Reports.
func (s *Snapshot) Load(node catalog.NodeID) (utilization float64, queries int) {
	if r := s.byNode[node]; r != nil {
		return r.cpu.utilization, r.Queries
	}
	return 0, 0
}

// quietAfter is how long before a report a tablet's last commit must lie for the writes to count as over.
const quietAfter = time.Second

// BeingWritten reports whether a tablet had a commit shortly before its last report, or has no report.
func (s *Snapshot) BeingWritten(tablet catalog.TabletID) bool {
	r := s.figuresOf(tablet).furthest
	return r.TabletStatus == nil || hlc.Add(r.LastCommit, quietAfter) > s.byNode[r.from.Node].Clock
}

// Readers returns the workers that can read a tablet without a long wait. The first is the one that Place chooses.
func (w *Workers) Readers(snap *Snapshot, tablet catalog.TabletID) []catalog.NodeID {
	state := w.tabletState(snap, tablet)
	if state.Cold && len(state.CaughtUp) > 0 { // Only one worker should cache its pages.
		return state.CaughtUp[:1:1]
	}
	return state.CaughtUp
}

package cluster

import (
	"slices"

	"skein/catalog"
	"skein/planner"
)

// Layout gives the planner the locations of tablets, and records its answers. It implements planner.Cluster. After
// planning it is read-only, and then safe for concurrent use.
type Layout struct {
	workers *Workers
	snap    *Snapshot
	told    map[catalog.TabletID]planner.TabletState
	ranged  map[catalog.TabletID]bool // see WatchKeyRanges
}

// Layout returns the layout for one plan.
func (w *Workers) Layout(snap *Snapshot) *Layout {
	return &Layout{workers: w, snap: snap, told: map[catalog.TabletID]planner.TabletState{}}
}

// Tablet implements planner.Cluster.
func (l *Layout) Tablet(id catalog.TabletID) planner.TabletState {
	state, known := l.told[id]
	if !known {
		state = l.workers.tabletState(l.snap, id)
		l.told[id] = state
	}
	return state
}

// EndPlanning releases the snapshot, so that cached plans do not each keep a version of the catalog alive. Only Holds may
// be called afterwards.
func (l *Layout) EndPlanning() { l.snap = nil }

// A cached plan stays valid if a tablet's row count changes by at most 1/rowsTolerance, or by fewRows.
const rowsTolerance, fewRows = 8, 1 << 14

// rangesTolerance replaces rowsTolerance for a tablet that is read by key ranges. The rows that were written since the
// planning may lie outside those ranges, and then all pass through one worker.
const rangesTolerance = 128

// WatchKeyRanges makes Holds stricter for the tablets that a fragment reads by key ranges. It is part of the planning.
func (l *Layout) WatchKeyRanges(f *planner.Fragment) {
	for _, op := range f.Operators {
		if scan, ok := op.(*planner.TabletScan); ok && scan.Keys != nil {
			if l.ranged == nil {
				l.ranged = map[catalog.TabletID]bool{}
			}
			for _, id := range scan.Tablets() {
				l.ranged[id] = true
			}
		}
	}
}

// Holds reports whether a plan that was made with the layout is still valid for another snapshot of the same metadata
// version.
func (l *Layout) Holds(snap *Snapshot) bool {
	near := func(a, b uint64) bool { return max(a, b)-min(a, b) <= max(min(a, b)/rowsTolerance, fewRows) }
	for id, then := range l.told {
		now := l.workers.tabletState(snap, id)
		if l.ranged[id] && now.EndRow > then.EndRow+max(then.Rows/rangesTolerance, fewRows) {
			return false
		}
		if !slices.Equal(now.Live, then.Live) || !slices.Equal(now.CaughtUp, then.CaughtUp) || now.Cold != then.Cold || !near(now.Rows, then.Rows) ||
			(now.Rows == 0) != (then.Rows == 0) || !near(now.EndRow-now.FirstRow, then.EndRow-then.FirstRow) || !near(now.FirstRow-min(now.FirstRow, then.FirstRow), 0) {
			return false
		}
	}
	return true
}

// tabletState puts the worker that Place chooses first.
func (w *Workers) tabletState(snap *Snapshot, id catalog.TabletID) planner.TabletState {
	first, err := w.Place(snap, id)
	if err != nil {
		return planner.TabletState{}
	}
	state := planner.TabletState{Rows: snap.TabletSize(id).Rows, Cold: snap.hasColdRows(id)}
	state.FirstRow, state.EndRow = snap.RowIDs(id)
	for _, replica := range snap.figuresOf(id).tablet.Replicas {
		switch node, ok := snap.Meta.Node(replica.Node); {
		case !ok || node.Lost:
		case node.FlightAddress == first:
			state.Live, state.CaughtUp = slices.Insert(state.Live, 0, node.ID), slices.Insert(state.CaughtUp, 0, node.ID)
		case w.usable(snap, node.FlightAddress):
			state.Live = append(state.Live, node.ID)
			if snap.CaughtUp(id, node.ID) {
				state.CaughtUp = append(state.CaughtUp, node.ID)
			}
		}
	}
	return state
}

// usable reports whether a worker is neither marked as down nor hung.
func (w *Workers) usable(snap *Snapshot, addr string) bool {
	return addr != "" && !w.IsDown(addr) && !snap.hung(addr)
}

// AnyDown reports whether some worker is marked as down, or has withdrawn.
func (w *Workers) AnyDown() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, mark := range w.down {
		if !w.now().After(mark.until) {
			return true
		}
	}
	return len(w.withdrawn) > 0
}

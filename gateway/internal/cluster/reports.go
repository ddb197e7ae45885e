package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/activity"
	"skein/internal/metastore"
	"skein/internal/proto/vitals"
)

// reports holds what is known of each worker. A status is kept when its worker
// falls silent, because its sizes remain good estimates.
type reports struct {
	mu     sync.Mutex
	latest map[catalog.NodeID]*tracked
}

// report is what snapshots know of one worker.
type report struct {
	*flightproto.WorkerStatus // without Tablets; nil before the first one
	replicas                  replicaList
	statusAt                  time.Time // when the status arrived
	sketches                  workerSketches
	cpu                       cpuUse
	// earlier has the tablets of the previous status, which arrived at earlierAt.
	earlier   replicaList
	earlierAt time.Time

	at     time.Time     // when the worker last answered a ping or a status request
	silent bool          // it has missed a ping since
	vitals vitals.Report // in its last answer to a ping
}

// tracked is a report with the state of the calls that maintain it.
type tracked struct {
	report
	mirror  mirror
	abandon context.CancelFunc // ends the status request under way; nil if there is none
	pinging bool

	resources *activity.Resources // nil before the first status
}

// track needs h.mu.
func (h *reports) track(id catalog.NodeID) *tracked {
	if h.latest[id] == nil {
		h.latest[id] = &tracked{}
	}
	return h.latest[id]
}

// startPing notes a ping until done is called, unless one is under way.
func (h *reports) startPing(id catalog.NodeID) (done func(), ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.track(id)
	ok, r.pinging = !r.pinging, true
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		r.pinging = false
	}, ok
}

// answered records an answer to a ping, and reports whether the worker was silent before.
func (h *reports) answered(id catalog.NodeID) (back bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.track(id)
	back, r.silent, r.at = r.silent, false, time.Now()
	return back
}

// missed notes a ping without an answer. It returns false if the worker has answered another call meanwhile.
func (h *reports) missed(id catalog.NodeID, began time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.track(id)
	if r.at.After(began) {
		return false
	}
	r.silent = true
	if r.hung() && r.abandon != nil { // It may come back at another address.
		r.abandon()
	}
	return true
}

// ask notes a status request and returns the state that it builds on, unless one is under way.
func (h *reports) ask(id catalog.NodeID, abandon context.CancelFunc) (known mirror, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.track(id)
	if r.abandon != nil {
		return mirror{}, false
	}
	r.abandon = abandon
	return r.mirror, true
}

// awaited reports whether a status request is under way.
func (h *reports) awaited() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.latest {
		if r.abandon != nil {
			return true
		}
	}
	return false
}

// answer completes the request that ask began. status is nil if the worker did not answer. It reports whether this is
// the worker's first answer, or its first after being silent.
func (h *reports) answer(id catalog.NodeID, status *flightproto.WorkerStatus, next mirror) (back bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.latest[id]
	r.abandon, r.mirror = nil, next
	if status == nil {
		return false
	}
	back = r.silent || r.WorkerStatus == nil
	if r.WorkerStatus != nil {
		r.earlier, r.earlierAt = r.replicas, r.statusAt
	}
	r.WorkerStatus, r.replicas, r.sketches, r.statusAt = status, next.replicas, next.sketches, time.Now()
	r.at, r.silent = r.statusAt, false
	r.cpu.update(status.CoreMicros, r.statusAt)
	r.noteResources(status)
	return back
}

// lead adds the new tablets of a table to the reports of their leaders, until the next status replaces them. It returns
// false if a leader has no report.
func (h *reports) lead(table catalog.TableID, leaders map[catalog.TabletID]catalog.NodeID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	led := map[*tracked]replicaList{}
	for _, id := range slices.Sorted(maps.Keys(leaders)) {
		r := h.latest[leaders[id]]
		if r == nil || r.WorkerStatus == nil {
			return false
		}
		status := *cmp.Or(r.replicas.find(id), &flightproto.TabletStatus{Tablet: id, Table: table})
		status.Leader = cmp.Or(status.Leader, leaders[id])
		led[r] = append(led[r], &status)
	}
	for r, put := range led {
		r.replicas = byTablet.Patch(r.replicas, nil, put)
	}
	return true
}

// of lists the reports of some workers, the newest last.
func (h *reports) of(nodes []metastore.NodeInfo) []report {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := make([]report, 0, len(nodes))
	for _, n := range nodes {
		if r := h.latest[n.ID]; r != nil && r.WorkerStatus != nil {
			list = append(list, r.report)
		}
	}
	slices.SortFunc(list, func(a, b report) int { return a.statusAt.Compare(b.statusAt) })
	return list
}

package cluster

import (
	"cmp"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/planner"
	"skein/sqlstate"
)

// downFor is how long an unreachable worker is avoided if another replica can serve.
const downFor = 2 * time.Second

// Workers holds the connections to workers and remembers which workers failed
// recently. It is safe for concurrent use.
type Workers struct {
	pool *flightproto.Pool
	now  func() time.Time

	mu        sync.Mutex
	down      map[string]downMark // by address
	marks     uint64              // how many have been set
	withdrawn map[string]bool     // by address; see Monitor.noteVitals
}

// downMark records a worker's last failure.
type downMark struct {
	until  time.Time // when the worker may be tried first again
	number uint64    // orders the marks
}

func newWorkers(pool *flightproto.Pool, now func() time.Time) *Workers {
	return &Workers{pool: pool, now: now, down: map[string]downMark{}, withdrawn: map[string]bool{}}
}

// Conn returns the shared connection to a worker.
func (w *Workers) Conn(addr string) (*flightproto.Conn, error) { return w.pool.Conn(addr) }

// ReportError marks a worker as down for a short time if err says that it is
// unavailable.
func (w *Workers) ReportError(addr string, err error) {
	if flightproto.ReasonOf(err) == flightproto.Unavailable {
		w.suspect(addr)
	}
}

// suspect marks an unresponsive worker as down for a while.
func (w *Workers) suspect(addr string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.marks++
	w.down[addr] = downMark{w.now().Add(downFor), w.marks}
}

// markUp removes a worker's mark.
func (w *Workers) markUp(addr string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.down, addr)
}

// IsDown reports whether a worker is marked as down, or has withdrawn.
func (w *Workers) IsDown(addr string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	mark, ok := w.down[addr]
	if ok && w.now().After(mark.until) {
		delete(w.down, addr)
		ok = false
	}
	return ok || w.withdrawn[addr]
}

// AllHung reports whether the workers of all replicas of a tablet are hung, so that a retry is pointless.
func (w *Workers) AllHung(snap *Snapshot, tablet catalog.TabletID) bool {
	replicas := snap.ReplicaAddresses(tablet)
	return len(replicas) > 0 && !slices.ContainsFunc(replicas, func(addr string) bool {
		conn, err := w.Conn(addr)
		return err != nil || !conn.Hung()
	})
}

// Place chooses a worker that has a replica of every given tablet. It prefers the first tablet's leader, which answers
// read barriers without an extra hop. Otherwise the tablet's hash picks a replica, to spread the load. Workers that are
// marked as down come next to last. Silent and withdrawn workers come last, because they could keep the caller waiting.
func (w *Workers) Place(snap *Snapshot, tablets ...catalog.TabletID) (string, error) {
	replicas := snap.ReplicaAddresses(tablets...)
	if len(replicas) == 0 {
		return "", flightproto.WithReason(flightproto.StaleMetadata,
			sqlstate.New(sqlstate.CannotConnectNow, "no known worker has a replica of tablets %v", tablets))
	}
	if slices.ContainsFunc(replicas, snap.answers) {
		replicas = slices.DeleteFunc(replicas, snap.hung)
	}
	replicas = w.withoutWithdrawn(snap, replicas)
	leader, ok := snap.LeaderAddress(tablets[0])
	if ok && slices.Contains(replicas, leader) && !w.IsDown(leader) {
		return leader, nil
	}
	h := fnv.New32a()
	for shift := range 8 {
		h.Write([]byte{byte(tablets[0] >> (8 * shift))})
	}
	start := int(h.Sum32() % uint32(len(replicas)))
	for i := range replicas {
		if addr := replicas[(start+i)%len(replicas)]; !w.IsDown(addr) {
			return addr, nil
		}
	}
	if slices.Contains(replicas, leader) && snap.leadsAcrossBrokenLink(tablets[0]) { // Another replica may be cut off from it.
		return leader, nil
	}
	replicas = slices.Concat(replicas[start:], replicas[:start])
	if slices.ContainsFunc(replicas, snap.answers) {
		replicas = slices.DeleteFunc(replicas, func(addr string) bool { return !snap.answers(addr) })
	}
	return w.failedFirst(replicas), nil
}

// failedFirst returns the worker whose last failure is the oldest, so that retries take turns among workers that are down.
func (w *Workers) failedFirst(addresses []string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.MinFunc(addresses, func(a, b string) int { return cmp.Compare(w.down[a].number, w.down[b].number) })
}

// placeSlot chooses the worker of a slot, or the next one that is not marked as down.
func (w *Workers) placeSlot(snap *Snapshot, slot int) (string, error) {
	all := snap.FileWorkers()
	if len(all) == 0 {
		return "", flightproto.WithReason(flightproto.StaleMetadata, sqlstate.New(sqlstate.CannotConnectNow, "no worker is known that could read files"))
	}
	slot %= len(all)
	return w.order(slices.Concat(all[slot:], all[:slot]))[0], nil
}

// order lists addresses with those thought down at the end.
func (w *Workers) order(addresses []string) []string {
	up := make([]string, 0, len(addresses))
	var down []string
	for _, a := range addresses {
		if w.IsDown(a) {
			down = append(down, a)
		} else {
			up = append(up, a)
		}
	}
	return append(up, down...)
}

// PlaceFragment chooses the worker for a fragment. It returns "" for a fragment
// that runs on the gateway.
func (w *Workers) PlaceFragment(snap *Snapshot, f *planner.Fragment) (string, error) {
	if f.Assignment == planner.Coordinator {
		return "", nil
	}
	tablets := f.Tablets()
	if slot, ok := f.Assignment.Slot(); ok && len(tablets) == 0 {
		return w.placeSlot(snap, slot)
	}
	if len(tablets) == 0 { // The fragment scans nothing.
		tablets = append(tablets, f.Assignment.Tablet)
	}
	if chosen, ok := snap.Meta.Node(f.Assignment.Node); ok && w.usable(snap, chosen.FlightAddress) &&
		slices.Contains(snap.ReplicaAddresses(tablets...), chosen.FlightAddress) {
		return chosen.FlightAddress, nil
	}
	return w.Place(snap, tablets...)
}

// PlaceLocks is Place for a request for locks. The old replica of a move has those for as long as it leads, although the
// tablet's descriptor no longer names it.
func (w *Workers) PlaceLocks(snap *Snapshot, tablet catalog.TabletID) (string, error) {
	if leader, ok := snap.LeaderAddress(tablet); ok && (w.usable(snap, leader) || snap.leadsAcrossBrokenLink(tablet)) {
		return leader, nil
	}
	return w.Place(snap, tablet)
}

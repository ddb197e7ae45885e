package consensus

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/proto/lockmove"
	"skein/sqlstate"
)

// replicaSet tracks the tablet replicas of a host. It is safe for concurrent use.
type replicaSet struct {
	// lifecycle serializes the start, stop and removal of replicas. Callers hold it
	// for the whole operation. Lookups do not need it.
	lifecycle sync.Mutex
	// mover is nil before MoveLocksWith.
	mover atomic.Pointer[lockmove.Mover]
	// locked reports whether a replica holds row locks. It is nil before Host.ObserveLocks.
	locked atomic.Pointer[func(catalog.TabletID) bool]
	// diverged says that a replica was started or stopped without a change of the metadata. The reconciler clears it.
	diverged atomic.Bool
	// everDamaged spares the repairer a search of all replicas after each change.
	everDamaged atomic.Bool

	mu       sync.Mutex
	started  map[catalog.TabletID]*replica
	sorted   []*replica                    // the last result of list
	changed  map[catalog.TabletID]struct{} // added or removed since
	unopened map[catalog.TabletID]damage   // replicas that are too damaged to open
	logged   map[catalog.TabletID]uint64   // Raft ids of the replicas that have a log here
	closed   bool
}

func newReplicaSet() *replicaSet {
	return &replicaSet{
		started:  map[catalog.TabletID]*replica{},
		changed:  map[catalog.TabletID]struct{}{},
		unopened: map[catalog.TabletID]damage{},
		logged:   map[catalog.TabletID]uint64{},
	}
}

// add registers a replica that is starting. It returns false after close.
func (s *replicaSet) add(r *replica) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.started[r.tabletID], s.changed[r.tabletID] = r, struct{}{}
	}
	return !s.closed
}

// remove unregisters a replica that has stopped.
func (s *replicaSet) remove(id catalog.TabletID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.started, id)
	s.changed[id] = struct{}{}
}

// close makes further calls of add fail.
func (s *replicaSet) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// get returns the started replica of a tablet, whatever its health.
func (s *replicaSet) get(id catalog.TabletID) (*replica, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.started[id]
	return r, ok
}

// all returns the started replicas by tablet id. The caller must not modify the list.
func (s *replicaSet) all() []*replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.list()
}

// list returns the started replicas by tablet id. It caches the order, because several loops call it each second. The
// caller holds s.mu.
func (s *replicaSet) list() []*replica {
	if len(s.changed) == 0 {
		return s.sorted
	}
	merged, rest := make([]*replica, 0, len(s.started)), s.sorted
	for _, id := range slices.Sorted(maps.Keys(s.changed)) {
		at, listed := slices.BinarySearchFunc(rest, id, func(r *replica, id catalog.TabletID) int { return cmp.Compare(r.tabletID, id) })
		if merged, rest = append(merged, rest[:at]...), rest[at:]; listed {
			rest = rest[1:]
		}
		if r, ok := s.started[id]; ok {
			merged = append(merged, r)
		}
	}
	s.sorted, s.changed = append(merged, rest...), map[catalog.TabletID]struct{}{}
	return s.sorted
}

// inventory returns the started and the unopened replicas as of one moment.
func (s *replicaSet) inventory() ([]*replica, []damage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.list(), slices.Collect(maps.Values(s.unopened))
}

// running returns an open replica in good health.
func (s *replicaSet) running(id catalog.TabletID) (*replica, error) {
	r, ok := s.get(id)
	switch {
	case !ok:
		return nil, fmt.Errorf("tablet %d: %w", id, ErrTabletNotHere)
	case r.health() != nil:
		return nil, fmt.Errorf("tablet %d: %w", id, r.health())
	case !r.isOpen():
		return nil, fmt.Errorf("tablet %d: %w: the replica is starting", id, ErrNotReady)
	case syncutil.IsClosed(r.closed) && !r.members.Load().listed:
		return nil, fmt.Errorf("tablet %d: %w: it has moved", id, ErrTabletNotHere)
	}
	return r, nil
}

// logOwner returns the Raft id of the replica whose log is on disk, or 0.
func (s *replicaSet) logOwner(id catalog.TabletID) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.logged[id]
}

// stored returns the Raft ids of the replicas that have a log, or are too damaged to open.
func (s *replicaSet) stored() map[catalog.TabletID]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := maps.Clone(s.logged)
	for id, d := range s.unopened {
		found[id] = cmp.Or(found[id], d.replica)
	}
	return found
}

// storedID is stored for one tablet.
func (s *replicaSet) storedID(id catalog.TabletID) (replica uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	replica = cmp.Or(s.logged[id], s.unopened[id].replica)
	return replica, replica != 0
}

// setLogOwner records that a replica has a Raft log on disk.
func (s *replicaSet) setLogOwner(id catalog.TabletID, replicaID uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logged[id] = replicaID
}

// purge removes the records of a tablet whose log and rows were deleted.
func (s *replicaSet) purge(id catalog.TabletID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.logged, id)
	delete(s.unopened, id)
}

// recordOpen records the outcome of opening a replica. Only corruption marks it as
// unopened. The result is true if the corruption was not known before.
func (s *replicaSet) recordOpen(d damage) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.cause == nil || sqlstate.CodeOf(d.cause) != sqlstate.DataCorrupted {
		delete(s.unopened, d.tablet)
		return false
	}
	_, known := s.unopened[d.tablet]
	s.unopened[d.tablet] = d
	return !known
}

// damages lists the replicas that need a repair, by tablet: those that could not be opened, and the damaged replicas of
// replicated tablets.
func (s *replicaSet) damages() []damage {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := make([]damage, 0, len(s.unopened))
	for _, d := range s.unopened {
		list = append(list, d)
	}
	for id, r := range s.started {
		if !s.everDamaged.Load() {
			break
		}
		if cause := r.damage.Load(); cause != nil && !r.unreplicated() {
			list = append(list, damage{tablet: id, table: r.table, replica: r.replica, cause: *cause})
		}
	}
	slices.SortFunc(list, func(a, b damage) int { return int(a.tablet) - int(b.tablet) })
	return list
}

func (s *replicaSet) isUnopened(tablet catalog.TabletID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.unopened[tablet]
	return ok
}

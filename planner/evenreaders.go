package planner

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
)

// evenReaders returns the states of tablets with the worker that should read each one first. That is its leader, unless
// followers would divide the rows clearly better. After a restart, one worker may lead all tablets of a table.
func (p *scanPlanner) evenReaders(states []TabletState) []TabletState {
	if !p.on(rules.ShareScans) {
		return states
	}
	workers := readersOf(states)
	balanced := keepTo(states, workers)
	evenOut(balanced, len(workers))
	if best := busiest(loadsOf(balanced)); busiest(loadsOf(states)) > best+max(best/tolerance, unevenRows) {
		return balanced
	}
	return states
}

// occupiesAllReaders reports whether a scan has a tablet, and enough rows, for each worker with a replica.
func (t *tableScan) occupiesAllReaders() bool {
	workers := len(readersOf(t.states))
	return len(t.tablets) >= workers && t.read/threshold.ScannedRowsPerWorker.Uint() >= uint64(workers)
}

// readerSearch improves a greedy assignment of whole tablets to workers by augmenting paths, as in bipartite matching.
// With a tablet for each worker, one wrong choice would double the work of the busiest.
type readerSearch struct {
	reads   map[catalog.NodeID][]*TabletState
	loads   map[catalog.NodeID]uint64
	limit   uint64 // each worker on a path must end below it
	visited map[catalog.NodeID]bool
}

// evenOut changes the first worker of some results of keepTo, so that the busiest of so many workers reads fewer rows.
func evenOut(states []TabletState, workers int) {
	s := &readerSearch{reads: map[catalog.NodeID][]*TabletState{}, loads: loadsOf(states)}
	var rows uint64
	for i := range states {
		state := &states[i]
		s.reads[state.leader()], rows = append(s.reads[state.leader()], state), rows+state.Rows
	}
	for range workers {
		s.limit = busiest(s.loads)
		if mean := rows / uint64(workers); s.limit <= mean+mean/tolerance {
			return
		}
		// A path cannot cross a worker above the limit, so that one may have to be relieved first.
		s.limit -= s.limit / tolerance
		if !slices.ContainsFunc(slices.Sorted(maps.Keys(s.loads)), s.relieve) {
			return
		}
	}
}

// relieve reports whether it has brought a worker below the limit.
func (s *readerSearch) relieve(node catalog.NodeID) bool {
	if s.loads[node] < s.limit {
		return false
	}
	s.visited = map[catalog.NodeID]bool{}
	return s.makeRoom(node, 0)
}

// makeRoom reports whether a worker stays below the limit with some more rows. It may pass one of its tablets on for that.
func (s *readerSearch) makeRoom(node catalog.NodeID, rows uint64) bool {
	s.visited[node] = true
	if s.loads[node]+rows < s.limit {
		return true
	}
	for i, state := range s.reads[node] {
		if s.loads[node]+rows-state.Rows >= s.limit {
			continue
		}
		for at, other := range state.Live {
			if !s.visited[other] && s.makeRoom(other, state.Rows) {
				state.Live[0], state.Live[at] = other, node
				s.reads[node], s.reads[other] = slices.Delete(s.reads[node], i, i+1), append(s.reads[other], state)
				s.loads[node], s.loads[other] = s.loads[node]-state.Rows, s.loads[other]+state.Rows
				return true
			}
		}
	}
	return false
}

package consume

import (
	"maps"
	"slices"

	"skein/cmd/skein/internal/consume/topic"
)

// maxMisses is the number of states in a row that a partition may be missing from while it is read. It lets an election pass.
const maxMisses = 2

// reach divides the partitions of a pipeline into those that it reads, and those that wait because they are unreachable.
//
// The division lasts as long as the pipeline. A partition that returns thus gets all checks of a new attempt, and nothing
// in a pipeline waits for long for a broker that has failed.
type reach struct {
	waiting map[int32]bool
	// misses counts, for each partition that is read, the latest states without its bounds.
	misses map[int32]int
}

// newReach lets the partitions wait that were unreachable when their offsets were resumed.
func newReach(partitions []int32, resumed *topic.State) *reach {
	r := &reach{waiting: map[int32]bool{}, misses: map[int32]int{}}
	for _, p := range partitions {
		r.misses[p] = 0
	}
	r.settle(resumed)
	return r
}

// settle also lets the partitions wait that are unreachable in a state. It returns all that wait.
func (r *reach) settle(state *topic.State) []int32 {
	for p := range r.misses {
		if _, known := state.Bounds[p]; !known {
			r.waiting[p] = true
			delete(r.misses, p)
		}
	}
	return slices.Sorted(maps.Keys(r.waiting))
}

// changed takes the next state, and reports whether the division is outdated.
func (r *reach) changed(state *topic.State) (outdated bool) {
	for p := range r.waiting {
		_, returned := state.Bounds[p]
		outdated = outdated || returned
	}
	for p := range r.misses {
		r.misses[p]++
		if _, known := state.Bounds[p]; known {
			r.misses[p] = 0
		}
		outdated = outdated || r.misses[p] > maxMisses
	}
	return outdated
}

// reportWaiting shows the partitions that wait in the metrics, and logs the changes.
func (c *consumer) reportWaiting(state *topic.State, waiting []int32) {
	var returned []int32
	for _, p := range c.metrics.waiting {
		if _, known := state.Bounds[p]; known {
			returned = append(returned, p)
		}
	}
	if len(returned) > 0 {
		c.logf("partitions %v of topic %s are reachable again", returned, state.Name)
	}
	byReason := map[string][]int32{}
	for _, p := range waiting {
		if err := state.Unreachable[p]; err != nil && !slices.Contains(c.metrics.waiting, p) {
			byReason[err.Error()] = append(byReason[err.Error()], p)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		c.logf("warning: partitions %v of topic %s wait until they are reachable: %s", byReason[reason], state.Name, reason)
	}
	c.metrics.setWaiting(waiting)
}

package jobs

import "slices"

// Vouching records which replicas of a tablet are healthy, in rounds of health confirmation. The leader's node opens a
// round, and each node confirms its replica if that is healthy and connected to the group.
type Vouching struct {
	Round uint64 `json:"round,omitempty"`
	// Vouched are the Raft ids of the replicas that were confirmed in this Round.
	Vouched []uint64 `json:"vouched,omitempty"`
}

// open returns the round that follows after. It fails if after is not the current round.
func (v Vouching) open(after uint64) (Vouching, bool) {
	if v.Round != after {
		return v, false
	}
	return Vouching{Round: after + 1}, true
}

// with adds a confirmed replica, unless the round has ended or already has the replica.
func (v Vouching) with(round, replica uint64) (Vouching, bool) {
	if v.Round != round || slices.Contains(v.Vouched, replica) {
		return v, false
	}
	return Vouching{Round: round, Vouched: append(slices.Clone(v.Vouched), replica)}, true
}

// MajorityHealthy reports whether a majority of the members confirmed their health
// in the current round.
func MajorityHealthy(v Vouching, members []uint64) bool {
	well := 0
	for _, id := range members {
		if slices.Contains(v.Vouched, id) {
			well++
		}
	}
	return len(members) > 0 && well > len(members)/2
}

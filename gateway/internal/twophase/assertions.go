package twophase

import (
	"skein/flightproto/pb"
	"skein/internal/base/invariants"
)

// assertAbovePrepares checks that a commit timestamp is above the clock of every reply to Prepare. A participant would refuse
// a lower one, after the primary may have committed.
func assertAbovePrepares(t *Commit) {
	if !invariants.Enabled {
		return
	}
	for _, p := range t.Participants {
		if t.timestamp <= p.preparedAt {
			invariants.Violated("transaction %s commits at %d, but tablet %d was prepared at %d", t.ID, t.timestamp, p.Tablet, p.preparedAt)
		}
	}
}

// assertFollowed checks the reply of a secondary to the commit: it has the primary's outcome and timestamp.
func assertFollowed(t *Commit, p *Participant, timestamp uint64, r Reply) {
	if !invariants.Enabled || r.Err != nil {
		return
	}
	if r.Response.GetOutcome() != pb.TransactResponse_COMMITTED || r.Response.GetCommitTimestamp() != timestamp {
		invariants.Violated("transaction %s has committed at %d, but tablet %d answers %s at %d",
			t.ID, timestamp, p.Tablet, r.Response.GetOutcome(), r.Response.GetCommitTimestamp())
	}
}

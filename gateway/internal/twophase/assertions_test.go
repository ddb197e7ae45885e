package twophase

import (
	"testing"

	"skein/flightproto/pb"
	"skein/internal/base/invariants/invariantstest"
)

func TestCommitBelowAPrepareIsAViolation(t *testing.T) {
	invariantstest.Expect(t, "tablet 2 was prepared at 9", func() {
		assertAbovePrepares(&Commit{timestamp: 8, Participants: []*Participant{{Tablet: 1, preparedAt: 7}, {Tablet: 2, preparedAt: 9}}})
	})
}

func TestSecondaryWithAnotherTimestampIsAViolation(t *testing.T) {
	invariantstest.Expect(t, "tablet 2 answers COMMITTED at 9", func() {
		reply := Reply{Response: &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED, CommitTimestamp: 9}}
		assertFollowed(&Commit{}, &Participant{Tablet: 2}, 8, reply)
	})
}

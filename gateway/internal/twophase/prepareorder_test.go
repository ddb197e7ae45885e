package twophase

import (
	"errors"
	"sync/atomic"
	"testing"

	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/gatewaytest"
)

func TestNoTabletFollowsTheCommitOfAnotherSending(t *testing.T) {
	for _, committed := range []bool{false, true} {
		f := gatewaytest.NewCluster(t, 1)
		m := clientOf(t, f)
		var follows atomic.Bool
		f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			if r.GetStep() != pb.TransactRequest_PREPARE || committed && r.GetTabletId() == 2 {
				return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED}, nil
			}
			follows.CompareAndSwap(false, r.GetTabletId() == 3)
			return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
		}
		participants := []*Participant{{Tablet: 2, PreparesFirst: true}, {Tablet: 3, Segments: 1}}
		var want error
		if committed {
			want = ErrAttemptCommitted
		}
		err := m.Commit(t.Context(), &Commit{ID: cluster.NewID(), Snapshot: m.cluster.Current(), Participants: participants})
		if !errors.Is(err, want) || follows.Load() == committed {
			t.Errorf("committed before: %t, the secondary is prepared: %t, error: %v", committed, follows.Load(), err)
		}
	}
}

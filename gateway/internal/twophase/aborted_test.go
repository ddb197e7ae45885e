package twophase

import (
	"sync/atomic"
	"testing"

	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/gatewaytest"
	"skein/sqlstate"
)

// A tablet that has aborted a transaction answers a step with that outcome, and not with an error.
func TestNoTabletCommitsWhatAnotherHasAborted(t *testing.T) {
	t.Parallel()
	const primary, secondary = 2, 3
	for name, c := range map[string]struct {
		tablet uint64
		step   pb.TransactRequest_Step
	}{
		"the primary, before it prepares":   {primary, pb.TransactRequest_PREPARE},
		"the secondary, before it prepares": {secondary, pb.TransactRequest_PREPARE},
		"the primary, before it commits":    {primary, pb.TransactRequest_COMMIT},
	} {
		t.Run(name, func(t *testing.T) {
			f := gatewaytest.NewCluster(t, 1)
			m := clientOf(t, f)
			var committed atomic.Uint64
			f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
				switch step := r.GetStep(); {
				case step == c.step && r.GetTabletId() == c.tablet:
				case step == pb.TransactRequest_PREPARE:
					return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
				case step == pb.TransactRequest_COMMIT:
					committed.Store(r.GetTabletId())
					return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED}, nil
				}
				return &pb.TransactResponse{Outcome: pb.TransactResponse_ABORTED}, nil
			}
			err := m.Commit(t.Context(), &Commit{ID: cluster.NewID(), Snapshot: m.cluster.Current(), Participants: []*Participant{{Tablet: primary}, {Tablet: secondary}}})
			if sqlstate.CodeOf(err) != sqlstate.SerializationFailure || !MustAbort(err) {
				t.Errorf("the commit ends with %v", err)
			}
			if tablet := committed.Load(); tablet != 0 {
				t.Errorf("tablet %d has committed", tablet)
			}
		})
	}
}

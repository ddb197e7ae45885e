package twophase

import (
	"slices"
	"sync"
	"testing"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/gatewaytest"
	"skein/sqlstate"
)

func TestLeastReplicatedParticipantIsPreparedFirst(t *testing.T) {
	const duplicate, conflict, noQuorum = sqlstate.UniqueViolation, sqlstate.SerializationFailure, sqlstate.ConnectionFailure
	for name, c := range map[string]struct {
		refusals map[uint64]sqlstate.Code // by tablet
		asked    []uint64
		want     sqlstate.Code
	}{
		"all prepare":                   {asked: []uint64{3, 2}},
		"the first fails":               {map[uint64]sqlstate.Code{3: noQuorum}, []uint64{3}, noQuorum},
		"a duplicate key":               {map[uint64]sqlstate.Code{3: duplicate}, []uint64{3, 2}, duplicate},
		"a conflict behind a duplicate": {map[uint64]sqlstate.Code{3: duplicate, 2: conflict}, []uint64{3, 2}, conflict},
	} {
		f := gatewaytest.NewCluster(t, 1)
		m := clientOf(t, f)
		var mu sync.Mutex
		var asked []uint64
		f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			if r.GetStep() != pb.TransactRequest_PREPARE {
				return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED}, nil
			}
			mu.Lock()
			defer mu.Unlock()
			if asked = append(asked, r.GetTabletId()); r.GetPrimaryTabletId() != 2 {
				t.Errorf("%s: the primary is tablet %d", name, r.GetPrimaryTabletId())
			}
			if code, refused := c.refusals[r.GetTabletId()]; refused {
				return nil, flightproto.WithReason(flightproto.NoReason, sqlstate.New(code, "refused"))
			}
			return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
		}
		participants := []*Participant{{Tablet: 2, Replicas: 3}, {Tablet: 3, Replicas: 1}}
		err := m.Commit(t.Context(), &Commit{ID: cluster.NewID(), Snapshot: m.cluster.Current(), Participants: participants})
		if sqlstate.CodeOf(err) != c.want || !slices.Equal(asked, c.asked) {
			t.Errorf("%s: the tablets %v were asked, with error %v", name, asked, err)
		}
	}
}

func TestEquallyReplicatedParticipantsShareARound(t *testing.T) {
	var sizes []int
	for _, round := range prepareRounds([]*Participant{{Replicas: 5}, {Replicas: 3}, {Replicas: 3}, {Replicas: 3}, {Replicas: 1}, {Replicas: 1}}) {
		sizes = append(sizes, len(round))
	}
	if !slices.Equal(sizes, []int{2, 3, 1}) {
		t.Errorf("the rounds have %v participants", sizes)
	}
}

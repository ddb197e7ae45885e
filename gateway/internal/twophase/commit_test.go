package twophase

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/cluster/clustertest"
	"skein/gateway/internal/gatewaytest"
	"skein/gateway/internal/retry"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

func clientOf(t *testing.T, f *gatewaytest.Cluster) *Client {
	t.Helper()
	return New(clustertest.Connect(t, f, time.Now), slog.New(slog.DiscardHandler))
}

// A commit that was once sent and not answered may have happened, whatever those say
// who are asked after that but cannot tell: to run its statement again could store
// the rows twice.
func TestUnansweredCommitsAreNotRepeated(t *testing.T) {
	t.Parallel()
	split := flightproto.WithReason(flightproto.TabletSplit, sqlstate.New(sqlstate.SerializationFailure, "the tablet was split"))
	ahead := sqlstate.New(sqlstate.InternalError, "the coordinator's clock is far ahead")
	aborted := flightproto.WithReason(flightproto.NoReason, sqlstate.New(sqlstate.UniqueViolation, "the key is taken"))
	// This is how gRPC reports a stream that the network has ended.
	reset := status.Error(codes.Internal, "stream terminated by RST_STREAM with error code: INTERNAL_ERROR")
	cancelled := status.Error(codes.Canceled, "stream terminated by RST_STREAM with error code: CANCEL")
	for name, c := range map[string]struct {
		first, then error
		want        sqlstate.Code // "" for none
		again       bool
	}{
		"lost, then split":     {first: gatewaytest.ErrWorkerLost, then: split, want: sqlstate.UnknownTxnOutcome},
		"always lost":          {first: gatewaytest.ErrWorkerLost, then: gatewaytest.ErrWorkerLost, want: sqlstate.UnknownTxnOutcome},
		"split":                {first: split, then: split, want: sqlstate.SerializationFailure, again: true},
		"lost, then not taken": {first: gatewaytest.ErrWorkerLost, then: ahead, want: sqlstate.UnknownTxnOutcome},
		"lost, then refused":   {first: gatewaytest.ErrWorkerLost, then: aborted, want: sqlstate.UniqueViolation},
		"lost, then committed": {first: gatewaytest.ErrWorkerLost},
		"ahead":                {first: ahead, then: ahead, want: sqlstate.InternalError},
		"refused":              {first: aborted, then: aborted, want: sqlstate.UniqueViolation},

		"reset, then committed":     {first: reset},
		"cancelled, then committed": {first: cancelled},
		"reset, then refused":       {first: reset, then: aborted, want: sqlstate.UniqueViolation},
		"reset, then not taken":     {first: reset, then: ahead, want: sqlstate.UnknownTxnOutcome},
		"always reset":              {first: reset, then: reset, want: sqlstate.UnknownTxnOutcome},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == sqlstate.UnknownTxnOutcome && name != "lost, then split" {
				testtier.Long(t) // it sits through every backoff
			}
			t.Parallel()
			var commits atomic.Int32
			f := gatewaytest.NewCluster(t, 2)
			m := clientOf(t, f)
			for _, w := range f.Workers {
				w.OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
					if r.GetStep() == pb.TransactRequest_PREPARE {
						return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
					}
					err := c.then
					if commits.Add(1) == 1 {
						err = c.first
					}
					return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED}, err
				}
			}
			err := m.Commit(t.Context(), &Commit{ID: cluster.NewID(), Snapshot: m.cluster.Current(), Participants: []*Participant{{Tablet: 2}, {Tablet: 3}}})
			if refused := c.want != "" && c.want != sqlstate.UnknownTxnOutcome; MustAbort(err) != refused {
				t.Errorf("the participants must abort after error %v: %v", err, !refused)
			}
			if code := sqlstate.CodeOf(err); code != c.want || (err == nil) != (c.want == "") {
				t.Errorf("after %d attempts: %v", commits.Load(), err)
			}
			if again := retry.CanRerun(err); again != c.again {
				t.Errorf("a statement with error %v is run again: %v", err, again)
			}
		})
	}
}

// A worker that hangs with a commit leaves time to ask another one.
func TestHungCommitsAreAskedForElsewhere(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 2)
	m := clientOf(t, f)
	var commits atomic.Int32
	awake := make(chan struct{})
	defer close(awake)
	for _, w := range f.Workers {
		w.OnTransact = func(*pb.TransactRequest) (*pb.TransactResponse, error) {
			if commits.Add(1) == 1 {
				<-awake
			}
			return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED}, nil
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	r, _, err := m.Step(ctx, m.cluster.Current(), &pb.TransactRequest{
		Step: pb.TransactRequest_COMMIT, TransactionId: cluster.NewID(), TabletId: 1, CommitTimestamp: 1,
	})
	if err != nil || r.GetOutcome() != pb.TransactResponse_COMMITTED || commits.Load() != 2 {
		t.Errorf("after %d attempts: %v, error %v", commits.Load(), r, err)
	}
}

// Heartbeats continue after the step that first started them has ended.
func TestHeartbeatOutlivesItsStep(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 1)
	m := clientOf(t, f)
	heard := make(chan struct{}, 16)
	f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		if r.GetStep() == pb.TransactRequest_KEEP {
			heard <- struct{}{}
		}
		return &pb.TransactResponse{}, nil
	}
	h, txn, table := m.NewHeartbeat(), cluster.NewID(), m.cluster.Current().Meta.Tables[0].ID
	step, end := context.WithCancel(t.Context())
	h.Start(step, txn, table)
	end()
	h.Start(t.Context(), txn, table)
	defer h.Stop()
	select {
	case <-heard:
	case <-time.After(30 * heartbeatInterval):
		t.Fatal("nobody is told that the coordinator lives")
	}
}

package tablewrite

import (
	"errors"
	"sync/atomic"
	"testing"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/gatewaytest"
	"skein/sqlstate"
)

// loadNamed commits a small named write to all tablets, and waits for its aborts.
func loadNamed(t *testing.T, f *gatewaytest.Cluster) error {
	w := beginNamed(t, f, 0)
	defer w.cfg.Background.Wait()
	return commitRows(t, w, 100)
}

func TestResentAttemptAbortsNoSecondary(t *testing.T) {
	conflict := sqlstate.New(sqlstate.SerializationFailure, "a key is locked")
	for name, c := range map[string]struct{ prepare, abort error }{
		"the prepare finds the commit": {},
		"the abort finds the commit":   {prepare: conflict},
		"the primary cannot tell":      {conflict, sqlstate.New(sqlstate.InternalError, "no outcome")},
	} {
		f := newCluster(t, 1)
		f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			switch step := r.GetStep(); {
			case step == pb.TransactRequest_ABORT:
				t.Errorf("%s: tablet %d is aborted", name, r.GetTabletId())
			case step == pb.TransactRequest_END && r.GetTabletId() == 3: // the primary of the first sending
				return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED}, c.abort
			case step == pb.TransactRequest_PREPARE && r.GetTabletId() == 4:
				return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED}, c.prepare
			}
			return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
		}
		err := loadNamed(t, f)
		if c.abort == nil && !errors.Is(err, errAttemptCommitted) || c.abort != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLoadWithoutAWriteSlotIsUploaded(t *testing.T) {
	f := newCluster(t, 1)
	var refusals, uploads atomic.Int32
	f.Workers[0].OnUpload = func(*pb.WriteHeader, []flightproto.RoutedBatch) { uploads.Add(1) }
	f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		switch {
		case r.GetWrite() != nil:
			refusals.Add(1)
			return nil, flightproto.WithReason(flightproto.Reservation, sqlstate.New(sqlstate.TooManyRequests, "no slot is free"))
		case r.GetStep() == pb.TransactRequest_PREPARE:
			return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
		case r.GetStep() == pb.TransactRequest_COMMIT:
			return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED}, nil
		}
		return &pb.TransactResponse{Outcome: pb.TransactResponse_ABORTED}, nil
	}
	if err := loadNamed(t, f); err != nil || refusals.Load() != 3 || uploads.Load() != 1 {
		t.Errorf("%d refusals, %d uploads, error %v", refusals.Load(), uploads.Load(), err)
	}
}

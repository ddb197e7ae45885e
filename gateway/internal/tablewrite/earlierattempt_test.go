package tablewrite

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/gatewaytest"
	"skein/sqlstate"
)

// repeatNamed begins the second attempt of testKey. The tablets answer for the first one with earlier.
func repeatNamed(t *testing.T, f *gatewaytest.Cluster, earlier func(*pb.TransactRequest) (*pb.TransactResponse, error)) (done bool, rows int64, err error) {
	first := testKey.transactions(f.Metadata.Load().Tables[0], 0)[0]
	f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		if r.GetTransactionId() == first {
			return earlier(r)
		}
		return obey(r)
	}
	next := *testKey
	next.Attempt++
	return beginNamed(t, f).Deduplicate(t.Context(), &next, nil)
}

func TestARepeatedWriteCountsTheRowsOfATabletInDoubt(t *testing.T) {
	for _, silent := range []bool{false, true} {
		var asked atomic.Int32
		done, rows, err := repeatNamed(t, newCluster(t, 1), func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			switch {
			case r.GetTabletId() != 3:
			case asked.Add(1) <= 2:
				return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
			case silent:
				return nil, errors.New("no outcome")
			}
			return committedRow()
		})
		if silent && (err == nil || sqlstate.CodeOf(err) == sqlstate.SerializationFailure) || !silent && (err != nil || !done || rows != 3) {
			t.Errorf("the tablet falls silent: %t, done: %t, %d rows, error %v", silent, done, rows, err)
		}
	}
}

func TestARepeatedWriteAsksTheTabletsOfASplitMeanwhile(t *testing.T) {
	f := newCluster(t, 1)
	split := sync.OnceFunc(func() { splitLastTablet(f) })
	done, rows, err := repeatNamed(t, f, func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		if split(); r.GetTabletId() == 6 {
			return committedRow()
		}
		return obey(r)
	})
	if err != nil || !done || rows != 1 {
		t.Errorf("done: %t, %d rows, error %v", done, rows, err)
	}
}

func TestARepeatedWriteNoticesARenameMeanwhile(t *testing.T) {
	f := newCluster(t, 1)
	rename := sync.OnceFunc(func() { f.ChangeTable(func(table *catalog.Table) { table.Name = "other" }) })
	done, _, err := repeatNamed(t, f, func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		rename()
		return obey(r)
	})
	if done || sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Errorf("done: %t, error %v", done, err)
	}
}

// The write must not pass for one that has stored no rows.
func TestACommittedAttemptThatTheTabletsHaveForgotten(t *testing.T) {
	f := newCluster(t, 1)
	f.Workers[0].OnTransact = obey
	committed, _, err := beginNamed(t, f).Outcome(t.Context(), errAttemptCommitted)
	if !committed || sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Errorf("committed: %t, error %v", committed, err)
	}
}

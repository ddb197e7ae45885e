package tablewrite

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

func TestAKeylessWriteAsksTheAnchorThatItSkips(t *testing.T) {
	for _, want := range []error{nil, errAttemptCommitted} {
		f := newCluster(t, 2)
		table, home := f.Metadata.Load().Tables[0], testKey.Tablets[testKey.home()]
		table.Partitioning, table.Tablets[0].ID = catalog.Partitioning{Kind: catalog.Unpartitioned}, 4
		for i := range table.Tablets {
			tablet := &table.Tablets[i]
			if tablet.BucketLow, tablet.BucketHigh = 0, 0; tablet.ID == home {
				tablet.Added = 1 << 40
			}
		}
		var asked atomic.Bool
		for _, worker := range f.Workers {
			// A tablet that reports rows counts as in use, and is not skipped.
			worker.OnReport = func(status *flightproto.WorkerStatus) {
				for i := range status.Tablets {
					status.Tablets[i].Rows = 0
				}
			}
			worker.OnUpload = func(*pb.WriteHeader, []flightproto.RoutedBatch) {}
			worker.OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
				if r.GetTabletId() == uint64(home) && r.GetStep() == pb.TransactRequest_END {
					if asked.Store(true); want != nil {
						return committedRow()
					}
				}
				return obey(r)
			}
		}
		if err := commitRows(t, beginNamed(t, f, 0), 1); !errors.Is(err, want) || !asked.Load() {
			t.Errorf("asked: %t, error %v, want %v", asked.Load(), err, want)
		}
	}
}

func TestARefusedStepFindsAnotherSending(t *testing.T) {
	f := newCluster(t, 1)
	f.Workers[0].OnTransact = func(*pb.TransactRequest) (*pb.TransactResponse, error) { return committedRow() }
	if committed, _, err := beginNamed(t, f, 0).Outcome(t.Context(), sqlstate.New(sqlstate.ProtocolViolation, "other segments")); !committed || err != nil {
		t.Errorf("committed: %t, error %v", committed, err)
	}
}

func TestAscendingKeysAreClaimedOnTheLastRange(t *testing.T) {
	w := beginNamed(t, newCluster(t, 1))
	table, key := *w.table, *testKey
	w.table, w.txn.named, table.Partitioning.Kind = &table, &key, catalog.Range
	for _, key.ID = range []string{"a", "b", "c", "d"} {
		if w.placeClaims(); w.txn.claimAt != table.Tablets[2].ID {
			t.Errorf("write %s claims on tablet %d", key.ID, w.txn.claimAt)
		}
	}
}

func TestReroutingOutlastsAnElection(t *testing.T) {
	f := newCluster(t, 1)
	first := testKey.transactions(f.Metadata.Load().Tables[0], 0)[0]
	var asked atomic.Int32
	f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		switch {
		case r.GetTransactionId() != first:
		case r.GetWrite() != nil:
			return nil, errSealed
		case asked.Add(1) <= 6: // twice on each tablet
			return nil, errors.New("no outcome")
		}
		return obey(r)
	}
	if err := commitRows(t, beginNamed(t, f, 0), 1); err != nil {
		t.Error(err)
	}
}

func TestAnAbortOnAnAddedAnchorNeedsTheOtherTablets(t *testing.T) {
	for added, want := range []sqlstate.Code{sqlstate.SerializationFailure, sqlstate.UnknownTxnOutcome} {
		f := newCluster(t, 1)
		f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			if r.GetTabletId() != 3 {
				return nil, errors.New("no outcome")
			}
			return obey(r)
		}
		w := beginNamed(t, f, 0)
		table := *w.table
		w.table, table.Tablets, table.Partitioning = &table, slices.Clone(table.Tablets), catalog.Partitioning{Kind: catalog.Unpartitioned}
		table.Tablets[2].Added = uint64(added)
		w.part(2)
		if _, _, err := w.Outcome(t.Context(), sqlstate.New(sqlstate.SerializationFailure, "aborted")); sqlstate.CodeOf(err) != want {
			t.Errorf("added at %d: %v", added, err)
		}
	}
}

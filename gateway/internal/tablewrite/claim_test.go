package tablewrite

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/twophase"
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

// firstOutcomes answers steps as tablets do that keep the first outcome of each transaction.
type firstOutcomes struct {
	mu       sync.Mutex
	outcomes map[twophase.Staged]*pb.TransactResponse
	commits  []twophase.Staged
}

func (o *firstOutcomes) answer(r *pb.TransactRequest) (*pb.TransactResponse, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	at, commits := twophase.Staged{Txn: r.GetTransactionId(), Tablet: catalog.TabletID(r.GetTabletId())}, r.GetStep() == pb.TransactRequest_COMMIT
	if o.outcomes[at] == nil {
		o.outcomes[at], _ = obey(r)
		if commits {
			o.commits = append(o.commits, at)
		}
	}
	if commits && o.outcomes[at].GetOutcome() == pb.TransactResponse_ABORTED {
		return nil, sqlstate.New(sqlstate.SerializationFailure, "aborted")
	}
	return proto.CloneOf(o.outcomes[at]), nil
}

// sendRow writes a row whose key belongs to a tablet, and returns what the client is told.
func sendRow(t *testing.T, w *Writer, tablet catalog.TabletID) (int64, error) {
	const keys = 100
	ordinals, err := w.router.Route(idBatch(0, keys).Cols, keys, nil)
	if err != nil {
		t.Fatal(err)
	}
	key := slices.IndexFunc(ordinals, func(at int32) bool { return w.table.Tablets[at].ID == tablet })
	if err := w.Write(t.Context(), idBatch(key, 1)); err != nil {
		t.Fatal(err)
	}
	rows, err := w.Commit(t.Context())
	if err != nil {
		_, rows, err = w.Outcome(t.Context(), err)
	}
	return rows, err
}

// TestClaimExample runs the example on Writer.claim. It includes the two other orders.
func TestClaimExample(t *testing.T) {
	for _, order := range []string{"B commits first", "A commits before B claims", "A ends Y before B commits"} {
		t.Run(order, func(t *testing.T) {
			f, tablets := newCluster(t, 1), &firstOutcomes{outcomes: map[twophase.Staged]*pb.TransactResponse{}}
			f.Workers[0].OnTransact = tablets.answer
			a, b := beginNamed(t, f), beginNamed(t, f)
			a.txn.token, b.txn.token = 7, 8
			ids := testKey.transactions(a.table, 0)
			claim := func(w *Writer, want string) {
				if err := w.claim(t.Context()); err != nil || w.txn.claimedID != want || w.txn.claimAt != 2 {
					t.Fatalf("token %d has claimed %q on tablet %d, error %v", w.txn.token, w.txn.claimedID, w.txn.claimAt, err)
				}
			}
			send := func(w *Writer, tablet catalog.TabletID, stored bool) {
				rows, err := sendRow(t, w, tablet)
				succeeded, refused := rows == 1 && err == nil, sqlstate.CodeOf(err) == sqlstate.SerializationFailure
				if succeeded != stored || refused == stored {
					t.Errorf("token %d reports %d rows, error %v", w.txn.token, rows, err)
				}
			}
			var want []twophase.Staged
			claim(a, ids[0])
			switch order {
			case "B commits first":
				claim(b, ids[1])
				send(b, 4, true)
				send(a, 3, true)
				want = []twophase.Staged{{Txn: ids[1], Tablet: 4}}
			case "A commits before B claims":
				send(a, 3, true)
				send(b, 4, true)
				want = []twophase.Staged{{Txn: ids[0], Tablet: 3}}
			default:
				claim(b, ids[1])
				send(a, 3, false)
				send(b, 4, false)
			}
			tablets.mu.Lock()
			defer tablets.mu.Unlock()
			if !slices.Equal(tablets.commits, want) {
				t.Errorf("the commits are %v, want %v", tablets.commits, want)
			}
		})
	}
}

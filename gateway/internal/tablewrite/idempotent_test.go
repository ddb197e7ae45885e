package tablewrite

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/gatewaytest"
	"skein/internal/base/batchsize"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sqlstate"
)

var (
	testKey   = &IdempotencyKey{ID: "a", Tablets: []catalog.TabletID{2, 3, 4}}
	errSealed = flightproto.WithReason(flightproto.TabletSplit, sqlstate.New(sqlstate.SerializationFailure, "the tablet is sealed"))
)

// beginNamed begins the write of testKey, whose client sends some columns.
func beginNamed(t *testing.T, f *gatewaytest.Cluster, sent ...int) *Writer {
	f.Metadata.Load().Tables[0].Tablets[0].ID = 4 // The primary must not have the id of the meta group.
	w, err := New(*beginOn(t, f).cfg).Begin(f.Metadata.Load().Tables[0], Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.cfg.Background.Wait)
	if _, _, err := w.Deduplicate(t.Context(), testKey, sent); err != nil {
		t.Fatal(err)
	}
	return w
}

func commitRows(t *testing.T, w *Writer, rows int) error {
	if err := w.Write(t.Context(), idBatch(0, rows)); err != nil {
		t.Fatal(err)
	}
	_, err := w.Commit(t.Context())
	return err
}

func committedRow() (*pb.TransactResponse, error) {
	return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED, CommitTimestamp: 1, Changes: &pb.Changes{Inserted: 1}}, nil
}

// obey answers a step as a tablet does that has not met the transaction before.
func obey(r *pb.TransactRequest) (*pb.TransactResponse, error) {
	switch r.GetStep() {
	case pb.TransactRequest_PREPARE:
		return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
	case pb.TransactRequest_COMMIT:
		return committedRow()
	case pb.TransactRequest_END, pb.TransactRequest_ABORT:
		return &pb.TransactResponse{Outcome: pb.TransactResponse_ABORTED, CommitTimestamp: r.GetCommitTimestamp()}, nil
	}
	return &pb.TransactResponse{Outcome: pb.TransactResponse_STAGED}, nil
}

// splitLastTablet replaces tablet 3 with 5 and 6.
func splitLastTablet(f *gatewaytest.Cluster) {
	meta := *f.Metadata.Load()
	table := *meta.Tables[0]
	low, high := table.Tablets[2], table.Tablets[2]
	low.ID, low.BucketHigh, high.ID, high.BucketLow = 5, 5, 6, 5
	meta.Version++
	table.Tablets, table.Layout = append(table.Tablets[:2:2], low, high), meta.Version
	meta.Tables, meta.Successors = []*catalog.Table{&table}, []metastore.Successor{{Tablet: 3, Table: table.ID, Followers: []catalog.TabletID{5, 6}}}
	f.Metadata.Store(&meta)
}

func TestReroutingFindsAnotherSending(t *testing.T) {
	for name, committedOn := range map[string]uint64{"none": 0, "on an old tablet": 2, "on the second target of a split": 6} {
		t.Run(name, func(t *testing.T) {
			f := newCluster(t, 1)
			ids := testKey.transactions(f.Metadata.Load().Tables[0], 0)
			split := sync.OnceFunc(func() { splitLastTablet(f) })
			var rerouted atomic.Bool
			f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
				switch {
				case r.GetTransactionId() == ids[1]:
					rerouted.Store(true)
				case r.GetWrite() != nil:
					return nil, errSealed
				case r.GetTabletId() == 3:
					split()
					return nil, errSealed
				case r.GetTabletId() == committedOn:
					return committedRow()
				}
				return obey(r)
			}
			var want error
			if committedOn != 0 {
				want = errAttemptCommitted
			}
			if err := commitRows(t, beginNamed(t, f, 0), 1); !errors.Is(err, want) || rerouted.Load() != (want == nil) {
				t.Errorf("rerouted: %t, error: %v", rerouted.Load(), err)
			}
		})
	}
}

func TestOutcomeAsksForBothTransactions(t *testing.T) {
	for name, c := range map[string]struct {
		answer func(*pb.TransactRequest) (*pb.TransactResponse, error)
		want   sqlstate.Code
	}{
		"committed": {func(*pb.TransactRequest) (*pb.TransactResponse, error) { return committedRow() }, ""},
		"aborted":   {obey, sqlstate.SerializationFailure},
		"sent once": {func(*pb.TransactRequest) (*pb.TransactResponse, error) { return nil, errors.New("no outcome") }, sqlstate.SerializationFailure},
		"unknown":   {func(*pb.TransactRequest) (*pb.TransactResponse, error) { return nil, errors.New("no outcome") }, sqlstate.UnknownTxnOutcome},
	} {
		for i := range 2 {
			f := newCluster(t, 1)
			id := testKey.transactions(f.Metadata.Load().Tables[0], 0)[i]
			f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
				if r.GetTransactionId() == id && r.GetTabletId() == 3 {
					return c.answer(r)
				}
				return obey(r)
			}
			w := beginNamed(t, f, 0)
			w.txn.resent = name == "unknown"
			_, rows, err := w.Outcome(t.Context(), sqlstate.New(sqlstate.SerializationFailure, "aborted"))
			if c.want == "" && (err != nil || rows != 1) || c.want != "" && sqlstate.CodeOf(err) != c.want {
				t.Errorf("transaction %d is %s: %d rows, error %v", i, name, rows, err)
			}
		}
	}
}

func TestRefusedEndOfAnEarlierAttemptIsNoAbort(t *testing.T) {
	f := newCluster(t, 1)
	earlier := testKey.transactions(f.Metadata.Load().Tables[0], 0)[0]
	f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		if r.GetTransactionId() == earlier {
			return nil, sqlstate.New(sqlstate.SerializationFailure, "the tablet is sealed")
		}
		return obey(r)
	}
	next := *testKey
	next.Attempt++
	if _, _, err := beginNamed(t, f).Deduplicate(t.Context(), &next, nil); sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		t.Error(err)
	}
}

func TestClaims(t *testing.T) {
	for name, c := range map[string]struct {
		sent          []int
		rows          int
		closed        bool
		taken, claims int32
	}{
		"sent keys":             {sent: []int{0}, rows: 100},
		"a stream of sent keys": {sent: []int{0}, rows: batchsize.HeldRows, claims: 1},
		"generated keys":        {rows: 100, claims: 1},
		"a closed gate":         {rows: 100, closed: true},
		"the first id is taken": {rows: 100, taken: 1, claims: 2},
		"both ids are taken":    {rows: 100, taken: 2, claims: 2},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCluster(t, 1)
			if c.closed {
				f.Metadata.Load().Compatibility = compat.Cluster{Active: 5, Required: 5}
			}
			ids := testKey.transactions(f.Metadata.Load().Tables[0], 0)
			var claims atomic.Int32
			f.Workers[0].OnUpload = func(*pb.WriteHeader, []flightproto.RoutedBatch) {}
			f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
				if strings.HasPrefix(r.GetTransactionId(), "claim-") && claims.Add(1) <= c.taken {
					return &pb.TransactResponse{Outcome: pb.TransactResponse_ABORTED, CommitTimestamp: r.GetCommitTimestamp() + 1}, nil
				}
				if r.GetStep() == pb.TransactRequest_PREPARE && (c.taken == 2 || r.GetTransactionId() != ids[c.taken]) {
					t.Error("the write uses another sending's id")
				}
				return obey(r)
			}
			if err := commitRows(t, beginNamed(t, f, c.sent...), c.rows); (err != nil) != (c.taken == 2) || claims.Load() != c.claims {
				t.Errorf("%d claims, error %v", claims.Load(), err)
			}
		})
	}
}

func TestAStreamClaimsWhereItsRowsGo(t *testing.T) {
	for key := range int64(8) {
		f := newCluster(t, 1)
		var only atomic.Uint64
		f.Workers[0].OnUpload = func(*pb.WriteHeader, []flightproto.RoutedBatch) {}
		f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			if only.CompareAndSwap(0, r.GetTabletId()); r.GetTabletId() != only.Load() {
				t.Errorf("the rows of key %d need the tablets %d and %d", key, only.Load(), r.GetTabletId())
			}
			return obey(r)
		}
		w, b := beginNamed(t, f, 0), idBatch(0, batchsize.HeldRows)
		for i := range b.Len {
			columnar.Values[int64](b.Cols[0])[i] = key
		}
		if err := w.Write(t.Context(), b); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Commit(t.Context()); err != nil || w.txn.claimedID == "" {
			t.Errorf("claimed %q, error %v", w.txn.claimedID, err)
		}
	}
}

func TestReroutingNeedsOnlyTheTabletsOfItsRows(t *testing.T) {
	for _, ownIsSilent := range []bool{false, true} {
		f := newCluster(t, 1)
		first := testKey.transactions(f.Metadata.Load().Tables[0], 0)[0]
		var own atomic.Uint64
		f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			switch {
			case r.GetTransactionId() != first:
			case r.GetWrite() != nil:
				own.Store(r.GetTabletId())
				return nil, errSealed
			case (r.GetTabletId() == own.Load()) == ownIsSilent:
				return nil, errors.New("no outcome")
			}
			return obey(r)
		}
		if err := commitRows(t, beginNamed(t, f, 0), 1); (err != nil) != ownIsSilent {
			t.Errorf("its own tablet is silent: %t, error: %v", ownIsSilent, err)
		}
	}
}

func TestTheWinnerOfAClaimLooksForALoser(t *testing.T) {
	for taken, want := range map[bool]sqlstate.Code{false: sqlstate.SerializationFailure, true: sqlstate.UnknownTxnOutcome} {
		f := newCluster(t, 1)
		second := testKey.transactions(f.Metadata.Load().Tables[0], 0)[1]
		f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			switch {
			case r.GetTransactionId() == second && r.GetTabletId() == 3:
				return nil, errors.New("no outcome")
			case r.GetTransactionId() == "claim-"+second && taken:
				return &pb.TransactResponse{Outcome: pb.TransactResponse_ABORTED, CommitTimestamp: r.GetCommitTimestamp() + 1}, nil
			}
			return obey(r)
		}
		w := beginNamed(t, f)
		if err := w.claim(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.Outcome(t.Context(), sqlstate.New(sqlstate.SerializationFailure, "aborted")); sqlstate.CodeOf(err) != want {
			t.Errorf("the second id is taken: %t, error: %v", taken, err)
		}
	}
}

func TestAStreamThatLostItsWorkerFindsAnotherSending(t *testing.T) {
	for _, want := range []error{nil, errAttemptCommitted} {
		f := newCluster(t, 3)
		ids := testKey.transactions(f.Metadata.Load().Tables[0], 0)
		var resent atomic.Bool
		for _, worker := range f.Workers {
			worker.OnUpload = func(header *pb.WriteHeader, _ []flightproto.RoutedBatch) {
				if resent.CompareAndSwap(false, header.GetTransactionId() == ids[1]); worker == f.Workers[0] {
					worker.Stop()
				}
			}
			worker.OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
				if want != nil && r.GetStep() == pb.TransactRequest_END && r.GetTransactionId() == ids[0] {
					return committedRow()
				}
				return obey(r)
			}
		}
		w := beginNamed(t, f, 0)
		w.cfg.Copies = exec.NewBudget("copies", 1<<30, nil)
		w.KeepRows()
		if err := commitRows(t, w, batchsize.HeldRows); !errors.Is(err, want) || resent.Load() != (want == nil) {
			t.Errorf("sent again: %t, error %v, want %v", resent.Load(), err, want)
		}
	}
}

package txn

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/stmtstate"
	"skein/internal/exec/vectest"
	"skein/internal/proto/lockmode"
	"skein/sqlstate"
)

func (f *fixture) lock(mode LockMode, rows ...Row) error {
	set := RowSet{}
	for _, r := range rows {
		set.Add(r)
	}
	return f.write(func(ctx context.Context) error { return f.tx.Locks.LockRows(ctx, f.table, mode, set, nil) })
}

// answerWith sets the answers to requests for locks. The last one is repeated.
func (f *fixture) answerWith(outcomes ...pb.LockResponse_Outcome) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = nil
	f.answer = func(*pb.LockRequest) (*pb.LockResponse, error) {
		return &pb.LockResponse{Outcome: outcomes[min(len(f.requests), len(outcomes))-1]}, nil
	}
}

func (f *fixture) seen() (requests []*pb.LockRequest, unlocked []catalog.NodeID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.requests), slices.Clone(f.unlocked)
}

func TestLocksAreTakenInOrderAndEndWithTheirSavepoint(t *testing.T) {
	f := newFixture(t)
	must(t, f.tx.Savepoint(t.Context(), stmtstate.None, "a"))
	must(t, f.lock(LockMode{}, Row{3, 1}, Row{1, 2}))
	must(t, f.tx.RollbackTo(t.Context(), stmtstate.None, "a"))
	requests, unlocked := f.seen()
	if len(requests) != 2 || requests[0].GetUncommitted().GetTabletId() != 1 || requests[0].GetSavepoint() == 0 || !slices.Equal(unlocked, []catalog.NodeID{1, 3}) || len(f.tx.Writes.layers) > 0 {
		t.Fatalf("after the requests %v, workers %v have released the locks", requests, unlocked)
	}
	if requests[0].GetJoin() != pb.LockRequest_IF_OPEN || requests[1].GetJoin() == pb.LockRequest_IF_OPEN {
		t.Errorf("not just the first of %v joins the table's writers", requests)
	}
	must(t, f.tx.RollbackTo(t.Context(), stmtstate.None, "a")) // It has no locks to release.
	f.tx.Rollback()
	if _, unlocked := f.seen(); !slices.Equal(unlocked, []catalog.NodeID{1, 1, 3, 3}) {
		t.Errorf("workers %v were told of the end", unlocked)
	}
}

func TestAFailedRequestMayHaveLeftLocks(t *testing.T) {
	f := newFixture(t)
	f.mu.Lock()
	f.answer = func(*pb.LockRequest) (*pb.LockResponse, error) { return nil, sqlstate.New(sqlstate.IOError, "broken") }
	f.mu.Unlock()
	mustFail(t, f.lock(LockMode{}, Row{2, 1}), sqlstate.IOError)
	f.tx.Rollback()
	if _, unlocked := f.seen(); !slices.Equal(unlocked, []catalog.NodeID{2}) {
		t.Errorf("workers %v were told of the end", unlocked)
	}
}

func TestAnswersToRequestsForLocks(t *testing.T) {
	const granted, busy = pb.LockResponse_GRANTED, pb.LockResponse_BUSY
	for name, c := range map[string]struct {
		mode     LockMode
		read     bool // the statement has read rows
		outcomes []pb.LockResponse_Outcome
		want     sqlstate.Code
		moves    bool // the snapshot
	}{
		"free":              {read: true, outcomes: []pb.LockResponse_Outcome{granted}},
		"busy":              {outcomes: []pb.LockResponse_Outcome{busy, busy, granted}, moves: true},
		"busy after a read": {read: true, outcomes: []pb.LockResponse_Outcome{busy, granted}, want: sqlstate.SerializationFailure},
		"busy with NOWAIT":  {mode: LockMode{NoWait: true}, outcomes: []pb.LockResponse_Outcome{busy}, want: sqlstate.LockNotAvailable},
		"changed":           {outcomes: []pb.LockResponse_Outcome{pb.LockResponse_ROW_CHANGED}, want: sqlstate.SerializationFailure},
		"another leader":    {outcomes: []pb.LockResponse_Outcome{pb.LockResponse_NOT_LEADER, granted}},
		"closed":            {outcomes: []pb.LockResponse_Outcome{pb.LockResponse_CLOSED, granted}, moves: true},
	} {
		t.Run(name, func(t *testing.T) {
			f, moved := newFixture(t), false
			f.answerWith(c.outcomes...)
			err := f.write(func(ctx context.Context) error {
				before := f.tx.Snapshot.At()
				f.tx.Snapshot.read = c.read
				err := f.tx.Locks.LockRows(ctx, f.table, c.mode, RowSet{1: roaring64.BitmapOf(4)}, nil)
				moved = f.tx.Snapshot.At() != before
				return err
			})
			if requests, _ := f.seen(); (err == nil) != (c.want == "") || err != nil && sqlstate.CodeOf(err) != c.want || moved != c.moves || len(requests) != len(c.outcomes) {
				t.Errorf("error %v after %d requests, snapshot moved: %t", err, len(requests), moved)
			}
		})
	}
}

func TestAnOptimisticTransactionAsksForNoRowLocks(t *testing.T) {
	f := newFixture(t)
	f.tx.Locks.optimistic = true
	must(t, f.lock(LockMode{}, Row{1, 1}))
	if requests, _ := f.seen(); requests != nil {
		t.Errorf("it has sent %v", requests)
	}
}

func TestSkipLockedTakesTheFirstFreeRows(t *testing.T) {
	f := newFixture(t)
	f.mu.Lock()
	f.answer = func(*pb.LockRequest) (*pb.LockResponse, error) {
		return &pb.LockResponse{Outcome: pb.LockResponse_GRANTED, Busy: flightproto.EncodeRowSet(roaring64.BitmapOf(10, 12)), Changed: flightproto.EncodeRowSet(roaring64.BitmapOf(13))}, nil
	}
	f.mu.Unlock()
	noKeys := func([]int) constraint.ReferencedKeys { return nil }
	candidates := []Row{{1, 10}, {1, 11}, {1, 12}, {1, 13}, {1, 14}, {1, 15}}
	must(t, f.write(func(ctx context.Context) error {
		if places := vectest.Must(f.tx.Locks.LockAvailable(ctx, f.table, lockmode.Update, candidates, 2, noKeys)); !slices.Equal(places, []int{1, 4}) {
			t.Errorf("it has locked the candidates %v", places)
		}
		return nil
	}))
	if locked := f.tx.Writes.top(f.table).tablet(1).locked.ToArray(); !slices.Equal(locked, []uint64{11, 14}) {
		t.Errorf("the commit would check the rows %v", locked)
	}
	err := f.write(func(ctx context.Context) error { // Its snapshot is older than the statement.
		_, err := f.tx.Locks.LockAvailable(ctx, f.table, lockmode.Update, candidates[3:], 1, noKeys)
		return err
	})
	if !IsConflict(err) {
		t.Errorf("a changed row gives error %v", err)
	}
}

func TestLostLocksFailTheCommit(t *testing.T) {
	f := newFixture(t)
	must(t, f.lock(LockMode{Mode: lockmode.Share}, Row{2, 8}))
	must(t, f.insert(1))
	f.answerWith(pb.LockResponse_BUSY)
	mustFail(t, f.tx.Commit(t.Context(), stmtstate.None), sqlstate.SerializationFailure)
	if requests, unlocked := f.seen(); len(requests) != 1 || !requests[0].GetSharedRows() || !slices.Equal(unlocked, []catalog.NodeID{2}) {
		t.Errorf("after the requests %v, workers %v were told of the end", requests, unlocked)
	}
}

func TestABufferedKeyIsRefusedWithoutAWorker(t *testing.T) {
	f := newFixture(t)
	f.change(func(table *catalog.Table) { table.PrimaryKey = []int{0} })
	f.table = f.manager.cluster.Current().Tables()[0]
	must(t, f.insert(1))
	must(t, f.tx.Savepoint(t.Context(), stmtstate.None, "a"))
	mustFail(t, f.insert(2, 1), sqlstate.UniqueViolation)
	if requests, _ := f.seen(); len(requests) != 1 || len(requests[0].GetKeys()) != 1 {
		t.Errorf("the requests are %v, want one for the first key", requests)
	}
	must(t, f.insert(2)) // The failed statement has left no key.
}

// The deadlock detector learns of a wait for a table from the waiter alone.
func TestAWaitForATableNamesItsHolder(t *testing.T) {
	f := newFixture(t)
	until := time.Now().Add(50 * time.Second).UnixMilli() // A much later end would count as that of a wrong clock.
	f.change(func(table *catalog.Table) { table.Lock = &catalog.WriteLock{Holder: "other", UntilUnixMS: until} })
	waitsFor := func() (holder string) {
		f.tx.mu.do(func() { holder = f.tx.Locks.waitsFor })
		return holder
	}
	done := make(chan error)
	go func() { done <- f.manager.cluster.AwaitUnlocked(t.Context(), stmtstate.None, f.tx, f.table.ID) }()
	f.fakes.Eventually("the transaction waits", func() bool { return waitsFor() == "other" })
	f.change(func(table *catalog.Table) { table.Lock = nil })
	if err := <-done; err != nil || waitsFor() != "" {
		t.Errorf("after error %v it waits for %q", err, waitsFor())
	}
}

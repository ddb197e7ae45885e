package worker_test

import (
	"errors"
	"slices"
	"testing"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/testing/testtier"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage"
)

// race has a tablet in which row 0 has the key 0. The write "w" brings the keys 0 and 1.
type race struct {
	*node
	table    *catalog.Table
	tablet   uint64
	snapshot uint64
}

func newRace(t *testing.T) *race {
	c := newCluster(t, 1, nil)
	c.uncounted.Store(true)
	r := &race{node: c.nodes[0], table: c.createTable("t", []int{0}, 0)}
	r.mustWrite(r.table, 0, "old", 0, 1)
	r.tablet, r.snapshot = uint64(r.table.Tablets[0].ID), r.clock.Now()
	return r
}

func (r *race) header(autoCommit bool) *pb.WriteHeader {
	return &pb.WriteHeader{TransactionId: "w", TableId: uint64(r.table.ID), TabletId: r.tablet, OnConflict: pb.WriteHeader_REPLACE, AutoCommit: autoCommit}
}

func (r *race) upload(autoCommit bool) error {
	w, err := r.conn.Write(r.t.Context(), r.header(autoCommit), r.table.ArrowSchema())
	if err == nil {
		err = w.Send(rows(r.t, 0, 2))
	}
	if err == nil {
		_, err = w.Finish()
	}
	return err
}

func (r *race) step(request *pb.TransactRequest) error {
	request.TransactionId, request.TabletId, request.PrimaryTabletId = "w", r.tablet, r.tablet
	_, err := r.conn.Transact(r.t.Context(), request)
	return err
}

func (r *race) prepare() error {
	return r.step(&pb.TransactRequest{Step: pb.TransactRequest_PREPARE, Segments: 1})
}

func (r *race) commit() error {
	return r.step(&pb.TransactRequest{Step: pb.TransactRequest_COMMIT, Segments: 1, CommitTimestamp: r.clock.Now()})
}

func (r *race) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// expect sends a request for locks, of the transaction "t".
func (r *race) expect(request *pb.LockRequest, want pb.LockResponse_Outcome) {
	r.t.Helper()
	request.TransactionId, request.TableId, request.Snapshot, request.Mode = "t", uint64(r.table.ID), r.snapshot, pb.LockRequest_NO_WAIT
	if request.Uncommitted == nil {
		request.Uncommitted = &pb.Uncommitted{TabletId: r.tablet}
	}
	if response, err := r.conn.Lock(r.t.Context(), request); err != nil || response.GetOutcome() != want {
		r.t.Fatalf("the locks are %v, want %v: %v", response.GetOutcome(), want, err)
	}
}

func (r *race) key(id int) *pb.LockRequest {
	return &pb.LockRequest{Keys: [][]byte{catalog.AppendKey(nil, rows(r.t, id, 1).Cols[:1], 0)}}
}

// contenders make requests that conflict with the write. Each has its outcome after the write has committed.
var contenders = map[string]struct {
	request func(*race) *pb.LockRequest
	after   pb.LockResponse_Outcome
}{
	"key": {func(r *race) *pb.LockRequest { return r.key(1) }, pb.LockResponse_KEY_TAKEN},
	"row": {func(*race) *pb.LockRequest {
		return &pb.LockRequest{Rows: flightproto.EncodeRowSet(new(rowid.NewSet([]uint64{0})))}
	}, pb.LockResponse_ROW_CHANGED},
	"staged key": {func(r *race) *pb.LockRequest {
		id := flightproto.SubtransactionID("t", "1")
		_, err := r.write(r.table, 0, id, false, 1, 5)
		r.must(err)
		return &pb.LockRequest{CheckStaged: true, Uncommitted: &pb.Uncommitted{TabletId: r.tablet, Subtransactions: []*pb.Subtransaction{{Id: id, Segments: 1}}}}
	}, pb.LockResponse_KEY_TAKEN},
}

func TestLocksWaitForACommittingWrite(t *testing.T) {
	t.Parallel()
	paths := map[string]func(*race) (finish func() error){
		"one phase": func(r *race) func() error {
			r.refuse(func(storage.Command) error { return errors.New("the proposal is in flight") })
			if r.upload(true) == nil {
				r.t.Fatal("the write has committed")
			}
			r.refuse(nil)
			return func() error { return r.upload(true) }
		},
		"inline prepare": func(r *race) func() error {
			encoded := flightproto.EncodeRows(rows(r.t, 0, 2), 1<<10)
			r.must(r.step(&pb.TransactRequest{Step: pb.TransactRequest_PREPARE, Segments: 1, Write: r.header(false), Rows: encoded}))
			return r.commit
		},
		"upload": func(r *race) func() error {
			r.must(r.upload(false))
			r.must(r.prepare())
			return r.commit
		},
	}
	for path, begin := range paths {
		for name, contender := range contenders {
			t.Run(path+"/"+name, func(t *testing.T) {
				if name != "key" { // Each case waits for a request to time out.
					testtier.Long(t)
				}
				t.Parallel()
				r := newRace(t)
				request, finish := contender.request(r), begin(r)
				r.expect(r.key(70), pb.LockResponse_GRANTED)
				r.expect(request, pb.LockResponse_BUSY)
				r.must(finish())
				r.expect(request, contender.after)
			})
		}
	}
}

// A transaction may pass a write that has not prepared yet. The write waits for it briefly, and then commits anyway.
func TestAPassedWriteCommits(t *testing.T) {
	t.Parallel()
	for name, contender := range contenders {
		t.Run(name, func(t *testing.T) {
			if name != "row" { // Each case waits for two requests to time out.
				testtier.Long(t)
			}
			t.Parallel()
			r := newRace(t)
			r.must(r.upload(false))
			request := contender.request(r)
			r.expect(request, pb.LockResponse_GRANTED)
			r.must(r.prepare())
			r.expect(request, pb.LockResponse_BUSY)
			r.must(r.commit())
			r.expect(request, contender.after)
		})
	}
}

// lockRows asks for some rows, and returns the outcome and the rows that are reported as busy.
func (r *race) lockRows(txn string, mode pb.LockRequest_Mode, ids ...uint64) (pb.LockResponse_Outcome, []uint64) {
	r.t.Helper()
	response, err := r.conn.Lock(r.t.Context(), &pb.LockRequest{
		TransactionId: txn, TableId: uint64(r.table.ID), Snapshot: r.clock.Now(), Mode: mode,
		Uncommitted: &pb.Uncommitted{TabletId: r.tablet}, Rows: flightproto.EncodeRowSet(new(rowid.NewSet(ids))),
	})
	r.must(err)
	busy, err := flightproto.DecodeRowSet(response.GetBusy())
	r.must(err)
	return response.GetOutcome(), busy.ToArray()
}

func TestSkipLockedSkipsOnlyTheRowsOfASlowCommit(t *testing.T) {
	t.Parallel()
	for path, prepare := range map[string]func(*race){
		"listed keys": func(r *race) {
			encoded := flightproto.EncodeRows(rows(r.t, 0, 2), 1<<10)
			r.must(r.step(&pb.TransactRequest{Step: pb.TransactRequest_PREPARE, Segments: 1, Write: r.header(false), Rows: encoded}))
		},
		"staged keys": func(r *race) {
			r.must(r.upload(false))
			r.must(r.prepare())
		},
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			r := newRace(t)
			r.mustWrite(r.table, 0, "more", 10, 2) // These are the rows 1 and 2.
			prepare(r)
			if outcome, busy := r.lockRows("t", pb.LockRequest_SKIP, 0, 1, 2); outcome != pb.LockResponse_GRANTED || !slices.Equal(busy, []uint64{0}) {
				t.Errorf("the locks are %v, and the rows %v are busy", outcome, busy)
			}
			r.must(r.step(&pb.TransactRequest{Step: pb.TransactRequest_ABORT}))
			if _, busy := r.lockRows("other", pb.LockRequest_SKIP, 0, 1, 2); !slices.Equal(busy, []uint64{1, 2}) {
				t.Errorf("the rows %v stay locked, want those that were granted", busy)
			}
		})
	}
}

// Only the id of the transaction finds the rows of its subtransactions once it has absorbed them.
func TestLocksWaitForAbsorbedKeys(t *testing.T) {
	t.Parallel()
	r, id := newRace(t), flightproto.SubtransactionID("w", "1")
	_, err := r.write(r.table, 0, id, false, 1, 1)
	r.must(err)
	staged := []*pb.Subtransaction{{Id: id, Segments: 1}}
	_, err = r.conn.Lock(t.Context(), &pb.LockRequest{
		TransactionId: "w", TableId: uint64(r.table.ID), CheckStaged: true, Uncommitted: &pb.Uncommitted{TabletId: r.tablet, Subtransactions: staged},
	})
	r.must(err)
	r.must(r.step(&pb.TransactRequest{Step: pb.TransactRequest_PREPARE, Segments: 1, Subtransactions: staged}))
	r.expect(r.key(1), pb.LockResponse_BUSY)
	other := r.header(true)
	other.TransactionId, other.Snapshot = "other", r.snapshot
	_, err = r.conn.Transact(t.Context(), &pb.TransactRequest{
		Step: pb.TransactRequest_COMMIT, TransactionId: "other", TabletId: r.tablet, Write: other, Rows: flightproto.EncodeRows(rows(t, 1, 1), 1<<10),
	})
	if sqlstate.CodeOf(err) != sqlstate.SerializationFailure || r.node.tablet(r.table.Tablets[0].ID).Finished("other") {
		t.Errorf("another write of the key has reached the log: %v", err)
	}
	r.must(r.commit())
	r.expect(r.key(1), pb.LockResponse_KEY_TAKEN)
}

package worker_test

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker"
)

// wideUpload is an upload for all tablets of a table, on a worker that admits one write and
// lets it gather 1 MiB.
type wideUpload struct {
	*flightproto.Writer
	n     *node
	table *catalog.Table
	next  int // the id of the next row
	ids   map[catalog.TabletID][]int64
}

func openWideUpload(t *testing.T, tablets int, header *pb.WriteHeader) *wideUpload {
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.MaxWrites, cfg.WriteBytes = 1, 2<<20 })
	u := &wideUpload{n: c.nodes[0], table: c.createTable("t", nil, make([]int, tablets)...), ids: map[catalog.TabletID][]int64{}}
	header.TransactionId, header.TableId, header.SeveralTablets = "t", uint64(u.table.ID), true
	var err error
	if u.Writer, err = u.n.conn.Write(t.Context(), header, u.table.ArrowSchema()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(u.Abort)
	return u
}

// send sends one batch, with the given number of rows for each of the first tablets.
func (u *wideUpload) send(counts ...int) error {
	var b flightproto.RoutedBatch
	from := u.next
	for i, count := range counts {
		id := u.table.Tablets[i].ID
		b.Runs = append(b.Runs, flightproto.Run{Tablet: id, Rows: count})
		for range count {
			u.ids[id], u.next = append(u.ids[id], int64(u.next)), u.next+1
		}
	}
	b.Batch = rows(u.n.t, from, u.next-from)
	return u.SendRouted(b)
}

// sendSkewed sends 3 MiB to the first tablet, and a few rows to each other.
func (u *wideUpload) sendSkewed() error {
	counts := slices.Repeat([]int{2}, len(u.table.Tablets))
	for i := range 50 {
		if counts[0] = 900; i%2 == 0 {
			if err := u.send(2000); err != nil {
				return err
			}
		}
		if err := u.send(counts...); err != nil {
			return err
		}
	}
	return nil
}

func (u *wideUpload) awaitNothingStaged() {
	eventually(u.n.t, "the upload has ended and left nothing", func() bool {
		status, err := u.n.conn.Status(u.n.t.Context(), nil)
		return err == nil && status.Writes == 0 &&
			!slices.ContainsFunc(u.table.Tablets, func(t catalog.Tablet) bool { return len(u.n.tablet(t.ID).Staged()) > 0 })
	})
}

// The largest buffer is staged when memory is short, unless the rows may be sent again.
func TestUploadForSeveralTablets(t *testing.T) {
	t.Parallel()
	for _, sentOnce := range []bool{true, false} {
		u := openWideUpload(t, 20, &pb.WriteHeader{SentOnce: sentOnce})
		if err := u.sendSkewed(); err != nil {
			t.Fatal(err)
		}
		result, err := u.Finish()
		if err != nil || len(result.GetTablets()) != len(u.table.Tablets) {
			t.Fatalf("result %v, error %v", result, err)
		}
		for i, r := range result.GetTablets() {
			id := catalog.TabletID(r.GetTabletId())
			if early := r.GetSegments() > 1; early != (sentOnce && i == 0) || r.GetSegments() > 5 || int(r.GetRows()) != len(u.ids[id]) {
				t.Errorf("sent once: %t, tablet %d: %v", sentOnce, i, r)
			}
			if _, err := u.n.transact(pb.TransactRequest_COMMIT, id, "t", func(request *pb.TransactRequest) {
				request.Segments, request.CommitTimestamp = r.GetSegments(), u.n.clock.Now()
			}); err != nil {
				t.Fatal(err)
			}
		}
		for _, tablet := range u.table.Tablets {
			one := *u.table
			one.Tablets = []catalog.Tablet{tablet}
			got, err := u.n.cluster.ids(&one)
			if slices.Sort(got); err != nil || !slices.Equal(got, u.ids[tablet.ID]) {
				t.Errorf("sent once: %t, tablet %d has other rows than it was sent: %d rows, error %v", sentOnce, tablet.ID, len(got), err)
			}
		}
	}
}

func TestBrokenUploadForSeveralTabletsIsAborted(t *testing.T) {
	t.Parallel()
	t.Run("broken off", func(t *testing.T) {
		u := openWideUpload(t, 5, &pb.WriteHeader{SentOnce: true})
		if err := u.sendSkewed(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "a segment is staged", func() bool { return u.n.commands()["stage"] > 0 })
		u.Abort()
		u.awaitNothingStaged()
	})
	t.Run("refused by a tablet", func(t *testing.T) {
		u, stages := openWideUpload(t, 5, &pb.WriteHeader{SentOnce: true}), 0
		u.n.refuse(func(command storage.Command) error {
			if _, ok := command.(storage.Stage); ok {
				if stages++; stages == 2 {
					return sqlstate.New(sqlstate.ProgramLimitExceeded, "too much")
				}
			}
			return nil
		})
		var err error
		for err == nil {
			err = u.sendSkewed()
		}
		if sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
			t.Error(err)
		}
		u.awaitNothingStaged()
	})
}

func TestRunsOfAnUploadAreChecked(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		header *pb.WriteHeader
		tablet catalog.TabletID // 0 for the table's
		rows   int              // of the run, which comes with ten
		want   sqlstate.Code
	}{
		"too few rows":   {&pb.WriteHeader{}, 0, 11, sqlstate.ProtocolViolation},
		"too many rows":  {&pb.WriteHeader{}, 0, 9, sqlstate.ConnectionFailure},
		"an empty run":   {&pb.WriteHeader{}, 0, 0, sqlstate.ProtocolViolation},
		"another tablet": {&pb.WriteHeader{}, 5, 10, sqlstate.SerializationFailure},
		"auto-commit":    {&pb.WriteHeader{AutoCommit: true}, 0, 10, sqlstate.ProtocolViolation},
	} {
		u := openWideUpload(t, 1, test.header)
		run := flightproto.Run{Tablet: test.tablet, Rows: test.rows}
		if run.Tablet == 0 {
			run.Tablet = u.table.Tablets[0].ID
		}
		err := u.SendRouted(flightproto.RoutedBatch{Batch: rows(t, 0, 10), Runs: []flightproto.Run{run}})
		if err == nil {
			_, err = u.Finish()
		}
		if sqlstate.CodeOf(err) != test.want {
			t.Errorf("%s: %v", name, err)
		}
		u.awaitNothingStaged()
	}
}

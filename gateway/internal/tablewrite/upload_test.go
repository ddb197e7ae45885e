package tablewrite

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster/clustertest"
	"skein/gateway/internal/gatewaytest"
	"skein/gateway/internal/twophase"
	"skein/internal/base/batchsize"
	"skein/internal/base/compat"
)

// A write has one upload per worker. While the gate is closed it has one per tablet, without any new field.
func TestUploadsFollowTheGate(t *testing.T) {
	for _, tc := range []struct{ version, rows, uploads int }{
		{int(compat.WorkerUploads), 100, 2}, {int(compat.WorkerUploads), batchsize.HeldRows, 2},
		{int(compat.WorkerUploads) - 1, 100, 3}, {int(compat.WorkerUploads) - 1, batchsize.HeldRows, 3},
	} {
		f := gatewaytest.NewCluster(t, 2)
		meta := *f.Metadata.Load()
		meta.Compatibility = compat.Cluster{Active: tc.version, Required: tc.version}
		f.Metadata.Store(&meta)
		table := meta.Tables[0]
		router, err := catalog.NewRouter(table)
		if err != nil {
			t.Fatal(err)
		}
		var mu sync.Mutex
		uploads, received := 0, 0
		for _, w := range f.Workers {
			w.OnTransact = func(*pb.TransactRequest) (*pb.TransactResponse, error) { return &pb.TransactResponse{}, nil }
			w.OnUpload = func(header *pb.WriteHeader, batches []flightproto.RoutedBatch) {
				mu.Lock()
				defer mu.Unlock()
				uploads++
				if gated := header.GetSeveralTablets() || header.GetSentOnce() || len(header.GetTabletDeletes()) > 0; gated != meta.Compatibility.Open(compat.WorkerUploads) {
					t.Errorf("%+v: header %v", tc, header)
				}
				for _, b := range batches {
					ordinals, _ := router.Route(b.Batch.Cols, b.Batch.Len, nil)
					for _, run := range b.Runs {
						for _, ordinal := range ordinals[:run.Rows] {
							if table.Tablets[ordinal].ID == run.Tablet {
								received++
							}
						}
						ordinals = ordinals[run.Rows:]
					}
				}
			}
		}
		client, log := clustertest.Connect(t, f, time.Now), slog.New(slog.DiscardHandler)
		var background sync.WaitGroup
		writes := New(Config{Cluster: client, Commits: twophase.New(client, log), Budget: exec.NewBudget("test", 1<<30, nil), Background: &background, Logger: log})
		w, err := writes.Begin(table, Options{ParentID: "parent", Collect: func(context.Context, *Writer) error { return nil }})
		if err != nil {
			t.Fatal(err)
		}
		ids := make([]int64, tc.rows)
		for i := range ids {
			ids[i] = int64(i)
		}
		if err := w.Write(t.Context(), &columnar.Batch{Len: len(ids), Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: len(ids), Data: columnar.Bytes(ids)}}}); err != nil {
			t.Fatal(err)
		}
		staged, err := w.Stage(t.Context())
		if err != nil || len(staged) != len(table.Tablets) || uploads != tc.uploads || received != tc.rows {
			t.Errorf("%+v: %d uploads have brought %d rows to their tablets, staged %v, error %v", tc, uploads, received, staged, err)
		}
	}
}

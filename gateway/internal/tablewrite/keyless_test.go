package tablewrite

import (
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/cluster/clustertest"
	"skein/gateway/internal/gatewaytest"
	"skein/internal/metastore"
)

// An added tablet takes rows only when no worker can still accept a plan that misses it.
func TestAddedTabletsWaitForAllWorkers(t *testing.T) {
	replicas := []catalog.Replica{{ID: 1, Node: 1}, {ID: 2, Node: 2}}
	table := &catalog.Table{ID: 1, Tablets: []catalog.Tablet{{ID: 100, Replicas: replicas}, {ID: 101, Replicas: replicas, Added: 7}}}
	for _, tc := range []struct {
		version, rows uint64 // of the second worker, and of the added tablet
		want          int
	}{{6, 0, 0}, {7, 0, 1}, {0, 1, 1}} {
		f := gatewaytest.NewCluster(t, 2)
		meta := *f.Metadata.Load()
		meta.Version, meta.Tables = 7, []*catalog.Table{table}
		f.Metadata.Store(&meta)
		f.Workers[0].OnReport = func(s *flightproto.WorkerStatus) {
			s.MetadataVersion = 7
			s.Tablets = []flightproto.TabletStatus{{Tablet: 100, Table: 1, Rows: 1000}, {Tablet: 101, Table: 1, Rows: tc.rows}}
		}
		f.Workers[1].OnReport = func(s *flightproto.WorkerStatus) { s.MetadataVersion = tc.version }
		client := clustertest.Connect(t, f, time.Now)
		f.Eventually("both workers have reported", func() bool { return len(client.Current().Status()) == 2 })
		snap := client.Current()
		policy, _ := snap.Meta.SpreadPolicy(table)
		l := &layout{snap: snap, table: table, parts: make([]*writePart, 2)}
		if got := l.chooseTablet(policy, false, nil); got != tc.want {
			t.Errorf("%+v: chose tablet %d", tc, got)
		}
	}
}

// A load that adds tablets must not start while a worker has yet to learn of them, unless that worker has failed.
func TestLoadWaitsForALateWorker(t *testing.T) {
	const lateReports = 5
	replicas := []catalog.Replica{{ID: 1, Node: 1}, {ID: 2, Node: 2}}
	table := &catalog.Table{ID: 1, Tablets: []catalog.Tablet{{ID: 100, Replicas: replicas}, {ID: 101, Replicas: replicas, Added: 7}}}
	for _, state := range []string{"late", "stopped", "removed"} {
		f := gatewaytest.NewCluster(t, 2)
		meta := *f.Metadata.Load()
		meta.Version, meta.Tables = 7, []*catalog.Table{table}
		if state == "removed" {
			meta.Nodes = meta.Nodes[:1]
		}
		f.Metadata.Store(&meta)
		var waiting atomic.Bool
		var reports atomic.Int32
		f.Workers[0].OnReport = func(s *flightproto.WorkerStatus) { s.MetadataVersion, s.Tablets = 7, nil }
		f.Workers[1].OnReport = func(s *flightproto.WorkerStatus) {
			s.MetadataVersion, s.Tablets = 6, nil
			if waiting.Load() && reports.Add(1) > lateReports {
				s.MetadataVersion = 7
			}
		}
		client := clustertest.Connect(t, f, time.Now)
		f.Eventually("the workers have reported", func() bool { return len(client.Current().Status()) == len(meta.Nodes) })
		if state == "stopped" {
			f.Workers[1].Stop()
		}
		if client.Current().FencedVersion(table) >= 7 {
			t.Fatal("the added tablet is writable too early")
		}
		waiting.Store(true)
		l := &layout{cluster: client, table: table}
		if err := l.awaitFence(t.Context()); err != nil {
			t.Fatal(err)
		}
		if writable := client.Current().FencedVersion(table) >= 7; writable != (state == "late") {
			t.Errorf("the worker is %s, and the added tablet is writable: %t", state, writable)
		}
	}
}

func TestEarlierRowsCorrectTheAssumedCompression(t *testing.T) {
	for table, want := range map[metastore.Size]uint64{
		{}:                       1000,
		{Rows: 1, Bytes: 500}:    1000, // mostly metadata
		{Rows: 1e8, Bytes: 2e8}:  1000,
		{Rows: 1e8, Bytes: 35e8}: 3500,
		{Rows: 1e8, Bytes: 90e8}: 4000, // The earlier rows are wider.
	} {
		if got := encodedBytes(100, 40, table); got != want {
			t.Errorf("after %+v, the rows take %d bytes, want %d", table, got, want)
		}
	}
}

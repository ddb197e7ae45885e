package gateway

import (
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
	"skein/flightproto"
)

// An added tablet takes rows only when no worker can still accept a plan that misses it.
func TestAddedTabletsWaitForAllWorkers(t *testing.T) {
	replicas := []catalog.Replica{{ID: 1, Node: 1}, {ID: 2, Node: 2}}
	table := &catalog.Table{ID: 1, Tablets: []catalog.Tablet{{ID: 100, Replicas: replicas}, {ID: 101, Replicas: replicas, Added: 7}}}
	for _, tc := range []struct {
		version, rows uint64 // of the second worker, and of the added tablet
		want          int
	}{{6, 0, 0}, {7, 0, 1}, {0, 1, 1}} {
		snap := newSnapshot(&consensus.MetaSnapshot{Version: 7, Tables: []*catalog.Table{table}}, []report{
			{WorkerStatus: &flightproto.WorkerStatus{Node: 1, MetadataVersion: 7, Tablets: []flightproto.TabletStatus{
				{Tablet: 100, Table: 1, Rows: 1000}, {Tablet: 101, Table: 1, Rows: tc.rows},
			}}},
			{WorkerStatus: &flightproto.WorkerStatus{Node: 2, MetadataVersion: tc.version}},
		})
		policy, _ := snap.meta.SpreadPolicy(table)
		w := &tableWriter{snap: snap, table: table, parts: make([]*writePart, 2)}
		if got := w.chooseTablet(policy, false); got != tc.want {
			t.Errorf("%+v: chose tablet %d", tc, got)
		}
	}
}

func TestRowWidthOfASlice(t *testing.T) {
	v := &columnar.Vector{Type: catalog.Text, Len: 3, Data: make([]byte, 1020), Offsets: []int32{0, 1000, 1010, 1020}}
	if got := rowWidth(v.Slice(1, 3)); got != 14 {
		t.Errorf("%d bytes, want 14", got)
	}
}

package tablewrite

import (
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/cluster/clustertest"
	"skein/gateway/internal/gatewaytest"
	"skein/internal/metastore"
)

// The first worker leads the two smallest tablets, but more data than the second.
func TestRowsSpreadOverWorkersAndNotOverTablets(t *testing.T) {
	f := gatewaytest.NewCluster(t, 2)
	table := &catalog.Table{ID: 1}
	reports := map[catalog.NodeID][]flightproto.TabletStatus{}
	for _, s := range []flightproto.TabletStatus{
		{Tablet: 100, Leader: 1, Rows: 3000}, {Tablet: 101, Leader: 1, Rows: 2000}, {Tablet: 102, Leader: 2, Rows: 4000},
	} {
		s.Table = table.ID
		reports[s.Leader] = append(reports[s.Leader], s)
		table.Tablets = append(table.Tablets, catalog.Tablet{ID: s.Tablet, Replicas: []catalog.Replica{{ID: 1, Node: s.Leader}}})
	}
	meta := *f.Metadata.Load()
	meta.Tables = []*catalog.Table{table}
	f.Metadata.Store(&meta)
	for _, w := range f.Workers {
		w.OnReport = func(s *flightproto.WorkerStatus) { s.Tablets = reports[w.ID] }
	}
	client := clustertest.Connect(t, f, time.Now)
	f.Eventually("both workers have reported", func() bool { return len(client.Current().Status()) == 2 })
	l := &layout{cluster: client, snap: client.Current(), table: table, parts: make([]*writePart, 3)}
	policy, _ := l.snap.Meta.SpreadPolicy(table)
	if got := l.chooseTablet(policy, false, nil); got != 2 {
		t.Errorf("a stream goes to tablet %d", table.Tablets[got].ID)
	}
	var got []catalog.TabletID
	for _, tablet := range l.smallestTablets(policy, metastore.Size{Rows: 1e6}, 3) {
		got = append(got, tablet.ID)
	}
	if want := []catalog.TabletID{101, 102}; !slices.Equal(got, want) {
		t.Errorf("a parallel load goes to the tablets %v, want %v", got, want)
	}
}

package cluster

import (
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
)

func TestLacksQuorum(t *testing.T) {
	const tablet = 7
	replica := func(status flightproto.TabletStatus) report {
		status.Tablet = tablet
		return report{WorkerStatus: &flightproto.WorkerStatus{}, replicas: replicaList{&status}, at: time.Now()}
	}
	silent := func(since time.Duration) report {
		r := replica(flightproto.TabletStatus{Leader: 2})
		r.silent, r.at = true, time.Now().Add(-since)
		return r
	}
	follows, elects := replica(flightproto.TabletStatus{Leader: 2}), replica(flightproto.TabletStatus{})
	stopped, busy, hung := replica(flightproto.TabletStatus{Failure: "disk full"}), silent(0), silent(time.Hour)
	for name, c := range map[string]struct {
		reports []report
		away    []catalog.NodeID // nil for a tablet that may have a quorum
	}{
		"an election":                 {[]report{elects, elects, hung}, nil},
		"only the gateway is cut off": {[]report{follows, hung, hung}, nil},
		"two are down":                {[]report{elects, busy, hung}, []catalog.NodeID{2, 3}},
		"two have stopped":            {[]report{stopped, elects, stopped}, []catalog.NodeID{1, 3}},
		"the only one is busy":        {[]report{busy}, nil},
		"the only one hangs":          {[]report{hung}, []catalog.NodeID{1}},
		"the only one can say why":    {[]report{stopped}, nil},
	} {
		table := &catalog.Table{ID: 1, Name: "t", Tablets: []catalog.Tablet{{ID: tablet}}}
		for i := range c.reports {
			status := *c.reports[i].WorkerStatus
			status.Node = catalog.NodeID(i + 1)
			c.reports[i].WorkerStatus = &status
			table.Tablets[0].Replicas = append(table.Tablets[0].Replicas, catalog.Replica{Node: status.Node})
		}
		away, lacks := newSnapshot(&metastore.MetaSnapshot{Tables: []*catalog.Table{table}}, c.reports).lacksQuorum(tablet)
		if lacks != (c.away != nil) || lacks && !slices.Equal(away, c.away) {
			t.Errorf("%s: %v, %t", name, away, lacks)
		}
	}
}

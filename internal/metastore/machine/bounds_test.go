package machine

import (
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
)

func TestLiftedBoundsStayLifted(t *testing.T) {
	s := stateWithNodes(t, 3)
	table := mustAccept(t, applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: "t", Table: metastoretest.PlainTable("t", 1)})).Table
	id := table.Tablets[0].ID
	publish := func(tablet catalog.TabletID, number uint64) metastore.Request {
		columns := []catalog.ColumnBounds{{Column: 1, Min: []byte{1}, Max: []byte{2}}}
		return metastore.PublishBounds{Bounds: []*catalog.TabletBounds{{Tablet: tablet, Number: number, Columns: columns}}}
	}
	lift := func(number uint64) metastore.Request {
		return metastore.LiftBounds{Tablets: []metastore.Lifting{{Tablet: id + 1, Number: number}, {Tablet: id, Number: number}}}
	}
	for i, step := range []struct {
		request          metastore.Request
		changes, inForce bool
	}{
		{publish(id+1, 1), false, false},
		{lift(1), true, false},
		{publish(id, 1), false, false}, // It was overtaken.
		{publish(id, 2), true, true},
		{publish(id, 2), false, true},
		{lift(1), false, true},
		{lift(2), true, false},
		{lift(2), false, false},
		{publish(id, 3), true, true},
		{metastore.Recover{RequestID: "recovery"}, true, false},
		{publish(id, 3), false, false},
	} {
		before := s.Counters.Version
		mustAccept(t, applyTo(t, s, step.request.Command(), step.request))
		if got := metastore.BoundsOf(s.Snapshot(), id); got.InForce() != step.inForce || (s.Counters.Version != before) != step.changes {
			t.Fatalf("step %d: %+v at version %d, after %d", i, got, s.Counters.Version, before)
		}
	}
	s.tables.Remove(table.ID)
	if left := s.Snapshot().Bounds; len(left) > 0 {
		t.Fatalf("a removed table has left %+v", left)
	}
}

package consensus

import (
	"reflect"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

// The sweep deletes the objects of a tablet that its layout lacks.
func TestSweepLayoutHasEveryKindOfTablet(t *testing.T) {
	table := func(id catalog.TableID) *catalog.Table {
		return &catalog.Table{ID: id, Tablets: []catalog.Tablet{{ID: catalog.TabletID(100 + id), Replicas: []catalog.Replica{{ID: 1, Node: 1}}}}}
	}
	s := &metastore.MetaSnapshot{
		Tables:  []*catalog.Table{table(1)},
		Hidden:  []metastore.HiddenTable{{Table: table(2)}},
		Retired: []metastore.RetiredTable{{Table: table(3)}},
		Dropped: []*metastore.DroppedTable{{Table: table(4)}},
		Moves:   []metastore.Move{{Tablet: 101, Phase: metastore.MoveJoining, New: catalog.Replica{ID: 2, Node: 2}}},
	}
	want := map[catalog.TabletID][]catalog.NodeID{101: {1, 2}, 102: {1}, 103: {1}, 104: {1}}
	if got := sweepLayout(s, 105).Tablets; !reflect.DeepEqual(got, want) {
		t.Errorf("the tablets are %v, and not %v", got, want)
	}
}

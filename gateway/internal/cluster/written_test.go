package cluster

import (
	"testing"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
)

func TestIdleTabletsNeedAllMembers(t *testing.T) {
	table := &catalog.Table{ID: 1, Tablets: []catalog.Tablet{{ID: 100, Replicas: []catalog.Replica{{ID: 1, Node: 1}, {ID: 2, Node: 2}, {ID: 3, Node: 3}}}}}
	for name, tc := range map[string]struct {
		idle      []string
		meta      metastore.MetaSnapshot
		unchanged bool
	}{
		"all":           {idle: []string{"a", "b", "c"}, unchanged: true},
		"a majority":    {idle: []string{"a", "b"}},
		"one twice":     {idle: []string{"a", "b", "a"}},
		"during a move": {idle: []string{"a", "b", "c"}, meta: metastore.MetaSnapshot{Moves: []metastore.Move{{Tablet: 100}}}},
		"in repair":     {idle: []string{"a", "b", "c"}, meta: metastore.MetaSnapshot{Repairs: []metastore.Repair{{Tablet: 100}}}},
	} {
		tc.meta.Tables = []*catalog.Table{table}
		found := &unchangedTablets{unchanged: map[catalog.TabletID]bool{}, idleOn: map[catalog.TabletID][]string{}}
		for _, address := range tc.idle {
			found.add(address, flightproto.UnchangedReply{Idle: []catalog.TabletID{100}})
		}
		again := found.countIdle(newSnapshot(&tc.meta, nil))
		if found.unchanged[100] != tc.unchanged || (len(again["a"]) == 1) == tc.unchanged {
			t.Errorf("%s: unchanged %v, asked again %v", name, found.unchanged, again)
		}
	}
}

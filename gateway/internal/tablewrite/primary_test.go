package tablewrite

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/twophase"
	"skein/internal/metastore"
)

func TestBestReplicatedParticipantIsThePrimary(t *testing.T) {
	const lost = 6
	snap := &cluster.Snapshot{Meta: &metastore.MetaSnapshot{}}
	for id := range catalog.NodeID(lost) {
		snap.Meta.Nodes = append(snap.Meta.Nodes, metastore.NodeInfo{ID: id + 1, State: metastore.NodeActive, Lost: id+1 == lost})
	}
	type nodes = []catalog.NodeID
	type table struct {
		option           int
		tablets          []nodes
		temporary, named bool
	}
	one, two, three, five := []nodes{{1}}, []nodes{{1, 2}}, []nodes{{1, 2, 3}}, []nodes{{1, 2, 3, 4, 5}}
	for name, c := range map[string]struct {
		tables []table
		want   []catalog.TabletID // they are numbered from 0 through all tables
	}{
		"equal":                   {[]table{{option: 3, tablets: three}, {option: 3, tablets: three}}, []catalog.TabletID{0, 1}},
		"one, three":              {[]table{{option: 1, tablets: one}, {option: 3, tablets: three}}, []catalog.TabletID{1, 0}},
		"one, two":                {[]table{{option: 1, tablets: one}, {option: 2, tablets: two}}, []catalog.TabletID{1, 0}},
		"two, three, five":        {[]table{{option: 2, tablets: two}, {option: 3, tablets: three}, {option: 5, tablets: five}}, []catalog.TabletID{2, 1, 0}},
		"yet to grow":             {[]table{{option: 5, tablets: one}, {option: 3, tablets: three}}, []catalog.TabletID{1, 0}},
		"yet to shrink":           {[]table{{option: 1, tablets: five}, {option: 3, tablets: three}}, []catalog.TabletID{1, 0}},
		"about to be better":      {[]table{{option: 1, tablets: one}, {option: 3, tablets: one}}, []catalog.TabletID{1, 0}},
		"a lost replica":          {[]table{{option: 3, tablets: []nodes{{1, 2, lost}}}, {option: 3, tablets: three}}, []catalog.TabletID{1, 0}},
		"within a table":          {[]table{{option: 3, tablets: slices.Concat(one, three)}}, []catalog.TabletID{1, 0}},
		"a named write":           {[]table{{option: 3, tablets: slices.Concat(one, three), named: true}}, []catalog.TabletID{0, 1}},
		"temporary":               {[]table{{option: 3, tablets: three, temporary: true}, {option: 3, tablets: three}}, []catalog.TabletID{1, 0}},
		"temporary, but survives": {[]table{{option: 1, tablets: one}, {option: 3, tablets: three, temporary: true}}, []catalog.TabletID{1, 0}},
	} {
		var writers []*Writer
		var next catalog.TabletID
		for _, given := range c.tables {
			w := &Writer{layout: layout{snap: snap, table: &catalog.Table{Replicas: given.option}}}
			if given.temporary {
				w.table.Temporary = &catalog.Temporary{}
			}
			if given.named {
				w.txn.named = &IdempotencyKey{}
			}
			for _, on := range given.tablets {
				tablet := catalog.Tablet{ID: next}
				for _, node := range on {
					tablet.Replicas = append(tablet.Replicas, catalog.Replica{Node: node})
				}
				w.table.Tablets, w.committed = append(w.table.Tablets, tablet), append(w.committed, &twophase.Participant{Tablet: next})
				next++
			}
			writers = append(writers, w)
		}
		var got []catalog.TabletID
		for _, p := range orderParticipants(writers) {
			got = append(got, p.Tablet)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the order is %v, want %v", name, got, c.want)
		}
	}
}

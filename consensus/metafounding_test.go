package consensus

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

func TestFoundersVoteBeforeTheMetadataSaysSo(t *testing.T) {
	founding := MetaFounding{Founders: []catalog.NodeID{1, 2, 3}}
	for name, c := range map[string]struct {
		nodes []metastore.NodeInfo
		want  []uint64
	}{
		"none registered":  {nil, []uint64{1, 2, 3}},
		"one not recorded": {[]metastore.NodeInfo{{ID: 1, Voter: true}, {ID: 2}, {ID: 3, Voter: true}, {ID: 4}}, []uint64{1, 2, 3}},
		"one replaced": {
			[]metastore.NodeInfo{{ID: 1, Voter: true}, {ID: 2, State: metastore.NodeRemoved}, {ID: 3, Voter: true}, {ID: 4, Voter: true}},
			[]uint64{1, 3, 4},
		},
	} {
		if got := founding.voters(c.nodes, nil); !slices.Equal(got, c.want) {
			t.Errorf("%s: the voters are %v, want %v", name, got, c.want)
		}
	}
}

package cluster

import (
	"errors"
	"testing"

	"skein/internal/metastore"
)

func TestMetadataOfAnotherHistoryIsRefused(t *testing.T) {
	meta := func(id, incarnation string, version uint64) *metastore.MetaSnapshot {
		return &metastore.MetaSnapshot{ClusterID: id, Version: version, Nodes: []metastore.NodeInfo{{ID: 1, Incarnation: incarnation}}}
	}
	var r replacement
	known := meta("a", "first", 50)
	for _, step := range []struct {
		name     string
		reply    *metastore.MetaSnapshot
		ofQuorum bool
		want     error
	}{
		{"another cluster", meta("b", "first", 60), true, errOtherCluster},
		{"a cluster founded again", meta("a", "second", 60), true, errOtherCluster},
		{"a replica that lags", meta("a", "first", 40), false, nil},
		{"a worker with an empty directory", &metastore.MetaSnapshot{}, true, errNoMetadata},
		{"a later version", meta("a", "first", 51), true, nil},
		{"a restored copy", meta("a", "first", 40), true, errWentBack},
		{"the copy, which has passed the known version", meta("a", "first", 70), true, errWentBack},
		{"a recovery", meta("a", "first", 1_000_040), false, nil},
	} {
		if err := r.check(known, step.reply, step.ofQuorum); !errors.Is(err, step.want) {
			t.Errorf("%s: got %v, want %v", step.name, err, step.want)
		}
	}
}

package scheduler

import (
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

type fixedMetadata struct {
	MetaClient
	snapshot *metastore.MetaSnapshot
}

func (m fixedMetadata) Local() *metastore.MetaSnapshot { return m.snapshot }

// A VACUUM that kept offering its upload to a node without a replica would never end.
func TestVerifierFollowsAMovedReplica(t *testing.T) {
	before := catalog.Tablet{ID: 100, Replicas: []catalog.Replica{{Node: 1}, {Node: 2}}}
	after := catalog.Tablet{ID: 100, Replicas: []catalog.Replica{{Node: 1}, {Node: 3}}}
	snapshot := &metastore.MetaSnapshot{Tables: []*catalog.Table{{ID: 1, Tablets: []catalog.Tablet{after}}}}
	c := Config{NodeID: 1, Meta: fixedMetadata{snapshot: snapshot}}
	for attempt := range 2 {
		if node := c.verifier(&before, attempt); node != 3 {
			t.Errorf("attempt %d has the verifier %d, want 3", attempt, node)
		}
	}
}

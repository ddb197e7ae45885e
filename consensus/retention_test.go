package consensus

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
)

func TestRetentionOfReplicas(t *testing.T) {
	// The first table lost a column at 10, and a NOT NULL at 20. Its former definitions are forgotten.
	altered, temporary := &catalog.Table{ID: 1, Defined: 10}, &catalog.Table{ID: 2, Temporary: &catalog.Temporary{}}
	snapshot := &metastore.MetaSnapshot{Tables: []*catalog.Table{altered, temporary}, Histories: map[catalog.TableID]*catalog.History{1: {Since: 20}}}
	if r, known := retentionOf(snapshot, altered, 0); !known || r.Period != time.Hour || r.Defined != 10 {
		t.Errorf("an altered table has %+v, %t", r, known)
	}
	if r, known := retentionOf(snapshot, temporary, 0); !known || r.Period != 0 {
		t.Errorf("a temporary table has %+v, %t", r, known)
	}
}

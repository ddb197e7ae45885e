package compiler

import (
	"fmt"
	"testing"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/internal/metastore"
	"skein/sql"
)

type sized struct {
	rows    uint64
	workers int
}

func (sized) Serial() uint64                             { return 1 }
func (s sized) WorkerCount() int                         { return s.workers }
func (s sized) TableSize(catalog.TableID) metastore.Size { return metastore.Size{Rows: s.rows} }

// A tree is optimized anew when a table has doubled or halved.
func TestOpenPlansAgeWithTheirTables(t *testing.T) {
	for _, tc := range []struct {
		was, is uint64
		good    bool
	}{
		{10_000, 10_000, true}, {10_000, 20_000, true}, {10_000, 20_001, false}, {10_000, 5_000, true}, {10_000, 4_999, false},
		{0, 10, true}, {0, 2_000, true}, {0, 2_001, false}, {2_000, 0, true}, {2_001, 0, false},
	} {
		o := &openPlan{sizes: []tableSize{{1, tc.was}}, workers: 1}
		snap := sized{tc.is, 1}
		for range 2 { // the second time from memory
			if got := o.stillGood(snap); got != tc.good {
				t.Errorf("from %d to %d rows: %t", tc.was, tc.is, got)
			}
		}
	}
}

func TestOpenPlansAgeWithTheCluster(t *testing.T) {
	for _, tc := range []struct {
		was, is int
		good    bool
	}{{1, 1, true}, {1, 2, false}, {2, 1, false}, {3, 2, true}, {3, 5, true}, {3, 6, false}, {8, 4, false}} {
		if got := (&openPlan{workers: tc.was}).stillGood(sized{0, tc.is}); got != tc.good {
			t.Errorf("from %d to %d workers: %t", tc.was, tc.is, got)
		}
	}
}

func TestPlanCacheDropsOlderVersions(t *testing.T) {
	c := newPlanCache(1 << 20)
	keep := func(text string, version uint64) {
		c.keep(&Statement{Description: Description{Cacheable: true}, Scope: &sessionctx.Scope{}, Text: text, version: version})
	}
	keep("SELECT 1", 1)
	c.templates.Put(templateKey{}, nil, 100)
	keep("SELECT 2", 2)
	keep("SELECT 3", 2)
	if statements, templates := c.statements.Stats(), c.templates.Stats(); statements.Entries != 2 || templates.Entries != 0 || templates.Bytes != 0 {
		t.Errorf("statements %+v, templates %+v", statements, templates)
	}
	keep("SELECT 4", 1)
	if _, ok := c.statement(&sessionctx.Scope{}, "SELECT 2", "", 2); !ok {
		t.Error("a late statement of an older version has emptied the cache")
	}
}

func TestPlanCacheIsBounded(t *testing.T) {
	c := newPlanCache(1 << 20)
	cacheable := Description{Cacheable: true}
	version := uint64(3)
	for i := range 10_000 {
		c.keep(&Statement{Description: cacheable, Scope: &sessionctx.Scope{}, Text: fmt.Sprint("SELECT ", i), version: version, Bound: &sql.BoundStatement{Statement: &sql.Query{}}})
	}
	if s := c.statements.Stats(); s.Bytes > 1<<19 || s.Evictions == 0 || s.Entries == 0 {
		t.Errorf("%+v", s)
	}
	if _, ok := c.statement(&sessionctx.Scope{}, "SELECT 9999", "", version); !ok {
		t.Error("the newest statement is gone")
	}
	if _, ok := c.statement(&sessionctx.Scope{}, "SELECT 9999", "", version+1); ok {
		t.Error("a statement of other metadata was found")
	}
	if _, ok := c.statement(&sessionctx.Scope{}, "SELECT 0", "", version); ok {
		t.Error("the oldest statement is there")
	}
	before := c.statements.Stats().Entries
	c.keep(&Statement{Scope: &sessionctx.Scope{}, Text: "DROP TABLE t", version: version, Bound: &sql.BoundStatement{Statement: &sql.DropTable{}}})
	c.keep(&Statement{Description: cacheable, Scope: &sessionctx.Scope{}, Text: string(make([]byte, maxCachedText+1)), version: version, Bound: &sql.BoundStatement{Statement: &sql.Query{}}})
	if now := c.statements.Stats().Entries; now != before {
		t.Errorf("%d statements, were %d", now, before)
	}
}

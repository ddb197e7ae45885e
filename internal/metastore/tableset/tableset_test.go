package tableset

import (
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/metastoretest"
)

func TestOnlyVisibleTablesHaveNames(t *testing.T) {
	s, name := New(journal.New(), func() compat.Cluster { return compat.Cluster{} }), Name{Schema: catalog.DefaultSchema, Name: "t"}
	for id, hidden := range map[catalog.TableID]bool{1: false, 2: true} {
		table := metastoretest.PlainTable("t", 1)
		table.ID = id
		s.Put(&Record{Table: table, Hidden: hidden})
	}
	if s.Remove(2); s.Named(name) != 1 {
		t.Errorf("the name leads to %d", s.Named(name))
	}
	clone := s.Clone(s.Fork())
	if clone.Remove(1); clone.Named(name) != 0 || s.Named(name) != 1 || s.Relation(1) == nil {
		t.Errorf("after a removal in the clone, its name leads to %d, and the original's to %d", clone.Named(name), s.Named(name))
	}
}

func TestPutKeepsTheFormerDefinition(t *testing.T) {
	s, table := New(journal.New(), func() compat.Cluster { return compat.Cluster{} }), metastoretest.PlainTable("t", 1)
	table.ID = 1
	s.Begin(10)
	s.Put(&Record{Table: table})

	commented := *table
	commented.Comment = "same rows"
	s.Begin(20)
	if s.Update(&commented); s.HistoryGrew || s.Relation(1).Defined != 10 {
		t.Errorf("a comment makes a definition of %d", s.Relation(1).Defined)
	}

	renamed := commented
	renamed.Name = "u"
	s.Begin(30)
	s.Update(&renamed)
	if former := s.Stored(1).History.OrEmpty().Former; !s.HistoryGrew || len(former) != 1 || former[0].Name != "t" || former[0].Until != 30 {
		t.Errorf("the former definitions are %+v", former)
	}
}

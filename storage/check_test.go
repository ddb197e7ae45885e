package storage

import (
	"testing"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/chunks"
	"skein/storage/internal/vectortest"
)

func TestCheck(t *testing.T) {
	dir := t.TempDir()
	s := openQuiet(t, dir, Options{})
	tab := mustTablet(t, s, vectortest.IntsTable())
	mustOutcome(t, tab, Committed, Commit{Txn: "base", Timestamp: 10, Inline: encoded(t, vectortest.IntsTable(), vectortest.IntsBatch(vectortest.Sequence(0, 5000)...)).Parts()[0]})
	mustOutcome(t, tab, Committed, Commit{Txn: "del", Timestamp: 11, InlineDelete: []uint64{1, 2}})
	if err := s.Records(1).Update(1, []Record{{Key: []byte("a"), Value: []byte("b")}}, nil); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	r, err := Check(dir)
	if err != nil || len(r.Problems) > 0 || r.Tablets != 1 || r.Groups != 1 || r.Segments != 1 || r.Rows != 4998 || r.Orphans != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	s = openQuiet(t, dir, Options{})
	tab = mustTablet(t, s, vectortest.IntsTable())
	key := tab.state.local.space.Key(chunks.PartKey(0, 0))
	value, err := s.db.Get(key)
	if err != nil {
		t.Fatal(err)
	}
	value[tab.state.local.manifest[0].Meta.HeaderBytes+50] ^= 1
	if err := s.db.Badger().Update(func(txn *badger.Txn) error { return txn.Set(key, value) }); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if r, err = Check(dir); err != nil || len(r.Problems) != 1 {
		t.Errorf("a damaged chunk: %+v, %v", r, err)
	}
	if _, err := Check(t.TempDir() + "/none"); err == nil {
		t.Error("a directory that is not there was checked")
	}
}

package storage

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/ngram"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

// numberWords gives each index a filter in which the row with the key 5000 has a word of its own.
func numberWords(table *catalog.Table) (keys []ComputedKey, _ error) {
	encode := func(rows *columnar.Batch, add func(int, []byte)) error {
		numbers, _ := rows.Cols[0].Flatten()
		for row, n := range columnar.Values[int64](numbers)[:rows.Len] {
			add(row, fmt.Append(nil, n == 5000))
		}
		return nil
	}
	for _, x := range table.Indexes {
		keys = append(keys, ComputedKey{ID: 7, Index: x.Name, Ngrams: true, Columns: []int{0}, Encode: encode})
	}
	return keys, nil
}

func TestNgramsAreKeptVerifiedAndDropped(t *testing.T) {
	const blocks = 5
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, plain := t.TempDir(), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt)
	indexed := *plain
	indexed.Indexes = []catalog.Index{{Name: "x", Columns: []int{plain.ColumnID(0)}, Options: catalog.IndexOptions{Method: catalog.GIN}}}
	plain.Version++
	open := func() *Tablet {
		s, err := Open(Options{Dir: dir, Now: func() time.Time { return time.Unix(0, 0) }, ComputedKeys: numberWords})
		must(err)
		t.Cleanup(func() { must(s.Close()) })
		return mustTablet(t, s, &indexed)
	}
	tab := open()
	var values []int64
	for i := range int64(blocks * segment.BlockRows) {
		values = append(values, i, i)
	}
	apply(t, tab, stages("load", 0, pairs(t, values...))...)
	mustOutcome(t, tab, Committed, Commit{Txn: "load", Timestamp: 10, Segments: 1})
	blocksRead := func() (n int) {
		s, err := tab.Snapshot(10)
		must(err)
		defer s.Release()
		scanners, err := s.Scan(ScanOptions{Columns: []int{0}, Texts: ngram.Contains(7, "true")})
		for must(err); ; n++ {
			b, err := scanners[0].Next(t.Context())
			if must(err); b == nil {
				return n
			}
		}
	}
	pages := func() map[string][]byte {
		_, err := tab.compactor.compact(nil)
		must(err)
		txn, all := tab.store.db.Badger().NewTransaction(false), map[string][]byte{}
		defer txn.Discard()
		must(tab.views.current().space.Scan(txn, []byte{keyIndexPage}, func(key, page []byte) error {
			all[string(key)] = bytes.Clone(page)
			return nil
		}))
		return all
	}
	stored := pages()
	must(tab.store.Close())
	if tab = open(); len(stored) != blocks || blocksRead() != 1 {
		t.Fatalf("%d pages, and %d blocks are read after a restart", len(stored), blocksRead())
	}

	batch := tab.store.db.NewBulkBatch()
	defer batch.Discard()
	for key, page := range stored {
		page[1]++
		must(batch.Set(tab.views.current().space.Key([]byte(key)), page))
	}
	if must(batch.Commit()); blocksRead() != 1 {
		t.Error("the pages are not cached")
	}
	v, reported := tab.views.current(), false
	chunkStore{tab.store}.Cache().DropSegment(v.instance, v.manifest[0].ID)
	tab.onDamage.Store(new(func(error) { reported = true }))
	if n := blocksRead(); n != blocks || !reported {
		t.Errorf("with damaged pages, %d blocks are read; reported: %t", n, reported)
	}
	if must(tab.SetTable(plain)); len(pages())+len(tab.IndexBytes()) > 0 {
		t.Error("pages are left of a dropped index")
	}
}

package storage

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

// TestCompactionKeepsUnknownColumns has a replica receive rows with a new column
// before its metadata knows that column.
func TestCompactionKeepsUnknownColumns(t *testing.T) {
	tab := mustTablet(t, openQuiet(t, t.TempDir(), Options{CompactAfter: 2}), intsTable())
	wider := intsTable()
	wider.Columns = append(wider.Columns, catalog.Column{Name: "extra", Type: catalog.BigInt, Nullable: true})
	wider.AssignColumnIDs()
	want := []int64{1, 2, 3, 4}
	for _, k := range want {
		part := encoded(t, wider, batchOf(ints(k), ints(k), ints(k))).Parts()[0]
		mustOutcome(t, tab, Committed, Commit{Txn: fmt.Sprint(k), Timestamp: 1, Inline: part})
	}
	settle(t, tab)
	if err := tab.SetTable(wider); err != nil {
		t.Fatal(err)
	}
	settle(t, tab)
	got := columnar.Values[int64](readAll(t, tab, 1).Cols[2])
	if segments := len(tab.view.Load().manifest); !slices.Equal(got, want) || segments != 1 {
		t.Fatalf("the new column holds %v in %d segments", got, segments)
	}
}

// TestCompactionOfWideRows merges segments that are tiny until they are decoded.
func TestCompactionOfWideRows(t *testing.T) {
	const segments, rows, width = 8, 200, 60 << 10
	tab := mustTablet(t, openQuiet(t, t.TempDir(), Options{CompactAfter: 2}), tableOf(nil, catalog.Text))
	texts := &columnar.Vector{Type: catalog.Text, Len: rows, Data: bytes.Repeat([]byte("x"), rows*width)}
	for row := range int32(rows + 1) {
		texts.Offsets = append(texts.Offsets, row*width)
	}
	part := encoded(t, tab.Table(), batchOf(texts)).Parts()[0]
	for i := range segments {
		mustOutcome(t, tab, Committed, Commit{Txn: fmt.Sprint(i), Timestamp: 1, Inline: part})
	}
	settle(t, tab)
	manifest := tab.view.Load().manifest
	if len(manifest) != 2 || manifest[0].meta.rows*width > int(tab.store.opts.mergeBytes()) || tab.Rows() != segments*rows {
		t.Fatalf("%d rows in %d segments, %d in the first", tab.Rows(), len(manifest), manifest[0].meta.rows)
	}
}

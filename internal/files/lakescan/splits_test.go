package lakescan_test

import (
	"os"
	"testing"

	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/lakescan"
)

func TestOnlyLargeFilesThatAreReadAreSplit(t *testing.T) {
	snapshot := &lake.Snapshot{Fields: fields, Files: []lake.DataFile{
		{File: lake.File{Size: 1 << 30}}, {File: lake.File{Size: 8 << 20}},
		{File: lake.File{Size: 1 << 30}, Constants: map[int32]lake.Value{fields[0].ID: nil}},
	}}
	table, err := lakescan.NewTable(snapshot, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, counts := range []bool{false, true} {
		for i, f := range snapshot.Files {
			if got := table.Splits(snapshot, lake.Demand{Counts: counts}, []int{0})(&f); got != (i == 0 && !counts) {
				t.Errorf("file %d, counts %t: got %t", i, counts, got)
			}
		}
	}
}

func TestSnapshotsOfATableShareFooters(t *testing.T) {
	s, dir := laketest.Store(t)
	cache, data := lake.NewCache(1<<20), laketest.WriteParquet(t, dir+"/data", `[{"n": 1}]`, 2, stored...)
	plans := func(id string, columns []lake.Field) bool {
		snapshot := &lake.Snapshot{TableID: id, ByID: true, Fields: columns, Files: []lake.DataFile{{File: data, Rows: 1}}}
		table, err := lakescan.NewTable(snapshot, cache)
		if err == nil {
			_, err = table.Plan(t.Context(), s, snapshot, func(*lake.DataFile) bool { return true })
		}
		return err == nil
	}
	if !plans("a", fields) || !plans("", fields) || os.Remove(data.URL) != nil || !plans("a", fields) {
		t.Error("the footer is not kept")
	}
	if plans("b", fields) || plans("", fields) || plans("a", fields[:1]) {
		t.Error("another table or schema has used the footer")
	}
}

package delta

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
)

func TestLargeCheckpoint(t *testing.T) {
	const files = 40_000
	d := newTable(t)
	name := func(i int) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i))) }
	var actions []string
	for i := range files {
		vector := "null"
		if i%7 == 0 {
			vector = `{"storageType": "p", "pathOrInlineDv": "v"}`
		}
		actions = append(actions, fmt.Sprintf(`{"add": {"path": %q, "size": %d, "partitionValues": [{"key": "n", "value": "%d"}], "stats_parsed": {"numRecords": %d}, "deletionVector": %s}}`,
			name(i), i, i%100, 10+i%3, vector))
	}
	actions = append(actions, version1, strings.Replace(metaData("long"), `"format"`, `"partitionColumns": ["n"], "format"`, 1))
	column := func(name string, dt arrow.DataType) arrow.Field { return laketest.Column(0, name, dt) }
	text := func(name string) arrow.Field { return column(name, catalog.Text) }
	group := func(name string, fields ...arrow.Field) arrow.Field { return column(name, arrow.StructOf(fields...)) }
	checkpoint := laketest.WriteParquet(t, d.path(0, "checkpoint.parquet"), "["+strings.Join(actions, ",")+"]", 15_000,
		group("add", text("path"), column("size", catalog.BigInt), column("partitionValues", arrow.ListOf(arrow.StructOf(text("key"), text("value")))),
			group("stats_parsed", column("numRecords", catalog.BigInt)), group("deletionVector", text("storageType"), text("pathOrInlineDv"))),
		group("metaData", group("format", text("provider")), text("schemaString"), column("partitionColumns", arrow.ListOf(catalog.Text))),
		group("protocol", column("minReaderVersion", catalog.Integer)))
	if checkpoint.Size <= smallCommit {
		t.Fatalf("the checkpoint has only %d bytes", checkpoint.Size)
	}
	d.commit(1, remove(name(3)), remove("./"+name(103)), remove("file:"+d.dir+"/"+name(303)))
	var snapshot *lake.Snapshot
	scan := func(n int64, removed int) {
		t.Helper()
		got, err := snapshot.Select(t.Context(), lake.Selection{Filter: func(files []lake.DataFile) (keep []bool) {
			for _, f := range files {
				keep = append(keep, f.Constants[1] == n)
			}
			return keep
		}})
		if err != nil || len(got.Files) != files/100-removed || got.Skipped < files-files/100-3 || got.Estimate.Rows/files/3 != 3 {
			t.Fatalf("got %d files, %d skipped, %v, %v", len(got.Files), got.Skipped, got.Estimate, err)
		}
		for _, f := range got.Files {
			if i := f.Size; i%100 != n || f.URL != d.dir+"/"+name(int(i)) || f.Rows != 10+i%3 || (f.Vector != nil) != (i%7 == 0) {
				t.Fatalf("got %+v", f)
			}
		}
	}
	for _, cache := range []*lake.Cache{nil, lake.NewCache(smallCommit), lake.NewCache(64 << 20)} {
		table, err := Open(t.Context(), d.store, lake.Request{Path: d.dir, Cache: cache})
		if err == nil {
			snapshot, err = table.Load(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
		scan(3, 3)
		scan(4, 0)
		if cache == nil {
			continue
		}
		if err := os.Rename(checkpoint.URL, d.dir+"/away"); err != nil {
			t.Fatal(err)
		}
		scan(3, 3)
		if scan(4, 0); cache.Capacity() > smallCommit {
			scan(5, 0)
		}
		if err := os.Rename(d.dir+"/away", checkpoint.URL); err != nil {
			t.Fatal(err)
		}
	}
}

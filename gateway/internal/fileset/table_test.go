package fileset

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/store"
	"skein/sql/bind"
)

// changingTable returns a Resolver whose tables have the version in current.
func changingTable(t *testing.T, current *int64, load func() *lake.Snapshot) (*Resolver, string) {
	s, dir := laketest.Store(t)
	r := NewResolver(s, 1<<30)
	r.Formats["delta"] = func(_ context.Context, _ *store.Store, wanted lake.Request) (*lake.Table, error) {
		label := fmt.Sprint(*current)
		if wanted.At != nil {
			label = fmt.Sprint(*wanted.At)
		}
		return &lake.Table{Key: label, Load: func(context.Context) (*lake.Snapshot, error) {
			snapshot := load()
			snapshot.Label = label
			return snapshot, nil
		}}, nil
	}
	return r, dir
}

func columns(n int) (fields []lake.Field) {
	for i := range n {
		fields = append(fields, lake.Field{ID: int32(i), Name: fmt.Sprint("c", i), Type: catalog.BigInt})
	}
	return fields
}

func TestAStatementReadsOneSnapshot(t *testing.T) {
	current := int64(1)
	r, dir := changingTable(t, &current, func() *lake.Snapshot { return &lake.Snapshot{Fields: columns(1)} })
	expect := func(lakes *Lakes, function, path, want string, options ...bind.FileOption) {
		t.Helper()
		set, _, err := r.Files(t.Context(), lakes, bind.FileRequest{Function: function, Format: "delta", Paths: []string{path}, Options: options})
		if err != nil || !strings.HasSuffix(set.Source, ") "+want) {
			t.Errorf("%s('%s'): got %v, %v, want version %s", function, path, set, err, want)
		}
	}
	statement := new(Lakes)
	expect(statement, "read_delta", "t", "0", bind.FileOption{Name: "version", Values: []string{"0"}})
	expect(statement, "read_delta", "t", "1")
	expect(statement, "read_delta", "iceberg://c/n/t", "1")
	current++
	for _, path := range []string{"t", "./t/", dir + "/t", "file://" + dir + "/t/", "iceberg://c/n/t"} {
		expect(statement, "delta_scan", path, "1")
	}
	expect(statement, "read_delta", "t", "2", bind.FileOption{Name: "version", Values: []string{"2"}})
	expect(statement, "read_delta", "other", "2")
	expect(new(Lakes), "read_delta", "t", "2")
}

func TestAWideSnapshotIsLoadedOnce(t *testing.T) {
	var loads atomic.Int64
	r, _ := changingTable(t, new(int64), func() *lake.Snapshot {
		loads.Add(1)
		snapshot := &lake.Snapshot{Fields: columns(500)}
		for i := range int64(2000) {
			snapshot.Files = append(snapshot.Files, lake.DataFile{File: lake.File{URL: fmt.Sprint(i)}, Rows: 1, Bounds: []lake.Bounds{{ID: 7, Min: i, Max: i}}})
		}
		return snapshot
	})
	var statements sync.WaitGroup
	for range 4 {
		statements.Go(func() {
			set, _, err := r.Files(t.Context(), nil, bind.FileRequest{Format: "delta", Paths: []string{"t"}})
			if err == nil {
				set, err = set.Measure(t.Context())
			}
			if err != nil || set.Stats.Columns[7].Max != int64(1999) {
				t.Errorf("the bounds of the last file are missing: %v", err)
			}
		})
	}
	if statements.Wait(); loads.Load() != 1 {
		t.Errorf("the snapshot was loaded %d times", loads.Load())
	}
}

package lakescan_test

import (
	"testing"

	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/lakescan"
)

func TestCountFromMetadata(t *testing.T) {
	s, dir := laketest.Store(t)
	absent, data := lake.File{URL: dir + "/absent"}, laketest.WriteParquet(t, dir+"/data", `[{"n": 1}, {"n": 2}, {"n": 1}]`, 2, stored...)
	listed := laketest.WriteParquet(t, dir+"/p", `[{"file_path": "mine", "pos": 1}, {"file_path": "mine", "pos": 2}, {"file_path": "other", "pos": 3}]`, 10, positions...)
	equal := lake.Equality{File: laketest.WriteParquet(t, dir+"/e", `[{"n": 1}]`, 10, stored[0]), IDs: []int32{1}}
	for want, file := range map[int]lake.DataFile{
		10_000: {File: absent, Rows: 10_000},
		7:      {File: absent, Rows: 10, Deletes: lake.Deletes{Path: "mine", Positions: lake.RunsOf(0), Vector: &lake.Vector{Inline: laketest.Vector(0, 1), Rows: 2}}},
		3:      {File: data, Rows: -1},
		1:      {File: data, Rows: 3, Deletes: lake.Deletes{Equalities: lake.RunsOf(0)}},
	} {
		plan, err := lakescan.NewPlan(t.Context(), s, &lake.Snapshot{ByID: true, Fields: fields, Files: []lake.DataFile{file}, Positions: []lake.File{listed}, Equalities: []lake.Equality{equal}}, false)
		if err != nil {
			t.Fatal(err)
		}
		rows, err := plan.Read(t.Context(), s, nil, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		b, err := rows.Next()
		for ; b != nil; b, err = rows.Next() {
			got += b.Len
		}
		if rows.Close(); got != want || err != nil {
			t.Errorf("counted %d rows and %v, want %d", got, err, want)
		}
	}
}

package lakescan_test

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
)

func TestDeleteFilesWithStaleSizes(t *testing.T) {
	s, dir := laketest.Store(t)
	stale := func(f lake.File) lake.File { f.Size -= 3; return f }
	framed := laketest.Frame(laketest.Vector(2))
	data := laketest.WriteParquet(t, dir+"/data", `[{"n": 0}, {"n": 1}, {"n": 2}, {"n": 3}]`, 10, stored...)
	expect(t, s, &lake.Snapshot{ByID: true, Fields: fields[:1], Files: []lake.DataFile{{File: data, Rows: 4, Deletes: lake.Deletes{
		Path: "mine", Positions: lake.RunsOf(0), Equalities: lake.RunsOf(0),
		Vector: &lake.Vector{File: stale(laketest.WriteFile(t, dir+"/v", framed)), Length: int64(len(framed)), Rows: 1},
	}}},
		Positions:  []lake.File{stale(laketest.WriteParquet(t, dir+"/p", `[{"file_path": "mine", "pos": 0}]`, 10, positions...))},
		Equalities: []lake.Equality{{File: stale(laketest.WriteParquet(t, dir+"/e", `[{"n": 1}]`, 10, stored[0])), IDs: []int32{1}}},
	}, "3")
}

func TestNanosecondsInAMicrosecondColumn(t *testing.T) {
	s, dir := laketest.Store(t)
	nanos := &arrow.TimestampType{Unit: arrow.Nanosecond}
	data := laketest.WriteParquet(t, dir+"/data", `[{"t": 1999}, {"t": -1}, {"t": -2000}, {"t": 5001}, {"t": 6001}, {"l": [{"u": -1001}, {}]}]`, 2,
		column(1, "t", nanos), column(2, "l", arrow.ListOf(arrow.StructOf(column(3, "u", nanos)))))
	expect(t, s, &lake.Snapshot{ByID: true,
		Fields: []lake.Field{leaf(1, "t", catalog.Timestamp), nested(2, "l", lake.List, nested(0, "", lake.Struct, leaf(3, "u", catalog.Timestamp)))},
		Files:  []lake.DataFile{{File: data, Rows: 6, Deletes: lake.Deletes{Equalities: lake.RunsOf(0, 1)}}},
		Equalities: []lake.Equality{
			{File: laketest.WriteParquet(t, dir+"/micros", `[{"t": 5}]`, 10, column(1, "t", catalog.Timestamp)), IDs: []int32{1}},
			{File: laketest.WriteParquet(t, dir+"/nanos", `[{"t": 6001}]`, 10, column(1, "t", nanos)), IDs: []int32{1}},
		},
	}, "1969-12-31 23:59:59.999998|NULL", "1969-12-31 23:59:59.999999|NULL", "1970-01-01 00:00:00.000001|NULL", "NULL|{(1969-12-31 23:59:59.999998),(NULL)}")
}

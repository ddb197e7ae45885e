package cluster

import (
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
	"skein/planner"
)

func keyOf(t *testing.T, dt arrow.DataType, value any) []byte {
	t.Helper()
	key, err := catalog.AppendKeyValue(nil, dt, value)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// statsOf is what a gateway makes of the statistics that the tablets of a table with
// one column tell. One worker has them all.
func statsOf(t *testing.T, dt arrow.DataType, tablets ...flightproto.TabletStatus) planner.TableStats {
	t.Helper()
	table := &catalog.Table{ID: 7, Schema: "public", Name: "t", Columns: []catalog.Column{{Name: "c", Type: dt}}}
	var replicas replicaList
	for i := range tablets {
		replicas = append(replicas, &tablets[i])
		tablets[i].Tablet, tablets[i].Table = catalog.TabletID(i+1), table.ID
		table.Tablets = append(table.Tablets, catalog.Tablet{ID: tablets[i].Tablet})
	}
	s := newSnapshot(&metastore.MetaSnapshot{Tables: []*catalog.Table{table}}, []report{{WorkerStatus: &flightproto.WorkerStatus{Node: 1}, replicas: replicas}})
	stats, err := s.TableStats(table)
	if err != nil {
		t.Fatal(err)
	}
	return stats
}

func TestTabletsAddUp(t *testing.T) {
	price := catalog.Decimal(10, 2)
	tablet := func(distinct uint64, low, high int64, often map[int64]uint64) flightproto.TabletStatus {
		c := flightproto.ColumnStatus{Nulls: 1, Distinct: distinct, Min: keyOf(t, price, low), Max: keyOf(t, price, high)}
		for value, rows := range often {
			c.Frequent = append(c.Frequent, flightproto.FrequentValue{Key: keyOf(t, price, value), Rows: rows})
		}
		return flightproto.TabletStatus{Rows: 1000, Bytes: 10, Columns: []flightproto.ColumnStatus{c}}
	}
	got := statsOf(t, price,
		tablet(10, -5, 700, map[int64]uint64{200: 300, 100: 400, 700: 20}),
		tablet(20, 100, 900, map[int64]uint64{200: 250, 100: 100}),
		flightproto.TabletStatus{Rows: 1000, Bytes: 10}, // a transaction is in doubt
	)
	value := func(v int64) any { return decimal128.FromI64(v) }
	want := planner.TableStats{Rows: 3000, Bytes: 30, Columns: []planner.ColumnStats{{
		Distinct: 20, Nulls: 2, Min: value(-5), Max: value(900),
		Frequent: []planner.FrequentValue{{Value: value(200), Rows: 550}, {Value: value(100), Rows: 500}}, // 700 has too few rows
	}}}
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b decimal128.Num) bool { return a == b })); diff != "" {
		t.Error(diff)
	}
}

// Tablets with values of their own do not hide what they have in common, wherever
// that is in their lists.
func TestFrequentValuesOfManyTablets(t *testing.T) {
	tablets := make([]flightproto.TabletStatus, 50)
	for i := range tablets {
		var often []flightproto.FrequentValue
		for v := range 15 {
			often = append(often, flightproto.FrequentValue{Key: keyOf(t, catalog.Text, fmt.Sprint(i, " ", v)), Rows: 40})
		}
		often = append(often, flightproto.FrequentValue{Key: keyOf(t, catalog.Text, "all"), Rows: 30})
		tablets[i] = flightproto.TabletStatus{Rows: 1000, Columns: []flightproto.ColumnStatus{{Frequent: often}}}
	}
	want := []planner.FrequentValue{{Value: "all", Rows: 1500}}
	if diff := cmp.Diff(want, statsOf(t, catalog.Text, tablets...).Columns[0].Frequent); diff != "" {
		t.Error(diff)
	}
}

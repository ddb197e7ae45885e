package system

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
)

func TestSplitsCheck(t *testing.T) {
	single := flightproto.ColumnStatus{Min: []byte{1}, Max: []byte{1}}
	many := flightproto.ColumnStatus{Min: []byte{1}, Max: []byte{9}, Distinct: 50}
	skewed := many
	skewed.Frequent = flightproto.FrequentValues{{Key: []byte{1}, Rows: 60}}
	for name, tc := range map[string]struct {
		bytes         uint64
		buckets       uint32 // of the tablet
		column        flightproto.ColumnStatus
		change        func(*catalog.Table)
		summary, hint string
	}{
		"small":             {1 << 30, 1, single, nil, "can be split", ""},
		"divisible":         {5 << 30, 2, skewed, nil, "can be split", ""},
		"one value":         {5 << 30, 8, single, nil, "Tablet 9 of public.t has 5.0 GiB, and all its rows have the same (id).", "ALTER TABLE public.t SET (partition_by = 'RANGE (id, word)')"},
		"mostly one value":  {5 << 30, 1, skewed, nil, "most of its rows", "ALTER TABLE public.t SET (partition_by = 'RANGE (id, word)')"},
		"a full bucket":     {5 << 30, 1, many, nil, "a single hash bucket", "buckets = "},
		"NULL and no key":   {5 << 30, 1, flightproto.ColumnStatus{Nulls: 100}, func(t *catalog.Table) { t.PrimaryKey = nil }, "all its rows", "Add a column"},
		"one key of ranges": {5 << 30, 0, single, func(t *catalog.Table) { t.Partitioning.Kind, t.Partitioning.Buckets = catalog.Range, 0 }, "all its rows", "(id, word)"},
		"too many tablets": {5 << 30, 8, many, func(t *catalog.Table) {
			t.Tablets = append(t.Tablets, make([]catalog.Tablet, metastore.MaxTablets-1)...)
		}, "the limit of 4096 tablets", "Raise split_bytes"},
	} {
		s := twoNodes()
		table, status := s.Meta.Tables[0], &s.Status[0].Tablets[0]
		table.PrimaryKey, table.Tablets[0].BucketHigh = []int{0, 1}, tc.buckets
		status.Rows, status.Bytes, status.Columns = 100, tc.bytes, []flightproto.ColumnStatus{tc.column, many}
		if tc.change != nil {
			tc.change(table)
		}
		f := healthChecker{s}.checkSplits()
		if (f.status == statusOK) != (tc.hint == "") || !strings.Contains(f.summary, tc.summary) || !strings.Contains(f.hint, tc.hint) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

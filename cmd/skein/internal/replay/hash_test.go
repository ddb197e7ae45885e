package replay

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
)

// samples has distinct values of each stored type, as JSON.
var samples = []struct {
	dt     arrow.DataType
	values string
}{
	{catalog.Boolean, `null; true; false`},
	{catalog.SmallInt, `null; 0; 1; 256`},
	{catalog.Integer, `null; 0; -1; 65536`},
	{catalog.BigInt, `null; 0; 4294967296`},
	{catalog.Real, `null; 0; "-0"; "NaN"; "Inf"; "-Inf"`},
	{catalog.Double, `null; 0; "-0"; "NaN"; "Inf"; 5e-324`},
	{catalog.Decimal(10, 2), `null; "0"; "-0.01"`},
	{catalog.Decimal(38, 0), `null; "0"; "18446744073709551616"`},
	{catalog.Text, `null; ""; " "; "a"; "a "; "A"`},
	{catalog.Bytea, `null; ""; "AA=="; "AAA="`},
	{catalog.Date, `null; 0; 2147483647`},
	{catalog.Time, `null; 0; 86400000000`},
	{catalog.TimestampTZ, `null; 0; 1`},
	{&arrow.TimestampType{Unit: arrow.Nanosecond}, `null; 0; 1`},
	{catalog.Interval, `null; {}; {"months": 1}; {"days": 30}; {"days": 1}; {"nanoseconds": 86400000000000}`},
	{catalog.UUID, `null; "AAAAAAAAAAAAAAAAAAAAAA=="; "AAAAAAAAAAAAAAAAAAAAAQ=="`},
	{arrow.ListOf(catalog.Text), `null; []; [null]; [""]; ["a", "b"]; ["ab"]; ["ab", ""]; ["b", "a"]`},
	{arrow.ListOf(arrow.ListOf(catalog.Double)), `null; []; [[]]; [null]; [[0], []]; [[], [0]]; [["-0"], []]`},
	{arrow.StructOf(arrow.Field{Name: "a", Type: catalog.Text, Nullable: true}, arrow.Field{Name: "b", Type: arrow.ListOf(catalog.Decimal(4, 1)), Nullable: true}),
		`null; {"a": null, "b": null}; {"a": "", "b": null}; {"a": null, "b": []}; {"a": "x", "b": ["1.5"]}`},
}

func arrayOf(t testing.TB, dt arrow.DataType, values ...string) arrow.Array {
	a, _, err := array.FromJSON(memory.DefaultAllocator, dt, strings.NewReader("["+strings.Join(values, ",")+"]"))
	noError(t, err)
	return a
}

func hashesOf(t *testing.T, h hasher, a arrow.Array) []hash {
	hashes, err := h.hashRows(nil, batch{rows: a.Len(), columns: []column{{Array: a}}})
	noError(t, err)
	return hashes
}

func TestHashDependsOnlyOnTheValue(t *testing.T) {
	h := newHasher()
	for _, s := range samples {
		values := strings.Split(s.values, ";")
		all := arrayOf(t, s.dt, values...)
		hashes := hashesOf(t, h, all)
		for i, value := range values {
			equal(t, i, slices.Index(hashes, hashes[i]), s.dt, value)
			equal(t, hashes[i:i+1], hashesOf(t, h, arrayOf(t, s.dt, value)), s.dt, value)
			equal(t, hashes[i:], hashesOf(t, h, array.NewSlice(all, int64(i), int64(all.Len()))), s.dt, value)
		}
		equal(t, false, slices.Equal(hashes, hashesOf(t, newHasher(), all)), "other seeds")
	}
	b := array.NewFloat64Builder(memory.DefaultAllocator)
	b.AppendValues([]float64{1, 2, math.NaN(), math.Copysign(math.NaN(), -1)}, []bool{false, false, true, true})
	hashes := hashesOf(t, h, b.NewArray())
	equal(t, hashes[0], hashes[1], "NULLs")
	equal(t, hashes[2], hashes[3], "NaNs")
}

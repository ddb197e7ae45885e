package agg_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// wideValues returns the values with some numbers. The texts lie on both sides of 15 bytes, and some differ only in trailing zeros.
func wideValues(dt arrow.DataType, n int, number func() int) *columnar.Vector {
	v := &columnar.Vector{Type: dt, Len: n}
	if dt == catalog.UUID {
		for range n {
			k := number()
			v.Data = fmt.Appendf(v.Data, "%8d%8d", k%7, k/7)
		}
		return v
	}
	v.Offsets = []int32{0}
	for range n {
		k := number()
		v.Data = fmt.Append(v.Data, k/16, strings.Repeat("\x00", k%16))
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	return v
}

// The first values are all new, so the count changes from numbers to pairs. Later ones repeat them, and have all encodings.
func TestDistinctCountOfManyWideValues(t *testing.T) {
	bothSizes(t, func(t *testing.T) {
		for seed := range uint64(6) {
			g, dt := vectest.NewGenerator(seed), []arrow.DataType{arrow.BinaryTypes.String, catalog.UUID}[seed%2]
			schema, groups, rows := vectest.Schema(catalog.Integer, dt), []int{3, 40, 3000}[seed%3], threshold.BatchRows.Int()
			var batches []*columnar.Batch
			made, row := 0, 0
			for i := range 14 {
				number := func() int { made++; return made }
				if i >= 3 {
					number = func() int { return g.IntN(2*made) &^ (i % 2 * 8) } // Every other batch has only short texts.
				}
				batches = append(batches, &columnar.Batch{Len: rows, Cols: []*columnar.Vector{nil, wideValues(dt, rows, number)}})
			}
			batches = append(batches, g.Batches(schema, 2500)...)
			for _, b := range batches {
				b.Cols[0] = vectest.Ints(catalog.Integer, b.Len, func(int) int64 { row++; return int64(row % groups) })
			}
			budget, calls := mem.NewBudget("query", 0, nil), []planner.AggCall{{Func: planner.Count, Arg: 1, Distinct: true, DataType: catalog.BigInt}}
			got := exectest.Drain(t, vectest.Must(completeAggregate(&exectest.Source{Output: schema, Batches: batches}, []int{0}, calls, budget)))
			vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(byAccumulators(t, schema, batches, groups, calls)))
			vectest.MustBeEmpty(t, budget)
		}
	})
}

package operator_test

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/planner"
)

func TestUnnestMatchesNestedLoops(t *testing.T) {
	in := vectest.Schema(catalog.Text, arrow.ListOf(catalog.Text), arrow.ListOf(catalog.Integer))
	out := vectest.Schema(catalog.Text, catalog.Text, catalog.Integer, catalog.BigInt)
	for seed := range uint64(6) {
		batches, outer := vectest.NewGenerator(seed).Batches(in, 5000), seed%2 == 0
		var want []vectest.Row
		for _, b := range batches {
			for i := range b.Rows() {
				want = append(want, unnestRow(b, vec.RowAt(b.Sel, i), outer)...)
			}
		}
		op := vectest.Must(operator.NewUnnest(&exectest.Source{Output: in, Batches: batches}, &planner.UnnestOp{Lists: 2, Outer: outer, Schema: out}))
		vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, op)), vectest.ExactTexts(want))
	}
}

func TestUnnestOfOneListMatchesNestedLoops(t *testing.T) {
	in := vectest.Schema(catalog.Text, arrow.ListOf(catalog.Text))
	out := vectest.Schema(catalog.Text, catalog.Text, catalog.BigInt)
	for seed := range uint64(8) {
		batches, outer := vectest.NewGenerator(seed).Batches(in, 5000), seed%4 == 0
		long := vectest.NewGenerator(seed).Plain(catalog.Text, 9000)
		batches = append(batches, &columnar.Batch{Len: 3, Cols: []*columnar.Vector{long.Slice(0, 3),
			{Type: in.Field(1).Type, Len: 3, Offsets: []int32{1, 4097, 4100, 9000}, Children: []*columnar.Vector{long}}}})
		var want []vectest.Row
		for _, b := range batches {
			for i := range b.Rows() {
				for _, row := range unnestRow(b, vec.RowAt(b.Sel, i), outer) {
					want = append(want, vectest.Row{row[0], row[1], row[3]})
				}
			}
		}
		op := vectest.Must(operator.NewUnnest(&exectest.Source{Output: in, Batches: batches}, &planner.UnnestOp{Lists: 1, Outer: outer, Schema: out}))
		vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, op)), vectest.ExactTexts(want))
	}
}

func TestUnnestOfEqualLengthsMatchesNestedLoops(t *testing.T) {
	texts := arrow.ListOf(catalog.Text)
	in, out := vectest.Schema(catalog.Text, texts, arrow.ListOf(catalog.Integer)), vectest.Schema(catalog.Text, catalog.Text, catalog.Integer, catalog.BigInt)
	g := vectest.NewGenerator(1)
	var batches []*columnar.Batch
	var want []vectest.Row
	for _, names := range []string{"abc", "abc", "abd", "aab", "xyz"} { // Distinct ones become a dictionary.
		for _, b := range g.Batches(in, 3000) {
			b.Cols[1] = &columnar.Vector{Type: texts, Len: b.Len, Const: true, Offsets: []int32{0, 3},
				Children: []*columnar.Vector{{Type: catalog.Text, Len: 3, Data: []byte(names), Offsets: []int32{0, 1, 2, 3}}}}
			b.Cols[2] = &columnar.Vector{Type: in.Field(2).Type, Len: b.Len, Children: []*columnar.Vector{g.Plain(catalog.Integer, 3*b.Len)}}
			for row := range int32(b.Len + 1) {
				b.Cols[2].Offsets = append(b.Cols[2].Offsets, 3*row)
			}
			for i := range b.Rows() {
				want = append(want, unnestRow(b, vec.RowAt(b.Sel, i), false)...)
			}
			batches = append(batches, b)
		}
	}
	op := vectest.Must(operator.NewUnnest(&exectest.Source{Output: in, Batches: batches}, &planner.UnnestOp{Lists: 2, Schema: out}))
	vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, op)), vectest.ExactTexts(want))
}

func unnestRow(b *columnar.Batch, row int, outer bool) (rows []vectest.Row) {
	passed := vectest.Cell(b.Cols[0], row)
	for c, list := range b.Cols[1:] {
		from, to := list.Elements(row)
		for k := range to - from {
			if k == len(rows) {
				rows = append(rows, vectest.Row{passed, nil, nil, int64(k + 1)})
			}
			rows[k][c+1] = vectest.Cell(list.Children[0], from+k)
		}
	}
	if rows == nil && outer {
		return []vectest.Row{{passed, nil, nil, nil}}
	}
	return rows
}

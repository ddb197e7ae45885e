package operator_test

import (
	"bytes"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
)

// The batch is a little over twice the limit, and every third row is NULL.
func TestSplitMakesEvenAndDensePieces(t *testing.T) {
	const rows, width = 2103, 1 << 10
	text := &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}, Valid: make([]byte, columnar.BitmapBytes(rows))}
	for row := range rows {
		text.Data = append(text.Data, bytes.Repeat([]byte{'a' + byte(row%26)}, width)...)
		text.Offsets = append(text.Offsets, int32(len(text.Data)))
		text.Valid[row/8] |= byte(min(row%3, 1)) << (row % 8)
	}
	whole := &columnar.Batch{Len: rows, Cols: []*columnar.Vector{text}}
	split := operator.NewSplit(&exectest.Source{Output: vectest.Schema(catalog.Text), Batches: []*columnar.Batch{whole}})
	defer split.Close()
	var got []vectest.Row
	var lengths []int
	for {
		piece, err := split.Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if piece == nil {
			break
		}
		if piece.Sel != nil || vec.VariableBytes(piece) > vec.BatchBytes {
			t.Errorf("a piece of %d bytes has a selection of %d rows", vec.VariableBytes(piece), len(piece.Sel))
		}
		got, lengths = append(got, vectest.RowsOf(piece)...), append(lengths, piece.Len)
	}
	if !slices.Equal(lengths, []int{701, 701, 701}) {
		t.Errorf("the pieces have %v rows", lengths)
	}
	vectest.EqualTexts(t, vectest.ExactTexts(got), vectest.ExactTexts(vectest.RowsOf(whole)))
}

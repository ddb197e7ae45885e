package rowbuffer

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

// numbered returns rows of a number and its name. The names have a dictionary, and every seventh is NULL.
func numbered(first, rows int) *columnar.Batch {
	names := &columnar.Vector{Type: catalog.Text, Len: rows, Valid: columnar.NewBitmap(rows)}
	names.Dict = &columnar.Vector{Type: catalog.Text, Len: 3, Data: []byte("n0n1n2"), Offsets: []int32{0, 2, 4, 6}}
	var numbers []int64
	for row := range rows {
		n := first + row
		numbers, names.Codes = append(numbers, int64(n)), append(names.Codes, int32(n%3))
		if n%7 == 0 {
			names.Valid[row/8] &^= 1 << (row % 8)
		}
	}
	return &columnar.Batch{Len: rows, Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: rows, Data: columnar.Bytes(numbers)}, names}}
}

func TestSegmentsKeepTheirRowsUntilRecycled(t *testing.T) {
	var held []Rows
	var got, want []int64
	var sizes []int
	read := func(rows Rows) {
		names := rows.Batch.Cols[1]
		if names.Dict == nil || rows.Bytes < int64(12*rows.Batch.Len) {
			t.Fatalf("%d rows of %d bytes, with the dictionary %v", rows.Batch.Len, rows.Bytes, names.Dict)
		}
		for row, n := range columnar.Values[int64](rows.Batch.Cols[0]) {
			if null := names.IsNull(row); null != (n%7 == 0) || !null && string(names.BytesAt(row)) != fmt.Sprint("n", n%3) {
				t.Fatalf("the name of %d is wrong", n)
			}
			got = append(got, n)
		}
		sizes = append(sizes, rows.Batch.Len)
		rows.Recycle()
	}
	schema := arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.BigInt}, {Name: "name", Type: catalog.Text}}, nil)
	b, err := New(schema, 100, func(rows Rows) error {
		if held = append(held, rows); len(held) > 2 {
			read(held[0])
			held = held[1:]
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	first := 0
	for i, rows := range []int{30, 70, 350, 9, 260, 11} {
		batch := numbered(first, rows)
		for row := range rows {
			if i%2 == 0 || row%2 == 0 {
				want = append(want, int64(first+row))
			}
			if i%2 == 1 && row%2 == 0 {
				batch.Sel = append(batch.Sel, int32(row))
			}
		}
		if err := b.Add(batch); err != nil {
			t.Fatal(err)
		}
		first += rows
	}
	if err := b.Flush(); err != nil {
		t.Fatal(err)
	}
	for _, rows := range held {
		read(rows)
	}
	if !slices.Equal(got, want) || !slices.Equal(sizes, []int{100, 100, 100, 100, 100, 100, 86}) {
		t.Errorf("segments of %v rows have %v", sizes, got)
	}
}

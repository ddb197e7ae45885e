package rowstore

import (
	"bytes"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// Copies and comparisons have a case for each range of lengths.
func TestStringsOfEveryLength(t *testing.T) {
	const rows, longest = 9000, 70 // enough for prefetches
	v := &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}}
	for row := range rows {
		for i := range row % longest {
			v.Data = append(v.Data, byte(row+i))
		}
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	c, err := NewColumn(catalog.Text, &mem.Account{})
	all := vec.AppendRange(nil, 0, rows)
	for from := 0; from < rows && err == nil; from += 100 {
		err = c.Append(v, all[from:from+100], 100)
	}
	if err != nil {
		t.Fatal(err)
	}
	var got columnar.Vector
	var runs []Run
	for from := int32(0); from < rows; from += 60 {
		runs = append(runs, Run{from, from + 60})
	}
	if c.GatherRuns(runs, rows, &got); !bytes.Equal(got.Data, v.Data) || !bytes.Equal(columnar.Bytes(got.Offsets), columnar.Bytes(v.Offsets)) {
		t.Fatal("the strings have changed")
	}
	for row := range int32(longest) {
		for at := v.Offsets[row]; at < v.Offsets[row+1]; at++ {
			differs := make([]bool, longest)
			v.Data[at]++
			c.MarkDifferent(all[:longest], v, all[:longest], differs)
			v.Data[at]--
			if flags := columnar.Bytes(differs); !differs[row] || bytes.Count(flags, []byte{1}) != 1 {
				t.Fatalf("a change in the string of %d bytes has marked %v", row, flags)
			}
		}
	}
}

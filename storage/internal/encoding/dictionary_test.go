package encoding

import (
	"bytes"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

// The strings differ only in their length or in one byte, on both sides of shortString.
func TestDictionaryTellsSimilarStringsApart(t *testing.T) {
	var distinct [][]byte
	for n := range shortString + 10 {
		distinct = append(distinct, make([]byte, n))
		for at := range n {
			s := make([]byte, n)
			s[at] = 1
			distinct = append(distinct, s)
		}
	}
	v := &columnar.Vector{Type: catalog.Bytea, Len: 5 * len(distinct), Offsets: []int32{0}}
	for row := range v.Len {
		v.Data = append(v.Data, distinct[row%len(distinct)]...)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	coded := new(dictionaryBuilder).build(v)
	if coded.Dict == nil || coded.Dict.Len != len(distinct) {
		t.Fatalf("the dictionary does not have %d entries", len(distinct))
	}
	for row := range v.Len {
		if !bytes.Equal(coded.BytesAt(row), v.BytesAt(row)) {
			t.Fatalf("row %d is %x, want %x", row, coded.BytesAt(row), v.BytesAt(row))
		}
	}
}

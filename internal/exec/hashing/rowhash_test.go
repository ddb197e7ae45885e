package hashing

import (
	"bytes"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
)

func TestRowHashesDependOnlyOnValues(t *testing.T) {
	for seed, dt := range vectest.KeyTypes {
		schema, gen := vectest.Schema(dt, catalog.Text), vectest.NewGenerator(uint64(3*seed+1))
		if !HashesRows([]arrow.DataType{dt}) {
			continue
		}
		var hasher RowHasher
		hashOf, keyOf := map[string]uint64{}, map[uint64]string{}
		for range 20 {
			for _, b := range gen.Batches(schema, 40) {
				hashes := hasher.Hash(b.Cols, vec.Rows(b.Sel, b.Len))
				for i, row := range vectest.RowsOf(b) {
					hash, known := hashOf[row.Text()]
					if _, taken := keyOf[hashes[i]]; known && hash != hashes[i] || !known && taken {
						t.Fatalf("%s has two hashes, or that of %s", row.Text(), keyOf[hashes[i]])
					}
					hashOf[row.Text()], keyOf[hashes[i]] = hashes[i], row.Text()
				}
			}
		}
	}
}

// TestEveryByteOfATextCounts changes each byte of strings of each length, in a hash and in a comparison.
func TestEveryByteOfATextCounts(t *testing.T) {
	v := &columnar.Vector{Type: catalog.Text, Offsets: []int32{0}}
	for n := range longText + 12 {
		for changed := range n + 1 {
			text := bytes.Repeat([]byte{0}, n+1)
			text[changed] = 1
			v.Data = append(v.Data, text[:n]...)
			v.Offsets, v.Len = append(v.Offsets, int32(len(v.Data))), v.Len+1
		}
	}
	rows, seen := vec.Rows(nil, v.Len), map[uint64]bool{}
	for _, hash := range new(RowHasher).Hash([]*columnar.Vector{v}, rows) {
		seen[hash] = true
	}
	stored, differs := vectest.Must(rowstore.NewColumn(catalog.Text, mem.NewBudget("test", 0, nil).Account("test"))), make([]bool, v.Len)
	if err := stored.Append(v, nil, v.Len); err != nil || len(seen) != v.Len {
		t.Fatalf("%d hashes of %d strings; error %v", len(seen), v.Len, err)
	}
	if stored.MarkDifferent(rows, v, rows, differs); slices.Contains(differs, true) {
		t.Error("a string differs from itself")
	}
	if stored.MarkDifferent(rows[1:], v, rows, differs); slices.Contains(differs[:v.Len-1], false) {
		t.Error("a string equals its neighbour")
	}
}

package hashfn

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// A validity bitmap keeps a vector from testWords. Workers may get the same key with or without one, and must agree.
func TestWordsAgreeWithOtherTexts(t *testing.T) {
	const partitions, rows = 7, 3
	random := rand.New(rand.NewPCG(1, 2))
	test := func(p partition, v columnar.Vector, sel []int32) []byte {
		f := &kernel.Frame{Args: []*columnar.Vector{&v}, N: rows, Sel: sel, Out: &columnar.Vector{Type: catalog.Boolean, Len: rows}, Scratch: &kernel.Scratch{}}
		if err := p.testTexts(f); err != nil {
			t.Fatal(err)
		}
		return f.Out.Data
	}
	for outer := range int32(20) { // the length of the keys at both ends of the buffer
		for inner := range int32(20) {
			size := 2*outer + inner
			plain := columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0, outer, outer + inner, size}, Data: make([]byte, size)}
			for i := range plain.Data {
				plain.Data[i] = byte(random.Uint32())
			}
			nullable := plain
			nullable.Valid = []byte{0xff}
			for _, sel := range [][]int32{nil, {0, 2}, {1, 2}, {1}} {
				for _, row := range vec.Rows(sel, rows) {
					var owners byte
					for index := range uint64(partitions) {
						p := partition{index, partitions}
						got, want := test(p, plain, sel)[row], test(p, nullable, nil)[row]
						if owners += got; got != want {
							t.Fatalf("offsets %v, row %d of %v, partition %d: %d, want %d", plain.Offsets, row, sel, index, got, want)
						}
					}
					if owners != 1 {
						t.Fatalf("offsets %v: row %d is in %d partitions", plain.Offsets, row, owners)
					}
				}
			}
		}
	}
}

func TestRegularKeysFillPartitionsEvenly(t *testing.T) {
	const rows = 8000
	for _, format := range []string{"%d", "%08d", "order-%d", "%d-order", "%016x", "ab%05d00000cd", "a long prefix before %d"} {
		v := &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}}
		for i := range rows {
			v.Data = fmt.Appendf(v.Data, format, i)
			v.Offsets = append(v.Offsets, int32(len(v.Data)))
		}
		for _, count := range []uint64{2, 3, 5, 8} {
			for index := range count {
				f := &kernel.Frame{Args: []*columnar.Vector{v}, N: rows, Out: &columnar.Vector{Type: catalog.Boolean, Len: rows}, Scratch: &kernel.Scratch{}}
				if err := (partition{index, count}).testTexts(f); err != nil {
					t.Fatal(err)
				}
				var owned uint64
				for _, flag := range f.Out.Data[:rows] {
					owned += uint64(flag)
				}
				if owned*count > rows*115/100 {
					t.Errorf("%q: partition %d of %d has %d of %d rows", format, index, count, owned, rows)
				}
			}
		}
	}
}

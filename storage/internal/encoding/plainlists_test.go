package encoding

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

func TestPlainListsAreViewedInPlace(t *testing.T) {
	r, values := rand.New(rand.NewPCG(1, 2)), make([]float32, 300)
	for i := range values {
		values[i] = float32(r.NormFloat64())
	}
	elements := &columnar.Vector{Type: arrow.PrimitiveTypes.Float32, Len: len(values), Data: columnar.Bytes(values)}
	lists := &columnar.Vector{Type: arrow.ListOf(elements.Type), Len: 3, Offsets: []int32{0, 7, 7, 300}, Children: []*columnar.Vector{elements}}
	encode := func() []byte {
		block, err := new(Encoder).appendNested(nil, lists)
		if err != nil {
			t.Fatal(err)
		}
		return block
	}
	block := encode()
	got := viewPlainLists(lists.Type, lists.Len, block)
	if got == nil || !slices.Equal(got.Offsets, lists.Offsets) || !bytes.Equal(got.Children[0].Data, elements.Data) {
		t.Fatalf("the view is %v", got)
	}
	for size := range block {
		if viewPlainLists(lists.Type, lists.Len, block[:size]) != nil {
			t.Fatalf("%d of %d bytes are accepted", size, len(block))
		}
	}
	elements.Valid = columnar.NewBitmap(elements.Len)
	columnar.ClearBit(elements.Valid, 5)
	if viewPlainLists(lists.Type, lists.Len, encode()) != nil {
		t.Fatal("the view hides a NULL element")
	}
}

package rowsum

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/storage/internal/vectortest"
)

func sumOf(v *columnar.Vector, pieces ...[]int32) uint64 {
	s := New(1)
	for _, rows := range pieces {
		s.Add(0, v, rows, []int64{7, 8})
	}
	return s.Value()
}

func TestEqualExactlyForEqualValues(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, dt := range vectortest.EveryType() {
		for range 300 {
			a, b := vectortest.Random(t, rng, dt, 2, 3, 3), vectortest.Random(t, rng, dt, 2, 3, 3)
			difference := vectortest.SameValues(a, b)
			if equal := sumOf(a, []int32{0, 1}) == sumOf(b, []int32{1}, []int32{0}); equal != (difference == nil) {
				t.Fatalf("%s: equal checksums: %t, difference: %v", dt, equal, difference)
			}
		}
	}
}

func TestValuesBelongToTheirIDs(t *testing.T) {
	of := func(values ...int64) uint64 {
		return sumOf(&columnar.Vector{Type: catalog.BigInt, Len: 2, Data: columnar.Bytes(values)}, []int32{0, 1})
	}
	if of(1, 2) == of(2, 1) {
		t.Error("two rows exchange their values, and the checksum stays")
	}
}

func TestBufferIsBounded(t *testing.T) {
	const rows = 100_000
	s := New(1)
	s.Add(0, columnar.NewConst(catalog.BigInt, make([]byte, 8), rows), make([]int32, rows), []int64{1})
	if cap(s.buffer) > 1<<10 {
		t.Errorf("the buffer has %d bytes", cap(s.buffer))
	}
}

// A release with another checksum would replace good replicas during a rolling upgrade.
func TestDefinitionIsFixed(t *testing.T) {
	for want, types := range map[uint64][]arrow.DataType{
		0x3e07f7a67c0251da: slices.DeleteFunc(vectortest.EveryType(), coltype.HasNumeric),
		0x7c8b77c2f6e062e4: vectortest.EveryType(),
	} {
		rng, s := rand.New(rand.NewPCG(1, 2)), New(len(types))
		for i, dt := range types {
			s.Add(i, vectortest.Random(t, rng, dt, 5, 100, 4), []int32{0, 1, 2, 3, 4}, []int64{5, 6, 7, 8, 9})
		}
		if got := s.Value(); got != want {
			t.Errorf("the checksum is %#x, not %#x", got, want)
		}
	}
}

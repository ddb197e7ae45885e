package rowsum

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/coltype"
	"skein/storage/internal/vectortest"
)

func sumOf(v *columnar.Vector, pieces ...[]int32) uint64 {
	s := New(1)
	for _, rows := range pieces {
		s.Add(0, v, rows)
	}
	return s.Value()
}

func TestEqualExactlyForEqualValues(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, dt := range vectortest.EveryType() {
		for range 300 {
			a, b := vectortest.Random(t, rng, dt, 2, 3, 3), vectortest.Random(t, rng, dt, 2, 3, 3)
			difference := vectortest.SameValues(a, b)
			if equal := sumOf(a, []int32{0, 1}) == sumOf(b, []int32{0}, []int32{1}); equal != (difference == nil) {
				t.Fatalf("%s: equal checksums: %t, difference: %v", dt, equal, difference)
			}
		}
	}
}

func TestBufferIsBounded(t *testing.T) {
	const rows = 100_000
	s := New(1)
	s.Add(0, columnar.NewConst(catalog.BigInt, make([]byte, 8), rows), make([]int32, rows))
	if cap(s.buffer) > 2*flushBytes {
		t.Errorf("the buffer has %d bytes", cap(s.buffer))
	}
}

// A release with another checksum would replace good replicas during a rolling upgrade.
func TestDefinitionIsFixed(t *testing.T) {
	for want, types := range map[uint64][]arrow.DataType{
		0xe488c309ad2cc044: slices.DeleteFunc(vectortest.EveryType(), coltype.HasNumeric),
		0xf2893ef71ab09462: vectortest.EveryType(),
	} {
		rng, s := rand.New(rand.NewPCG(1, 2)), New(len(types))
		for i, dt := range types {
			s.Add(i, vectortest.Random(t, rng, dt, 5, 100, 4), []int32{0, 1, 2, 3, 4})
		}
		if got := s.Value(); got != want {
			t.Errorf("the checksum is %#x, not %#x", got, want)
		}
	}
}

package aggregate

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/types/coltype"
)

// Nodes of different releases merge their sketches, so a value must keep its hash.
func TestHashIntegerEqualsHashOfKey(t *testing.T) {
	r, values := rand.New(rand.NewPCG(1, 2)), []int64{0, 1, -1, math.MinInt64, math.MaxInt64}
	for range 1000 {
		values = append(values, int64(r.Uint64()))
	}
	for _, x := range values {
		if key, err := catalog.AppendKeyValue(nil, catalog.BigInt, x); err != nil || hashInteger(x) != xxhash.Sum64(key) {
			t.Fatalf("%d has another hash: %v", x, err)
		}
		f := math.Float64frombits(uint64(x))
		if key, err := catalog.AppendKeyValue(nil, catalog.Double, f); err != nil || hashInteger(coltype.FloatKey(f)) != xxhash.Sum64(key) {
			t.Fatalf("%g has another hash: %v", f, err)
		}
	}
}

func TestSketchesIgnoreDuplicates(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	count := func(s *hyperLogLog) int64 {
		out := &columnar.Vector{Type: catalog.BigInt}
		if err := s.EmitResult(0, 1, out); err != nil {
			t.Fatal(err)
		}
		return columnar.Values[int64](out)[0]
	}
	for _, n := range []int{0, 1, 3, 200, sparseHashes, sparseHashes + 1, listedHashes, 5000} {
		var once, often, merged hyperLogLog
		for _, s := range []*hyperLogLog{&once, &often, &merged} {
			s.acct, s.vals = mem.NewWorkingAccount(nil, "test"), make([][]uint64, 1)
		}
		for i := range n {
			once.add(0, hashInteger(int64(i)))
		}
		for _, i := range r.Perm(7 * n) {
			often.add(0, hashInteger(int64(i%n)))
		}
		merged.merge(columnar.Bytes(often.vals[0]), 0)
		if want := count(&once); count(&often) != want || count(&merged) != want || n <= sparseHashes && want != int64(n) {
			t.Errorf("%d values count as %d, with duplicates as %d, and after a merge as %d", n, want, count(&often), count(&merged))
		}
	}
}

func TestRaiseRegisters(t *testing.T) {
	const levels = 64
	own, other := make([]byte, registers), make([]byte, registers)
	for i := range own {
		own[i], other[i] = byte(i%levels), byte(i/levels%levels)
	}
	raiseRegisters(own, other)
	for i, got := range own {
		if want := max(byte(i%levels), other[i]); got != want {
			t.Fatalf("register %d is %d, want %d", i, got, want)
		}
	}
}

package hll

import (
	"math/rand/v2"
	"testing"
)

func TestCompactKeepsAllRegisters(t *testing.T) {
	var s Sketch
	random := rand.NewPCG(1, 2)
	for n := range 2 * maxSparse {
		if c := Compacted(new(s)); *c.Sketch() != s || n <= maxSparse && c.dense != nil || len(c.sparse) > maxSparse {
			t.Fatalf("%d values give %v", n, c)
		}
		s.Add(random.Uint64())
	}
}

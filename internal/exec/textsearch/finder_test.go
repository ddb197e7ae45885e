package textsearch

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/columnar"
	"skein/internal/exec/kernel"
)

func TestFinderEqualsContains(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func(n int) (text []byte) {
		for range n {
			text = append(text, "aabB"[r.IntN(4)])
		}
		return text
	}
	var s Finder
	for round := range 2000 {
		fold, selects, needles := round%2 == 0, round%3 == 0, make([][]byte, 1+r.IntN(3))
		s.Reset()
		for i := range needles {
			needles[i] = random(MinNeedle + r.IntN(7))
			s.Add(needles[i], fold)
		}
		texts := &columnar.Vector{Len: 1 + r.IntN(130), Data: random(5), Offsets: []int32{5}}
		f := &kernel.Frame{Args: []*columnar.Vector{texts}, N: texts.Len, Out: &columnar.Vector{}}
		var want []int32
		for row := range int32(f.N) {
			text := random(r.IntN(14))
			texts.Data = append(texts.Data, text...)
			texts.Offsets = append(texts.Offsets, int32(len(texts.Data)))
			if selects && row%2 == 1 {
				continue
			} else if selects {
				f.Sel = append(f.Sel, row)
			}
			if slices.ContainsFunc(needles, func(needle []byte) bool {
				return bytes.Contains(text, needle) || fold && bytes.Contains(bytes.ToLower(text), bytes.ToLower(needle))
			}) {
				want = append(want, row)
			}
		}
		if got, ok := s.Rows(f); !ok || !slices.Equal(got, want) {
			t.Fatalf("round %d: %q is in rows %v, want %v", round, needles, got, want)
		}
	}
}

func TestNeedleLeavesACommonPair(t *testing.T) {
	var s Finder
	s.Add([]byte(" deadlock "), false)
	if n := &s.needles[0]; n.index(bytes.Repeat([]byte(" accepted"), 10000)) >= 0 || n.misses > 50 {
		t.Errorf("%d false hits", n.misses)
	}
}

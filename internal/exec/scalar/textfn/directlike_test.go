package textfn

import (
	"math/rand/v2"
	"testing"

	"skein/internal/exec/kernel"
)

func TestDirectLikeEqualsCompiledPattern(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func(pieces ...string) (s []byte) {
		for range r.IntN(6) {
			s = append(s, pieces[r.IntN(len(pieces))]...)
		}
		return s
	}
	var compiled kernel.LikePattern
	for range 100000 {
		text, pattern := random("a", "a", "b", "é", "è", "%", `\`), random("a", "b", "é", "%", "%", "_", `\`)
		if !suitsDirectLike(text, pattern) {
			continue
		}
		if err := compiled.Compile(pattern, '\\'); err != nil || directLike(text, pattern) != compiled.Match(text) {
			t.Fatalf("%q LIKE %q is %t, %v", text, pattern, directLike(text, pattern), err)
		}
	}
}

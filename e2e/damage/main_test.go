// Package damage tests what real nodes do with damaged files. It stops nodes under writes, finds the kinds of file in
// their directories, and damages one file in a copy for each case. One node must be right or loud. One of three must be
// right, and must heal.
//
// The seed and a case's name choose the file and the place. The moment of a kill differs from run to run.
package damage

import (
	"flag"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"testing"

	"skein/e2e/internal/harness"
)

var (
	seed = flag.Uint64("seed", 1, "chooses the damaged files and places")
	all  = flag.Bool("all", false, "try each fault in every cluster scenario, instead of in one")
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// random returns a generator that depends only on the seed and a name.
func random(name string) *rand.Rand {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // never fails
	return rand.New(rand.NewPCG(*seed, h.Sum64()))
}

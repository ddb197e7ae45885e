package writertest

import (
	"flag"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// Check tests a property on a number of cases from a fixed seed. The flags -rapid.checks
// and -rapid.seed override both. It must not run in a parallel test.
func Check(t *testing.T, cases int, property func(*rapid.T)) {
	t.Helper()
	cases = max(cases, 5) // with -short, rapid runs a fifth of them
	for name, value := range map[string]string{"rapid.checks": strconv.Itoa(cases), "rapid.seed": "1", "rapid.nofailfile": "true"} {
		if f := flag.Lookup(name); f.Value.String() == f.DefValue {
			if err := f.Value.Set(value); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = f.Value.Set(f.DefValue) }() // the default is valid
		}
	}
	rapid.Check(t, property)
}

// Command remaining reads the logs of `go test -json` runs with -short, and prints the arguments
// of a `go test` that runs the tests which none of them has passed in full. With it, `.ci/run`
// runs every test at full size without repeating the others.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"slices"
	"strings"

	"skein/internal/testing/testtier"
)

func main() {
	log.SetFlags(0)
	all := coverage{}
	for _, path := range os.Args[1:] {
		f, err := os.Open(path)
		if err != nil {
			log.Fatal(err)
		}
		if err := errors.Join(all.add(f), f.Close()); err != nil {
			log.Fatalf("%s: %v", path, err)
		}
	}
	if len(all) == 0 {
		log.Fatal("the logs have no tests; usage: remaining LOG...")
	}
	fmt.Println(all.arguments())
}

// test is a top-level test.
type test struct{ pkg, name string }

// coverage says of each known test whether some run has passed it in full.
type coverage map[test]bool

// add reads the log of one run.
func (c coverage) add(r io.Reader) error {
	passed, partial := map[test]bool{}, map[test]bool{}
	for events := json.NewDecoder(bufio.NewReader(r)); events.More(); {
		var e struct{ Action, Package, Test, Output string }
		if err := events.Decode(&e); err != nil {
			return err
		}
		if e.Test == "" {
			continue
		}
		name, _, _ := strings.Cut(e.Test, "/")
		t := test{e.Package, name}
		passed[t] = passed[t] || e.Action == "pass" && e.Test == name
		partial[t] = partial[t] || e.Action == "skip" || strings.Contains(e.Output, testtier.ReducedMark)
	}
	for t := range passed {
		c[t] = c[t] || passed[t] && !partial[t]
	}
	return nil
}

// arguments returns a -run flag and the packages. The package with the most tests comes first,
// so that it starts first.
func (c coverage) arguments() string {
	names, counts := map[string]bool{}, map[string]int{}
	for t, full := range c {
		if !full {
			names[t.name] = true
			counts[t.pkg]++
		}
	}
	packages := slices.Sorted(maps.Keys(counts))
	slices.SortStableFunc(packages, func(a, b string) int { return counts[b] - counts[a] })
	return "-run=^(" + strings.Join(slices.Sorted(maps.Keys(names)), "|") + ")$ " + strings.Join(packages, " ")
}

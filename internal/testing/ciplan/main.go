// Command ciplan chooses the slow suites that .ci/run and .ci/full run, from those in .ci/suites.
//
//	ciplan [NAME...]                        the named suites, or all
//	ciplan -commit HASH -budget SECONDS     a landing; the standard input lists the changed files
//
// It prints a line for each suite: its lane, its name, and the arguments of make. A line that starts
// with "incomplete" names a suite of a changed folder that does not fit whole into the budget.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"

	"skein/internal/testing/testtier"
)

func main() {
	log.SetFlags(0)
	commit := flag.String("commit", "", "the commit of a landing")
	budget := flag.Float64("budget", 0, "the seconds that each lane of a landing may take")
	flag.Parse()
	text, err := os.ReadFile(".ci/suites")
	if err != nil {
		log.Fatal(err)
	}
	suites, err := parseSuites(string(text))
	if err != nil {
		log.Fatalf(".ci/suites: %v", err)
	}
	if *commit != "" {
		input, err := io.ReadAll(os.Stdin)
		if err != nil {
			log.Fatal(err)
		}
		changed := strings.Split(string(input), "\n")
		printLanding(os.Stdout, suites, changed, planLanding(suites, changed, *commit, *budget))
		return
	}
	for _, name := range flag.Args() {
		if find(suites, name) == nil {
			log.Fatalf(".ci/suites has no suite %q", name)
		}
	}
	for _, s := range suites {
		if flag.NArg() == 0 || slices.Contains(flag.Args(), s.name) {
			fmt.Println(s.lane, s.name, s.makeArguments)
		}
	}
}

func printLanding(w io.Writer, suites []*suite, changedFiles []string, p plan) {
	for _, s := range suites {
		if len(p[s]) == s.parts {
			fmt.Fprintln(w, s.lane, s.name, s.makeArguments)
			continue
		}
		if len(p[s]) > 0 {
			numbers := strings.ReplaceAll(strings.Trim(fmt.Sprint(slices.Sorted(slices.Values(p[s]))), "[]"), " ", ",")
			fmt.Fprintf(w, "%s %s %s %s=%s/%d\n", s.lane, s.name, s.makeArguments, testtier.PartsVariable, numbers, s.parts)
		}
		if s.covered(changedFiles) > 0 {
			fmt.Fprintln(w, "incomplete", s.name)
		}
	}
}

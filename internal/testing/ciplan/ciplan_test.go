package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const root = "../../.."

func read(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func mustParse(t *testing.T, text string) []*suite {
	suites, err := parseSuites(text)
	if err != nil {
		t.Fatal(err)
	}
	return suites
}

const example = `
a servers 40 4 test-a
    a
b servers 40 4 test-b X=1
    b/sub
    b/file*
c servers 400 40 test-c
d clients 10 1 test-d
`

func TestChangedSuitesRunWholeIfTheyFit(t *testing.T) {
	suites := mustParse(t, example)
	for commit := range 50 {
		changed := []string{"a/x.go", "b/file_test.go"}
		var out strings.Builder
		printLanding(&out, suites, changed, planLanding(suites, changed, fmt.Sprint(commit), 100))
		if !regexp.MustCompile(`^servers a test-a\nservers b test-b X=1\nservers c test-c PARTS=\d+,\d+/40\nclients d test-d\n$`).MatchString(out.String()) {
			t.Fatalf("commit %d:\n%s", commit, &out)
		}
	}
	if suites[0].covered([]string{"ab/x.go"})+suites[1].covered([]string{"b/other.go"}) > 0 {
		t.Error("a suite covers a file outside its folders")
	}
}

func TestChangedSuitesShareTooSmallABudget(t *testing.T) {
	suites, changed := mustParse(t, example), []string{"a/x.go", "b/sub/y.go"}
	p := planLanding(suites, changed, "commit", 50)
	if a, b, c := len(p[suites[0]]), len(p[suites[1]]), len(p[suites[2]]); a != 2 || b != 2 || c != 1 {
		t.Errorf("the suites get %d, %d and %d parts, want 2, 2 and 1", a, b, c)
	}
	var out strings.Builder
	if printLanding(&out, suites, changed, p); !strings.Contains(out.String(), "incomplete a\n") || strings.Contains(out.String(), "incomplete c") {
		t.Errorf("the plan must name what it omits of the changed suites only:\n%s", &out)
	}
}

func TestLongSuiteRunsWhenItsFolderChanges(t *testing.T) {
	suites := mustParse(t, "long servers 95 1 test-long\n    a\nother servers 100 10 test-other\n    b\n")
	if p := planLanding(suites, []string{"a/x.go"}, "commit", 100); len(p[suites[0]]) != 1 || len(p[suites[1]]) != 0 {
		t.Errorf("the suites get the parts %v and %v, want only the first suite", p[suites[0]], p[suites[1]])
	}
}

func TestRotationReachesEveryPartWithinTheBudget(t *testing.T) {
	suites := mustParse(t, read(t, ".ci/suites"))
	budget, _ := strconv.ParseFloat(regexp.MustCompile(`CI_BUDGET:-(\d+)`).FindStringSubmatch(read(t, ".ci/run"))[1], 64)
	reached := map[part]bool{}
	for commit := range 200 {
		seconds := map[string]float64{}
		for s, numbers := range planLanding(suites, nil, fmt.Sprint(commit), budget) {
			seconds[s.lane] += float64(s.seconds*len(numbers)) / float64(s.parts)
			for _, n := range numbers {
				reached[part{suite: s, number: n}] = true
			}
		}
		for _, lane := range lanes {
			if seconds[lane] > budget+1 || seconds[lane] < budget*0.8 {
				t.Fatalf("commit %d: the lane %s takes %.0f of %.0f s", commit, lane, seconds[lane], budget)
			}
		}
	}
	for _, s := range suites {
		for n := 1; n <= s.parts; n++ {
			if !reached[part{suite: s, number: n}] {
				t.Errorf("no landing runs part %d of %s", n, s.name)
			}
		}
	}
}

func TestFoldersOfSuitesExist(t *testing.T) {
	for _, s := range mustParse(t, read(t, ".ci/suites")) {
		for _, folder := range s.folders {
			if found, _ := filepath.Glob(filepath.Join(root, folder)); len(found) == 0 {
				t.Errorf("%s: there is no %s", s.name, folder)
			}
		}
	}
}

// A test target that no suite names would never run in CI.
func TestFullRunsEveryTestTarget(t *testing.T) {
	covered := strings.Fields(`
		test test-e2e test-docs test-slt test-long test-churn test-clients test-postgres test-sso test-python-oldest
		test-write-paths test-last-release`) // Other steps include these.
	for _, s := range mustParse(t, read(t, ".ci/suites")) {
		covered = append(covered, strings.Fields(s.makeArguments)...)
	}
	makefile := read(t, "Makefile")
	targets := regexp.MustCompile(`\btest(-[a-z0-9]+)*\b`).FindAllString(strings.Join(regexp.MustCompile(`(?m)^\.PHONY:.*`).FindAllString(makefile, -1), " "), -1)
	for _, name := range strings.Fields(regexp.MustCompile(`addprefix test-python-,(.*)\)`).FindStringSubmatch(makefile)[1]) {
		targets = append(targets, "test-python-"+name)
	}
	for _, target := range targets {
		if !slices.Contains(covered, target) {
			t.Errorf("add a suite with `make %s` to .ci/suites", target)
		}
	}
}

func FuzzParseSuites(f *testing.F) {
	for _, bad := range []string{" a", "a servers 1 1", "a nowhere 1 1 t", "a servers x 1 t", "a servers 1 0 t", "a servers 1 1 t\na clients 1 1 t"} {
		if _, err := parseSuites(bad); err == nil {
			f.Errorf("%q is accepted", bad)
		}
		f.Add(bad)
	}
	f.Add(example)
	f.Fuzz(func(t *testing.T, text string) {
		suites, _ := parseSuites(text)
		for _, s := range suites {
			if s.parts < 1 || s.makeArguments == "" {
				t.Errorf("accepted %+v", s)
			}
		}
	})
}

package main

import (
	"fmt"
	"strings"
	"testing"

	"skein/internal/testing/testtier"
)

func TestOnlyWholeTestsCountAsPassed(t *testing.T) {
	var log strings.Builder
	for _, event := range []string{
		"a TestWhole/one pass", "a TestWhole pass", "a TestPart/long skip", "a TestPart pass", "a TestSmall/one output", "a TestSmall pass",
		"a TestLong skip", "b TestLong pass", "a TestBroken/one pass", "a TestBroken fail", "a TestHangs run",
	} {
		words, output := strings.Fields(event), ""
		if words[2] == "output" {
			output = "    a_test.go:1: " + testtier.ReducedMark + "\n"
		}
		fmt.Fprintf(&log, `{"Package":%q,"Test":%q,"Action":%q,"Output":%q}`+"\n", words[0], words[1], words[2], output)
	}
	passed, err := passedInFull(strings.NewReader(log.String()), "a")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range strings.Fields("TestWhole TestPart TestSmall TestLong TestBroken TestHangs TestNew") {
		if passed[name] != (name == "TestWhole") {
			t.Errorf("%s: passed in full is %v", name, passed[name])
		}
	}
	if _, err := passedInFull(strings.NewReader(`{"Test":`), "a"); err == nil {
		t.Error("a truncated log is accepted")
	}
}

func TestRunAndSkipSelectTests(t *testing.T) {
	for args, want := range map[string]string{
		"-test.v=true":                  "TestA TestAB FuzzB",
		"-test.run=B":                   "TestAB FuzzB",
		"-test.run=^Test -test.skip=B$": "TestA",
	} {
		got, err := matching(strings.Fields("TestA TestAB BenchmarkB FuzzB"), strings.Fields(args))
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s selects %v, %v; want %s", args, got, err, want)
		}
	}
	if _, err := matching(nil, []string{"-test.run=TestA/one"}); err == nil {
		t.Error("a pattern for subtests is accepted, and would be widened")
	}
}

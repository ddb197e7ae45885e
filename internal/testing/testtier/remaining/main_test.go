package main

import (
	"fmt"
	"strings"
	"testing"

	"skein/internal/testing/testtier"
)

func TestRemainingTests(t *testing.T) {
	all := coverage{}
	for _, run := range [][]string{{
		"a TestWhole pass", "a TestPart/long skip", "a TestPart pass", "a TestSmall/one output", "a TestSmall pass",
		"a TestLong skip", "b TestLong skip", "b TestBroken/one pass", "b TestBroken fail", "b TestHangs run", "b TestRaced skip", "c TestPart pass",
	}, {
		"a TestLong pass", "a TestWhole skip", "b TestRaced pass",
	}} {
		var log strings.Builder
		for _, event := range run {
			words, output := strings.Fields(event), ""
			if words[2] == "output" {
				output = "    a_test.go:1: " + testtier.ReducedMark + "\n"
			}
			fmt.Fprintf(&log, `{"Package":%q,"Test":%q,"Action":%q,"Output":%q}`+"\n", words[0], words[1], words[2], output)
		}
		if err := all.add(strings.NewReader(log.String())); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := all.arguments(), "-run=^(TestBroken|TestHangs|TestLong|TestPart|TestSmall)$ b a"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if err := all.add(strings.NewReader(`{"Test":`)); err == nil {
		t.Error("a truncated log is accepted")
	}
}

package main

import (
	"strings"
	"testing"
)

func TestParseSummary(t *testing.T) {
	const failures = "number of failed transactions: 0 (0.000%)\n"
	const out = "duration: 3 s\nnumber of transactions actually processed: 522\n" + failures +
		"latency average = 45.911 ms\ntps = 174.250000 (without initial connection time)\n"
	for _, good := range []string{out, strings.Replace(out, failures, "", 1)} {
		if got, err := parseSummary(good); err != nil || got != (summary{522, 174.25}) {
			t.Errorf("got %v, %v for %q", got, err, good)
		}
	}
	for from, to := range map[string]string{"0 (0.000%)": "10 (1.880%)", "522": "0", "tps": "rate", "174.": "1.7.", out: ""} {
		if _, err := parseSummary(strings.Replace(out, from, to, 1)); err == nil {
			t.Errorf("no error with %q in place of %q", to, from)
		}
	}
}

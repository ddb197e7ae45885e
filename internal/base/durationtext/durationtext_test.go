package durationtext

import "testing"

func TestCheckUnits(t *testing.T) {
	for ambiguous, texts := range map[bool][]string{
		true: {"1M", " 6 M ", "1.5M", "@ 10M", "1Y6M", "1y6m", "1M15D", "2m 1w", "1M 12h", "1M 12:00"},
		false: {
			"", "M", "1m", "0M", "1H30M", "1M30S", "1d 30M", "1d30m", "1 mon 5M", "P1M", " pT1M",
			"1 MONTH", "1MIN", "5MS", "7D", "1y", "1h0m0s",
		},
	} {
		for _, text := range texts {
			if err := CheckUnits(text); (err != nil) != ambiguous {
				t.Errorf("%q gives %v", text, err)
			}
		}
	}
}

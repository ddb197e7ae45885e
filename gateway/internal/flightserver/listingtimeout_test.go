package flightserver

import (
	"testing"
	"time"
)

func TestTimeoutReturns(t *testing.T) {
	var p listingTimeouts
	now := time.Unix(0, 0)
	for _, want := range []time.Duration{unnamedListingTime, lateListingTime, unnamedListingTime} {
		if got := p.limit("slow", now); got != want || p.limit("other", now) != unnamedListingTime {
			t.Fatalf("at %v: %v, want %v for the slow catalog only", now, got, want)
		}
		p.exceeded("slow", want, now)
		now = now.Add(latePeriod / 2)
	}
}

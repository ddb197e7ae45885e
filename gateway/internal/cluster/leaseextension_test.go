package cluster

import (
	"testing"
	"time"
)

func TestOnlySteadyQueriesExtendTheLease(t *testing.T) {
	for name, c := range map[string]struct {
		renewalsPerPlan, renewalsPerChange uint64
		want                               time.Duration
	}{
		"a dashboard": {2, 1000, maxExtension},
		"a person":    {60, 1000, 0},
		"a migration": {1, steadyRenewals, 0},
	} {
		var e leaseExtension
		var longest time.Duration
		for n := range uint64(900) {
			longest = max(longest, e.next(time.Duration(n)*metadataLease/2, n/c.renewalsPerChange, n/c.renewalsPerPlan))
		}
		if longest != c.want {
			t.Errorf("%s gets up to %s, want %s", name, longest, c.want)
		}
	}
}

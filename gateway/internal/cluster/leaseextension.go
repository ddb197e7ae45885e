package cluster

import "time"

const (
	// A renewal extends the lease by a further extensionStep, up to maxExtension, if a plan has begun since the last one.
	extensionStep = 20 * time.Millisecond
	maxExtension  = 180 * time.Millisecond
	// steadyRenewals is how many such renewals come before the first step.
	steadyRenewals = 8
	// extensionLife is the pause between two plans that ends the extension.
	extensionLife = time.Second
)

// leaseExtension lengthens the metadata lease under a steady stream of queries, whose renewals would otherwise make every
// worker sync its log 40 times a second. The next change of the metadata waits longer in exchange. Occasional queries,
// and scripts that often change the metadata, keep the short lease.
//
// Other gateways need not know the extension. The catalog is closed further ahead by the same time, so a later change
// commits above the lease's end, and AwaitLeases waits until the clocks have passed that commit.
type leaseExtension struct {
	version, plans uint64        // at the last renewal
	used           time.Duration // the time of the last renewal that followed a new plan
	renewals       int           // of that kind, without a pause or a new version
}

// next returns the extension of a renewal. plans counts those that have begun so far.
func (e *leaseExtension) next(now time.Duration, version, plans uint64) time.Duration {
	if version != e.version || now-e.used > extensionLife {
		e.version, e.renewals = version, 0
	}
	if plans != e.plans {
		e.plans, e.used, e.renewals = plans, now, e.renewals+1
	}
	return min(time.Duration(max(e.renewals-steadyRenewals, 0))*extensionStep, maxExtension)
}

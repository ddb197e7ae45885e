// Package walltime is the time of day by which the nodes of a cluster agree.
//
// The wall clock of one machine may be wrong by any amount. A time that is stored, sent to another node, or compared
// with such a time must therefore come from this package, and not from time.Now. Durations within one process need
// nothing of it, because package time measures those with the monotonic clock.
//
// A process that is no node of a cluster, or has not heard from it yet, gets the time of its own machine. Code that
// deletes data by age must not accept that, and asks its node's hlc.Clock instead.
package walltime

import (
	"sync/atomic"
	"time"
)

// Source returns the cluster's time, or false if that is not known.
type Source func() (time.Time, bool)

var source atomic.Pointer[Source]

// Follow makes the process use a source, until stop is called.
func Follow(s Source) (stop func()) {
	source.Store(&s)
	return func() { source.CompareAndSwap(&s, nil) }
}

// Now returns the time of day. It has no monotonic reading, so it can go back.
func Now() time.Time {
	if s := source.Load(); s != nil {
		if now, known := (*s)(); known {
			return now
		}
	}
	return time.Now().Round(0)
}

// Since returns the age of a stored or received time.
func Since(t time.Time) time.Duration { return Now().Sub(t) }

// Until returns the rest until a stored or received time.
func Until(t time.Time) time.Duration { return t.Sub(Now()) }

// MaxLead is how far timestamps may be ahead of the time of day and still stand for it. Leases put them ahead by a
// fraction of a second. A greater lead remains from a clock that was set back.
const MaxLead = 3 * time.Second

// IsFarAhead reports whether the time of a new timestamp cannot stand for the time of day.
func IsFarAhead(t time.Time) bool { return Until(t) > MaxLead }

// Of returns the time of day for a recent result of time.Now.
func Of(local time.Time) time.Time { return local.Round(0).Add(correction()) }

// Local returns what time.Now reads at a time of day.
func Local(t time.Time) time.Time { return t.Add(-correction()) }

// correction returns how far the time of day is ahead of the machine's clock. It is 0 unless that clock is wrong.
func correction() time.Duration {
	const unnoticed = 100 * time.Millisecond // The process may lose its processor between the two readings.
	if d := Now().Sub(time.Now().Round(0)); d.Abs() > unnoticed {
		return d
	}
	return 0
}

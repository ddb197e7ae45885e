package syncutil

import "time"

var origin = time.Now()

// SteadyNanos is like time.Now().UnixNano(), but no step of the wall clock affects it. It is for the times that one process
// keeps in atomic integers.
func SteadyNanos() int64 { return SteadyNanosAt(time.Now()) }

// SteadyNanosAt is SteadyNanos at a result of time.Now.
func SteadyNanosAt(t time.Time) int64 { return origin.UnixNano() + int64(t.Sub(origin)) }

// SteadySince returns the time since a result of SteadyNanos.
func SteadySince(nanos int64) time.Duration { return time.Duration(SteadyNanos() - nanos) }

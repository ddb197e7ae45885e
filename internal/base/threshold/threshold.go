// Package threshold holds every size at which the planner or an operator switches to another algorithm.
//
// A threshold may change speed and memory, but never a result. Tests shrink all of them, and so reach every algorithm
// with a few rows. A limit that causes an error for users does not belong here.
package threshold

import (
	"os"
	"sync/atomic"
)

// Variable names the environment variable that shrinks the thresholds of a process, if its value is "smallest".
const Variable = "SKEIN_TEST_THRESHOLDS"

var shrunk atomic.Bool

func init() { shrunk.Store(os.Getenv(Variable) == "smallest") }

// Size is a threshold, with its usual value and the smallest one at which the product works.
type Size struct{ usual, smallest int }

// Int returns the value in force. Read it once per operator or plan, and not per row.
func (s Size) Int() int {
	if shrunk.Load() {
		return s.smallest
	}
	return s.usual
}

// Uint is Int for comparisons with estimates.
func (s Size) Uint() uint64 { return uint64(s.Int()) }

// Float is Int for comparisons with shares and costs.
func (s Size) Float() float64 { return float64(s.Int()) }

// Shrunk reports whether the thresholds are at their smallest.
func Shrunk() bool { return shrunk.Load() }

// Shrink sets all thresholds to their smallest until restore is called. No query may run during either call.
func Shrink() (restore func()) {
	was := shrunk.Swap(true)
	return func() { shrunk.Store(was) }
}

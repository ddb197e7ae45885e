// Package shiftedclock lets a test set the wall clock of one process, also while that runs.
//
// A program that imports the package reads the integer in the file that Variable names: see package sharedint. That is the
// offset of its wall clock in nanoseconds, or from Stopped on, the Unix time in nanoseconds at which the clock stands. The
// monotonic clock is unchanged, as when NTP steps a machine's clock.
//
// The package replaces the function through which Go's runtime reads the clocks, so it affects every time.Now, also those
// of libraries. It does nothing except on Linux with amd64.
package shiftedclock

// Variable is the name of the environment variable.
const Variable = "SHIFTED_CLOCK"

// Stopped is the least value that stands for a time, and not for an offset.
const Stopped = 1_000_000_000_000_000_000

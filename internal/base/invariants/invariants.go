// Package invariants lets code assert what must always hold, in the builds that tests use.
//
// The build tag "assertions" sets Enabled. Without it, the compiler removes a check of this form:
//
//	if invariants.Enabled && next <= last {
//		invariants.Violated("entry %d is applied after entry %d", next, last)
//	}
//
// An assertion finds a bug in Skein. Bad input and damaged files must get an error in every build.
// The tag is not "invariants", because Pebble uses that name for its own slow checks.
package invariants

import (
	"fmt"
	"os"
	"runtime/debug"
)

// Prefix begins the line that Violated prints, so that a test can find it in a node's log.
const Prefix = "invariant violated: "

// exitCode is EX_SOFTWARE of sysexits.h.
const exitCode = 70

// Violated prints a message with the stack, and ends the process. It does not panic, because a
// server recovers from the panic of a statement, and a test could then take it for an expected error.
func Violated(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s%s\n%s", Prefix, fmt.Sprintf(format, args...), debug.Stack())
	os.Exit(exitCode)
}

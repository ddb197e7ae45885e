package execerr

import (
	"runtime"
	"runtime/debug"
	"strings"

	"skein/sqlstate"
)

// Guard runs f and converts a panic or memory fault to an internal error (XX000). The
// message includes doing and the operator that panicked.
func Guard(doing string, f func() error) (err error) {
	// An unreadable page of a mapped file causes a fault, which must become a recoverable panic.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			where := ""
			if op := panickedOperator(); op != "" {
				where = " in the operator " + op
			}
			err = sqlstate.New(sqlstate.InternalError, "internal error while %s%s: %v", doing, where, r).
				WithDetail("%s", debug.Stack())
		}
	}()
	return f()
}

// panickedOperator names the innermost operator on the stack of a panic: the
// type, without Op, whose Next or other method was running.
func panickedOperator() string {
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])
	for {
		frame, more := frames.Next()
		pkg, method, _ := strings.Cut(frame.Function, ".(*")
		inEngine := strings.Contains(pkg+"/", "/exec/") // exec, or a package below internal/exec
		if name, _, ok := strings.Cut(method, "Op)."); ok && inEngine && name != "root" {
			return name
		}
		if !more {
			return ""
		}
	}
}

//go:build !linux

package transport

import "syscall"

// setUserTimeout is left to the system where it has no option for it.
func setUserTimeout(_, _ string, _ syscall.RawConn) error { return nil }

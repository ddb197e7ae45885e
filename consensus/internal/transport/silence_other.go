//go:build !linux

package transport

import "syscall"

// boundSilence is left to the system where it has no option for it.
func boundSilence(_, _ string, _ syscall.RawConn) error { return nil }

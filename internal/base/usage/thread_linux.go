package usage

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// readThread reads the CPU clock of the calling thread. The call cannot block or fail.
func readThread() reading {
	var t unix.Timespec
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_THREAD_CPUTIME_ID, uintptr(unsafe.Pointer(&t)), 0)
	return reading{thread: unix.Gettid(), cpu: time.Duration(t.Nano())}
}

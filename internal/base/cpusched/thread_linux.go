package cpusched

import "syscall"

// YieldThread implements Runtime. The call cannot fail.
func (*goRuntime) YieldThread() { _, _, _ = syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) }

package harness

import (
	"os"
	"syscall"
	"time"
)

// coverageTimeout bounds the wait for a process that cannot save its counters, such as one with a frozen disk.
const coverageTimeout = 2 * time.Second

// saveCoverage lets a process save its coverage counters, which a kill would lose. The process then kills itself.
// It does nothing unless the tests measure coverage.
func (p *Process) saveCoverage() {
	if os.Getenv("GOCOVERDIR") == "" || p.Cmd.Path != Binary {
		return
	}
	_ = p.Cmd.Process.Signal(syscall.SIGUSR2) // It may have ended already.
	select {
	case <-p.Exited:
	case <-time.After(coverageTimeout):
	}
}

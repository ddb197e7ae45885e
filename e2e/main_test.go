package e2e

import (
	"os"
	"testing"

	"skein/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == turnedWorker {
		os.Exit(runSteeredWorker(os.Args[2], os.Args[3:], turnClock))
	}
	if len(os.Args) > 2 && os.Args[1] == fakeDiskWorker {
		os.Exit(runSteeredWorker(os.Args[2], os.Args[3:], fakeDisk))
	}
	os.Exit(harness.Main(m))
}

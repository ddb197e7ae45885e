package e2e

import (
	"os"
	"testing"

	"skein/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == turnedWorker {
		os.Exit(runTurnedWorker(os.Args[2], os.Args[3:]))
	}
	os.Exit(harness.Main(m))
}

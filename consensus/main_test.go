package consensus

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"skein/internal/testing/testtier"
)

// TestMain fails the package if goroutines are left when all tests are done.
func TestMain(m *testing.M) {
	if work := os.Getenv(childEnv); work != "" {
		os.Exit(runChild(work))
	}
	if os.Getenv(powerNodeEnv) != "" {
		servePowerNode()
		return
	}
	testtier.SetParallel(5)
	goleak.VerifyTestMain(m)
}

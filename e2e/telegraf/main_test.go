// Package telegraf lets Telegraf's PostgreSQL output write the same seeded metrics to Skein and to a scratch
// PostgreSQL, and compares the tables. `make test-telegraf` runs it.
package telegraf

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"skein/e2e/internal/harness"
)

// agentProgram is the build of the folder agent.
var agentProgram = os.Getenv("E2E_TELEGRAF")

var seed = flag.Uint64("seed", 1, "seed of the metrics")

func TestMain(m *testing.M) {
	if agentProgram == "" {
		fmt.Println("skipped: run make test-telegraf")
		return
	}
	os.Exit(harness.Main(m))
}

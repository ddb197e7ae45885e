// Package debezium tests `skein consume` behind Debezium's connector for PostgreSQL. `make test-debezium` runs it.
// A seeded workload changes a scratch PostgreSQL, and each table in Skein must then equal its source.
package debezium

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/kafkatest"
)

var (
	brokerJars  = kafkatest.Jars(os.Getenv("E2E_KAFKA"))
	connectJars = kafkatest.Jars(os.Getenv("E2E_DEBEZIUM"))

	seed    = flag.Uint64("seed", 1, "seed of the workload")
	changes = flag.Int("changes", 100, "changes of each table in each phase of the workload")
)

func TestMain(m *testing.M) {
	if connectJars == "" {
		fmt.Println("skipped: run make test-debezium")
		return
	}
	os.Exit(harness.Main(m))
}

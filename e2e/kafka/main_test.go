// Package kafka tests `skein consume` against Apache Kafka's broker and tools. `make test-kafka` runs it.
// The tests in e2e/consume use a fake, and need no other program.
package kafka

import (
	"context"
	"fmt"
	"os"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/kafkatest"
)

// Without the jars the tests are skipped.
var jars = kafkatest.Jars(os.Getenv("E2E_KAFKA"))

// broker serves all tests, each with its own topic. A test that kills it must not be parallel.
var broker *kafkatest.Broker

func TestMain(m *testing.M) {
	if jars == "" {
		fmt.Println("skipped: run make test-kafka")
		return
	}
	if err := runWithBroker(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runWithBroker(m *testing.M) error {
	dir, err := os.MkdirTemp("", "skein-kafka-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if broker, err = kafkatest.Start(context.Background(), jars, dir); err != nil {
		return err
	}
	defer broker.Kill()
	if harness.Main(m) != 0 {
		return fmt.Errorf("the broker's log:\n%s", broker.Log())
	}
	return nil
}

package views

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// database is one node or a cluster.
type database struct {
	address string
	crash   func(*rand.Rand) // kills a process, and waits until it is back
	schemas int
}

func startNode(t *testing.T) *database {
	data, address := t.TempDir(), harness.FreePorts(t, 1)[0]
	server := harness.StartDev(t, data, "--flight", address)
	return &database{address: address, crash: func(*rand.Rand) {
		server.Kill()
		server = harness.StartDev(t, data, "--flight", address)
	}}
}

func startCluster(t *testing.T) *database {
	c := harness.StartCluster(t)
	c.AwaitAll()
	harness.AwaitNodes(t, harness.Dial(t, c.Flight), harness.Workers)
	return &database{address: c.Flight, crash: func(rng *rand.Rand) {
		if i := rng.IntN(2 * harness.Workers); i < harness.Workers {
			c.Workers[i].Kill()
			c.StartWorker(i)
		} else {
			c.Gateways[0].Kill()
			c.StartGateway(0)
		}
		c.AwaitAll()
	}}
}

// session returns errors instead of ending the test, so that a failure can be shrunk.
type session struct{ *client.Client }

func (s session) exec(statement string) error {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
	defer cancel()
	if _, err := s.Exec(ctx, statement); err != nil {
		return fmt.Errorf("%s: %w", statement, err)
	}
	return nil
}

// rows returns sorted lines of CSV.
func (s session) rows(query string) ([]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
	defer cancel()
	rows, err := harness.Query(ctx, s.Client, query)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", query, err)
	}
	slices.Sort(rows)
	return rows, nil
}

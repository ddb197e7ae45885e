package e2e

import (
	"context"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v5"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// anyGateway is a client that has several gateways to go to: when the one it uses
// is away it repeats the statement at the next one, as a client library with a
// list of addresses does. It belongs to one goroutine.
type anyGateway struct {
	clients []*client.Client
	at      int
	moves   int // how often it went to another gateway
}

func dialAny(f *harness.Cluster, first int) *anyGateway {
	g := &anyGateway{at: first % len(f.Flights)}
	for _, address := range f.Flights {
		g.clients = append(g.clients, harness.Dial(f.T, address))
	}
	return g
}

// do runs a statement that may be run twice, at another gateway if the first one is
// away: nobody answers, or it says that it is stopping.
func (g *anyGateway) do(ctx context.Context, f func(context.Context, *client.Client) error) error {
	pause := &backoff.ExponentialBackOff{InitialInterval: time.Millisecond, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: time.Second}
	pause.Reset()
	for end := time.Now().Add(gatewayTimeout); ; {
		err := f(ctx, g.clients[g.at])
		if err == nil || harness.SQLState(err) != "" || ctx.Err() != nil {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("no gateway answers: %w", err)
		}
		g.at = (g.at + 1) % len(g.clients)
		g.moves++
		timer := time.NewTimer(pause.NextBackOff())
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return err
		}
	}
}

// gatewayTimeout is for how long a client looks for a gateway that answers: its
// connections wait a little, too, before they try a gateway again that was away.
const gatewayTimeout = 10 * time.Second

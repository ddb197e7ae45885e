// Package sessions tests Flight sessions under restarts and moves between gateways, against a seeded model.
package sessions

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

var (
	seed   = flag.Uint64("seed", 1, "the seed of the model")
	rounds = flag.Int("rounds", 8, "the number of restarts in the long tests")
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func TestGoClients(t *testing.T) {
	testtier.Sequential(t)
	runModel(t, goDrivers(), "", 2)
}

func TestDrivers(t *testing.T) {
	testtier.LongSequential(t)
	drivers := append(goDrivers(), otherDrivers(t)...)
	t.Run("anonymous", func(t *testing.T) { runModel(t, drivers, "", *rounds) })
	t.Run("login", func(t *testing.T) { runModel(t, drivers, "ann", *rounds) })
}

// startCluster starts two gateways, which require a login if there is a user.
func startCluster(t *testing.T, drivers []driver, user string) *harness.Cluster {
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 2)
	for i := range c.GatewayArgs {
		c.GatewayArgs[i] = append(c.GatewayArgs[i], "--grace", "1s")
	}
	c.StartAll()
	c.AwaitAll()
	admin := harness.Dial(t, c.Flight)
	harness.MustExec(t, admin, "CREATE SCHEMA other; CREATE ROLE deputy SUPERUSER; CREATE USER ann SUPERUSER PASSWORD '"+password+"'")
	for _, d := range drivers {
		harness.MustExec(t, admin, fmt.Sprintf("CREATE TABLE %s (v text); CREATE TABLE other.%[1]s (v text)", d.name))
	}
	for i := 0; user != "" && i < len(c.Gateways); i++ {
		c.GatewayArgs[i] = append(c.GatewayArgs[i], "--auth", "users")
		restart(c, i, true)
	}
	return c
}

func restart(c *harness.Cluster, gateway int, kill bool) {
	if kill {
		c.Gateways[gateway].Kill()
	} else {
		c.Gateways[gateway].Stop()
	}
	c.StartGateway(gateway)
	c.AwaitGateway(gateway)
}

func runModel(t *testing.T, drivers []driver, user string, restarts int) {
	c, random := startCluster(t, drivers, user), rand.New(rand.NewPCG(*seed, uint64(len(user))))
	var models []*model
	for _, d := range drivers {
		b := startBalancer(t, c.Flights)
		own := rand.New(rand.NewPCG(random.Uint64(), 0))
		models = append(models, &model{driver: d, balancer: b, run: d.connect(t, b.address, user), random: own})
	}
	for round := range restarts + 1 {
		if gateway, kill := random.IntN(2), round%2 == 1; round > 0 {
			restart(c, gateway, kill)
			for _, m := range models {
				m.restarted(gateway, kill)
			}
		}
		var clients sync.WaitGroup
		for _, m := range models {
			clients.Go(func() {
				if m.calls && round == restarts*2/3 {
					m.turnAutocommitOff()
				}
				for i := 0; i < 20 && m.failure == nil; i++ {
					m.step()
				}
			})
		}
		clients.Wait()
	}
	var access client.Access
	if user != "" {
		access.User, access.Password = user, password
	}
	for _, m := range models {
		m.checkRows(harness.Context(t), harness.DialAs(t, c.Flight, access))
		if t.Logf("%s: %d losses, %d rows", m.driver.name, m.losses, len(m.committed)); m.failure != nil {
			t.Errorf("seed %d: %v", *seed, m.failure)
		}
	}
}

func (m *model) checkRows(ctx context.Context, c *client.Client) {
	got, err := harness.Query(ctx, c,
		fmt.Sprintf("SELECT 'false ' || v FROM %s UNION ALL SELECT 'true ' || v FROM other.%[1]s", m.driver.name))
	slices.Sort(got)
	if slices.Sort(m.committed); err != nil || !slices.Equal(got, m.committed) {
		m.fail("the rows are %q, %v, want %q", got, err, m.committed)
	}
}

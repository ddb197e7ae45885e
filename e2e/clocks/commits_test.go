package clocks

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// order commits an order with its item, and reports whether that was acknowledged.
func order(ctx context.Context, c *client.Client, id int) error {
	for _, statement := range []string{"BEGIN", fmt.Sprintf("INSERT INTO orders VALUES (%d)", id), fmt.Sprintf("INSERT INTO items VALUES (%d)", id), "COMMIT"} {
		if _, err := c.Exec(ctx, statement); err != nil {
			_, _ = c.Exec(ctx, "ROLLBACK") // The caller has the first error.
			return err
		}
	}
	return nil
}

func createShop(l *lab) {
	l.exec("CREATE TABLE orders (id int PRIMARY KEY)", "CREATE TABLE items (id int PRIMARY KEY)")
}

const countShop = "SELECT (SELECT count(*) FROM orders), (SELECT count(*) FROM items)"

func TestCommitIsWholeBesideAWrongClock(t *testing.T) {
	l, orders := startLab(t), 0
	createShop(l)
	for _, offset := range []time.Duration{15 * time.Second, -15 * time.Second, year, -year} {
		l.lead("orders", 0)
		l.lead("items", 1)
		l.workers[1].Set(offset)
		commit := func() {
			orders++
			harness.NoError(t, order(harness.Context(t), l.first, orders))
			harness.ExpectRows(t, l.second, countShop, fmt.Sprintf("%d,%[1]d", orders))
		}
		for range 5 { // The worker still leads.
			commit()
		}
		awaitHealth(t, l.second, `^clocks warning Wrong clock: node 2 is .* (ahead|behind)\.$`)
		awaitHealth(t, l.second, `^workers warning .*Withdrawn: node 2\.`)
		harness.Until(t, l.first, "SELECT leader_node <> 2 FROM skein.tablets WHERE table_name = 'items'", "true")
		commit()
		expectTrueTime(t, l.first)

		l.workers[1].Set(0)
		awaitHealth(t, l.second, `^clocks ok`)
		awaitHealth(t, l.second, `^workers ok`)
	}
}

func TestWhatOneReadHasSeenTheNextSees(t *testing.T) {
	l := startLab(t)
	l.exec("CREATE TABLE counter (id int PRIMARY KEY, n int)", "INSERT INTO counter VALUES (1, 0)")
	writer, n := harness.Dial(t, l.Flights[0]), 0
	for name, clock := range map[string]*harness.Clock{"a gateway": l.gateways[0], "the leader": l.workers[0]} {
		clock.Set(50 * time.Millisecond)
		for round := range 20 {
			l.lead("counter", round%2) // After a transfer, a commit lies above the former leader's lease.
			query := []string{"SELECT n FROM counter WHERE id = 1", "SELECT sum(n) FROM counter"}[round/2%2]
			read := func(c *client.Client) int {
				got, err := strconv.Atoi(value(t, c, query))
				harness.NoError(t, err)
				return got
			}
			n++
			written := make(chan error, 1)
			go func() {
				_, err := writer.Exec(harness.Context(t), "UPDATE counter SET n = n + 1 WHERE id = 1")
				written <- err
			}()
			for read(l.first) < n && len(written) == 0 {
			}
			if first, second := read(l.first), read(l.second); first > second {
				t.Errorf("%s is ahead: %s returns %d, and then %d through the other gateway", name, query, first, second)
			}
			harness.NoError(t, <-written)
		}
		clock.Set(0)
	}
}

func TestGatewayWithAWrongClockWithdraws(t *testing.T) {
	l := startLab(t)
	l.exec("CREATE TABLE notes (id int PRIMARY KEY)", "INSERT INTO notes VALUES (1), (2), (3)")
	health := l.Healths[len(l.Workers)+1]
	for i, offset := range []time.Duration{-30 * time.Second, year} {
		l.Gateways[1].Kill()
		l.gateways[1].Set(offset)
		l.startGateway(1)
		harness.AwaitListener(t, l.Flights[1])
		wrong := harness.Dial(t, l.Flights[1])
		l.exec(fmt.Sprint("DELETE FROM notes WHERE id = ", i+1))
		harness.ExpectAnswer(t, wrong, "SELECT count(*) FROM notes", fmt.Sprint(2-i))
		expectTrueTime(t, wrong)

		harness.AwaitUnready(t, health, "has withdrawn, because its clock is off")
		awaitHealth(t, wrong, `^clocks warning Wrong clock: this gateway is`)
		awaitHealth(t, l.first, `^clocks warning Wrong clock: the gateway at `)
		l.gateways[1].Set(0)
		harness.AwaitReady(t, health)
		awaitHealth(t, l.first, `^clocks ok`)
	}
}

// With a secret, every request has an envelope that expires, also the first one of a node.
func TestClusterIsFoundedBesideWrongClocks(t *testing.T) {
	t.Setenv("SKEIN_CLUSTER_SECRET", "only-for-this-test-run")
	for _, offset := range []time.Duration{year, -year} {
		t.Run(offset.String(), func(t *testing.T) {
			l := planLab(t, *release)
			l.workers[0].Set(offset)
			l.gateways[1].Set(-offset)
			if offset < 0 {
				l.startFirstWorkerLast()
			} else {
				l.start()
			}
			createShop(l)
			harness.NoError(t, order(harness.Context(t), l.second, 1))
			harness.ExpectRows(t, l.first, countShop, "1,1")
			expectTrueTime(t, l.second)
			awaitHealth(t, l.first, `^clocks warning Wrong clock: node 1 is 365 days \w+; the gateway at \S+ is 365 days \w+\.$`)

			l.Workers[2].Kill() // The right clock and the wrong one are left.
			harness.Eventually(t, "a commit", func(ctx context.Context) error {
				_, err := l.first.Exec(ctx, "INSERT INTO orders VALUES (2) ON CONFLICT DO NOTHING")
				return err
			})
			awaitHealth(t, l.first, `^clocks critical .*No majority of the workers agrees`)
			expectTrueTime(t, l.first)
		})
	}
}

//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

const accounts, openingBalance = 100, 1000

// bank has a teller on each gateway, who moves money between accounts. The dashboards check the total.
type bank struct {
	cluster  *cluster
	counters []*commitCounter // by gateway
	tellers  []*workload      // by gateway
}

func createBank(c *cluster) *bank {
	c.exec("CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL) PARTITION BY HASH (id) WITH (tablets = 3)",
		fmt.Sprintf("INSERT INTO accounts SELECT i, %d FROM range(%d) r (i)", openingBalance, accounts))
	b := &bank{cluster: c}
	for i := range c.gateways {
		b.counters = append(b.counters, newCommitCounter(c, fmt.Sprint("teller", i+1)))
	}
	return b
}

func (b *bank) run(l *load) {
	gateways := b.cluster.gateways
	for i, dial := range []dialer{gateways[0].overFlight, gateways[1].overPostgres} {
		teller := &workload{name: b.counters[i].writer, pace: time.Second, dial: dial, step: transfer(b.counters[i])}
		b.tellers = append(b.tellers, teller)
		l.start(teller)
	}
}

// transfer locks the lower account first, so a deadlock would be a false one.
func transfer(counter *commitCounter) step {
	return func(ctx context.Context, s *session, random *rand.Rand) error {
		const change = "UPDATE accounts SET balance = balance + (%d) WHERE id = %d"
		pair, amount := random.Perm(accounts)[:2], random.IntN(101)-50
		isolation := []string{"READ COMMITTED", "REPEATABLE READ"}[random.IntN(2)]
		return counter.transact(ctx, s, isolation, func() error {
			return s.exec(ctx, fmt.Sprintf(change, amount, min(pair[0], pair[1])), fmt.Sprintf(change, -amount, max(pair[0], pair[1])))
		})
	}
}

func (b *bank) check() {
	for _, counter := range b.counters {
		counter.check(b.cluster)
	}
}

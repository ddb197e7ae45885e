//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

// invariant is a query whose only row is the same in every snapshot.
type invariant struct{ query, want string }

// invariants returns the queries of a dashboard that shows one tenant.
func invariants(tenant int) []invariant {
	top := func(table string) string {
		return fmt.Sprintf("(SELECT * FROM %s WHERE tenant = %d ORDER BY score DESC, id LIMIT 10)", table, tenant)
	}
	difference := func(a, b string) string {
		return fmt.Sprintf("SELECT count(*) FROM ((%s EXCEPT ALL %s) UNION ALL (%[2]s EXCEPT ALL %[1]s)) d", a, b)
	}
	return []invariant{
		{"SELECT count(*), count(DISTINCT id), sum(balance) FROM accounts", fmt.Sprintf("%d,%[1]d,%d", accounts, accounts*openingBalance)},
		{difference("TABLE sorted", "TABLE unsorted"), "0"},
		{difference(top("sorted"), top("unsorted")), "0"},
		// A routine commits each issued item together with its count, and nothing of a failed block.
		{fmt.Sprintf(`SELECT count(*) FROM (SELECT owner, sum(n) AS total, sum(n) FILTER (WHERE place = 'issued') AS issued FROM stock GROUP BY 1) s
			JOIN commits c ON c.writer = s.owner WHERE total = %d AND issued = c.n`, stockTotal), "2"},
		// Write skew would leave a team with no doctor, or with three.
		{"SELECT count(*) FROM (SELECT team FROM on_call GROUP BY 1 HAVING count(*) <= 2) t", fmt.Sprint(teams)},
		// The mirror shows whole transactions.
		{"SELECT count(*), sum(amount) - (SELECT sum(spent) FROM customers) FROM orders", fmt.Sprintf("%d,0.00", orders)},
		{"SELECT sum(n) FROM sales", fmt.Sprint(orders)},
		// The consumer commits each record once, together with its offset.
		{`SELECT count(*) FROM (SELECT part, max(seq) AS newest, count(*) - count(DISTINCT seq) AS repeated FROM events GROUP BY 1) e
			JOIN skein_offsets_events o ON o.partition = e.part WHERE repeated > 0 OR newest + 1 <> next_offset`, "0"},
		// The rollup has the offsets from 0 to n - 1 of each partition, although most rows have expired.
		{"SELECT count(*) FROM (SELECT part FROM event_rollup GROUP BY 1 HAVING 2 * sum(seqs) <> sum(n) * (sum(n) - 1)) r", "0"},
	}
}

// runDashboards starts a dashboard for each protocol of each gateway.
func runDashboards(c *cluster, l *load) {
	for _, g := range c.gateways {
		l.start(&workload{name: g.name + "/flight", pace: 3 * time.Second, dial: g.overFlight, step: showPanel})
		l.start(&workload{name: g.name + "/postgres", pace: 3 * time.Second, dial: g.overPostgres, step: showPanel})
	}
}

func showPanel(ctx context.Context, s *session, random *rand.Rand) error {
	all := invariants(random.IntN(twinTenants))
	panel := all[random.IntN(len(all))]
	return s.expect(ctx, panel.query, panel.want)
}

func checkInvariants(c *cluster) {
	for _, i := range invariants(0) {
		if err := sameRows(i.query, []string{i.want}, c.rows(i.query)); err != nil {
			c.t.Error(err)
		}
	}
}

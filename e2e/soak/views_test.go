//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"
)

// view is an incremental view. Its query has each table's name in braces.
type view struct{ name, query string }

var views = []view{
	{"event_costs", "SELECT customer, count(*) AS n, sum(cost) AS cost, max(cost) AS highest FROM {events} GROUP BY 1"},
	{"sales", "SELECT c.region, count(*) AS n, sum(o.amount) AS amount FROM {orders} o JOIN {customers} c ON c.id = o.customer GROUP BY 1"},
	{"region_costs", "SELECT c.region, count(*) AS n, sum(e.cost) AS cost FROM {events} e JOIN {customers} c ON c.id = e.customer GROUP BY 1"},
	{"best_scores", "SELECT id, tenant, score FROM {sorted} ORDER BY score DESC, id LIMIT 20"},
}

var tableInBraces = regexp.MustCompile(`\{(\w+)\}`)

// reading returns the view's query with a clause after each table.
func (v view) reading(clause string) string {
	return tableInBraces.ReplaceAllString(v.query, "$1 "+clause)
}

func createViews(c *cluster) {
	const options = "refresh = 'incremental', refresh_every = '4 seconds'"
	for _, v := range views {
		c.exec(fmt.Sprintf("CREATE MATERIALIZED VIEW %s WITH (%s) AS %s", v.name, options, v.reading("")))
	}
	c.exec(fmt.Sprintf(`CREATE MATERIALIZED VIEW event_rollup WITH (%s, freeze_after = '10 seconds') AS
		SELECT time_bucket(interval '%d seconds', at) AS period, part, count(*) AS n, sum(cost) AS cost, sum(seq) AS seqs FROM events GROUP BY 1, 2`,
		options, rollupPeriodSecs))
}

func runViewChecks(c *cluster, l *load) {
	dial := c.gateways[steadyGateway].overPostgres
	for _, v := range views {
		l.start(&workload{name: v.name, pace: 5 * time.Second, dial: dial, step: v.comparison()})
	}
	l.start(&workload{name: "rollup", pace: 10 * time.Second, dial: dial, slow: true,
		step: whenChanged("SELECT frozen_before FROM skein.materialized_views WHERE table_name = 'event_rollup'")})
}

// comparison makes a step that compares the view with its query as of its last refresh. Only a new incremental
// refresh counts as progress.
func (v view) comparison() step {
	var last string
	return func(ctx context.Context, s *session, _ *rand.Rand) error {
		if err := s.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ"); err != nil {
			return err
		}
		rows, err := s.query(ctx, "TABLE "+v.name)
		if err != nil {
			return err
		}
		status, err := s.query(ctx, "SELECT as_of, last_mode FROM skein.materialized_views WHERE table_name = '"+v.name+"'")
		if err != nil {
			return err
		}
		if err := s.exec(ctx, "COMMIT"); err != nil {
			return err
		}
		asOf, mode, _ := strings.Cut(strings.Join(status, "\n"), ",")
		if err := s.expect(ctx, v.reading("AS OF SYSTEM TIME '"+asOf+"'"), rows...); err != nil {
			return fmt.Errorf("after a refresh in the mode %q: %w", mode, err)
		}
		if asOf == last || mode != "incremental" {
			return errIdle
		}
		last = asOf
		return nil
	}
}

// checkViews waits until the schedule has brought each view to its query's rows. The tables must be at rest.
func checkViews(c *cluster) {
	for _, v := range views {
		c.awaitRows("TABLE "+v.name, c.rows(v.reading(""))...)
	}
	c.awaitRows("SELECT sum(failures), sum(late_rows) FROM skein.materialized_views", "0,0")
}

// stopViews ends the schedules, because a refresh of the rollup changes its definition.
func stopViews(c *cluster) {
	for _, name := range c.rows("SELECT table_name FROM skein.materialized_views") {
		c.exec("ALTER MATERIALIZED VIEW " + name + " RESET (refresh_every)")
	}
}

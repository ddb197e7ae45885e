//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

const (
	// hitRows gives each worker more than the 262,144 rows from which its scan uses the query cache.
	hitRows, hitBatch = 900_000, 100
	hitPages          = 50
)

// panels are aggregates that the query cache serves. A moving period begins at the number that replaces the ? sign.
// Their results are exact, because the cache may add floats in another order.
var panels = []string{
	"SELECT page, count(*), sum(ms), max(ms) FROM {hits} GROUP BY 1",
	"SELECT seq / 50000, count(*), sum(ms) FILTER (WHERE page < 10) FROM {hits} WHERE seq >= ? GROUP BY 1",
	"SELECT p.section, count(*), sum(h.ms * p.weight) FROM {hits} h JOIN {pages} p ON p.id = h.page WHERE h.seq >= ? GROUP BY 1",
}

// reuse has the table hits, which is a window of a constant number of rows, and the small table pages.
type reuse struct {
	cluster *cluster
	counter *commitCounter
}

func insertHits(first, count int) string {
	return fmt.Sprintf("INSERT INTO hits SELECT i, i * 7 %% %d, i * 31 %% 1000 FROM range(%d, %d) r (i)", hitPages, first, first+count)
}

func createReuse(c *cluster) *reuse {
	c.exec("CREATE TABLE hits (seq bigint, page int, ms int)", insertHits(0, hitRows),
		"CREATE TABLE pages (id int PRIMARY KEY, section int, weight int)",
		fmt.Sprintf("INSERT INTO pages SELECT i, i %% 5, 1 FROM range(%d) r (i)", hitPages))
	return &reuse{cluster: c, counter: newCommitCounter(c, "hits")}
}

func (r *reuse) run(l *load) {
	steady, killed := r.cluster.gateways[steadyGateway], r.cluster.gateways[killedGateway]
	l.start(&workload{name: "hits", pace: 3 * time.Second, dial: killed.overPostgres, step: r.change})
	l.start(&workload{name: "panels in a transaction", pace: 6 * time.Second, dial: killed.overPostgres, step: compareInTransaction})
	l.start(&workload{name: "panels as of a time", pace: 6 * time.Second, dial: steady.overFlight, step: compareAsOf})
	l.start(&workload{name: "reused segments", pace: 4 * time.Second, slow: true,
		step: whenRisen(r.cluster.workers, `skein_worker_query_cache_segments_total{outcome="reused"}`)})
}

// oldestHit returns the start of the window.
func oldestHit(ctx context.Context, s *session, table string) (int, error) {
	rows, err := s.query(ctx, "SELECT min(seq) FROM "+table)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.Join(rows, "\n"))
}

// change moves the window. It sometimes also changes old rows or a page, whose cached states must then not be used.
func (r *reuse) change(ctx context.Context, s *session, random *rand.Rand) error {
	return r.counter.transact(ctx, s, "REPEATABLE READ", func() error {
		oldest, err := oldestHit(ctx, s, "hits")
		if err != nil {
			return err
		}
		statements := []string{insertHits(oldest+hitRows, hitBatch), fmt.Sprint("DELETE FROM hits WHERE seq < ", oldest+hitBatch)}
		switch random.IntN(6) {
		case 0, 1:
			statements = append(statements, fmt.Sprintf("UPDATE hits SET ms = (ms + 1) %% 1000 WHERE seq = %d", oldest+random.IntN(hitRows)))
		case 2:
			statements = append(statements, fmt.Sprintf("UPDATE pages SET section = %d, weight = %d WHERE id = %d",
				random.IntN(5), random.IntN(10), random.IntN(hitPages)))
		}
		return s.exec(ctx, statements...)
	})
}

func compareInTransaction(ctx context.Context, s *session, random *rand.Rand) error {
	if err := s.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ"); err != nil {
		return err
	}
	if err := comparePanel(ctx, s, random, ""); err != nil {
		return err
	}
	return s.exec(ctx, "COMMIT")
}

// compareAsOf needs no transaction, in which the gateway would never share a run.
func compareAsOf(ctx context.Context, s *session, random *rand.Rand) error {
	now, err := s.query(ctx, "SELECT now()")
	if err != nil {
		return err
	}
	return comparePanel(ctx, s, random, "AS OF SYSTEM TIME '"+strings.Join(now, "\n")+"'")
}

// comparePanel runs a panel without the cache and with it. A clause after each table, or a transaction, must fix the snapshot.
func comparePanel(ctx context.Context, s *session, random *rand.Rand, clause string) error {
	if err := s.exec(ctx, "SET query_cache = off"); err != nil {
		return err
	}
	oldest, err := oldestHit(ctx, s, "hits "+clause)
	if err != nil {
		return err
	}
	panel := strings.ReplaceAll(panels[random.IntN(len(panels))], "?", fmt.Sprint(oldest+hitRows/100))
	panel = tableInBraces.ReplaceAllString(panel, "$1 "+clause)
	want, err := s.query(ctx, panel)
	if err != nil {
		return err
	}
	if err := s.exec(ctx, "RESET query_cache"); err != nil {
		return err
	}
	for range 2 { // The first run meets the states of earlier snapshots, and the second those that the first has stored.
		if err := s.expect(ctx, panel, want...); err != nil {
			return fmt.Errorf("with the query cache: %w", err)
		}
	}
	return nil
}

func (r *reuse) check() {
	r.counter.check(r.cluster)
	r.cluster.awaitRows("SELECT count(*), max(seq) - min(seq) + 1 FROM hits", fmt.Sprintf("%d,%[1]d", hitRows))
}

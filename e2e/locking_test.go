package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// inSessions runs f in several sessions at once, on all gateways.
func inSessions(t *testing.T, f *harness.Cluster, sessions int, run func(ctx context.Context, i int, c *client.Client) error) {
	t.Helper()
	all, ctx := errgroup.WithContext(harness.Context(t))
	for i := range sessions {
		c := harness.Dial(t, f.Flights[i%len(f.Flights)])
		all.Go(func() error { return run(ctx, i, c) })
	}
	if err := all.Wait(); err != nil {
		t.Fatal(err)
	}
}

// testBookings lets sessions lock each room, count its bookings, and book it if there is none.
func testBookings(t *testing.T, f *harness.Cluster, c *client.Client) {
	const rooms = 25
	harness.MustCreate(t, c, "CREATE TABLE rooms (id INT PRIMARY KEY)")
	harness.MustCreate(t, c, "CREATE TABLE bookings (room INT)")
	harness.MustExec(t, c, fmt.Sprintf("INSERT INTO rooms SELECT generate_series(1, %d)", rooms))
	inSessions(t, f, 4, func(ctx context.Context, i int, c *client.Client) error {
		for room := 1; room <= rooms; room++ {
			begin := []string{"BEGIN", "BEGIN ISOLATION LEVEL READ COMMITTED"}[i/2]
			booked, err := harness.Query(ctx, c, fmt.Sprintf("%s; SELECT id FROM rooms WHERE id = %d FOR UPDATE; SELECT room FROM bookings WHERE room = %[2]d", begin, room))
			if err == nil && len(booked) == 0 {
				_, err = c.Exec(ctx, fmt.Sprintf("INSERT INTO bookings VALUES (%d)", room))
			}
			if err == nil {
				_, err = c.Exec(ctx, "COMMIT")
			}
			if err != nil {
				return fmt.Errorf("room %d: %w", room, err)
			}
		}
		return nil
	})
	harness.ExpectRows(t, c, fmt.Sprintf("SELECT i FROM generate_series(1, %d) s (i) LEFT JOIN bookings ON room = i GROUP BY i HAVING count(room) <> 1", rooms))
}

// testJobQueue lets consumers of several styles empty a queue. None fails, and each job runs once.
func testJobQueue(t *testing.T, f *harness.Cluster, c *client.Client) {
	const next = "SELECT id FROM jobs WHERE runs = 0 ORDER BY id LIMIT %d FOR UPDATE SKIP LOCKED"
	harness.MustCreate(t, c, "CREATE TABLE jobs (id INT PRIMARY KEY, runs INT) WITH (tablets = 3)")
	harness.MustExec(t, c, "INSERT INTO jobs SELECT generate_series(1, 200), 0")
	one := "UPDATE jobs SET runs = runs + 1 WHERE id = (" + fmt.Sprintf(next, 1) + ")"
	three := "WITH next AS (" + fmt.Sprintf(next, 3) + ") UPDATE jobs SET runs = runs + 1 FROM next WHERE jobs.id = next.id"
	inSessions(t, f, 6, func(ctx context.Context, i int, c *client.Client) error {
		take := []string{one, three}[i%2]
		before := []string{"", "BEGIN; ", "BEGIN ISOLATION LEVEL READ COMMITTED; TABLE jobs; "}[i/2]
		for {
			taken, err := c.Exec(ctx, before+take)
			if err == nil {
				_, err = c.Exec(ctx, "COMMIT")
			}
			if err != nil || taken == 0 {
				return err
			}
		}
	})
	harness.ExpectRows(t, c, "SELECT id FROM jobs WHERE runs <> 1")
}

// testLostLocks moves a leader under two transactions that rely on one row's lock. Only one of them
// may commit. A transaction that nobody has overtaken still does.
func testLostLocks(s *stage) {
	c := s.session("c").client
	moveLeaders := func() {
		const tablets = "SELECT tablet_id, leader_node % 3 + 1 FROM skein.tablets WHERE table_schema = 'keyed' AND table_name = 't'"
		rows, err := harness.Query(harness.Context(s.t), c, tablets)
		if err != nil || len(rows) != 2 {
			s.t.Fatalf("tablets %v: %v", rows, err)
		}
		for _, row := range rows {
			harness.Eventually(s.t, "the transfer", func(ctx context.Context) error {
				_, err := c.Exec(ctx, "CALL skein.transfer_leader("+row+")")
				return err
			})
		}
	}
	for i, name := range []string{"a", "d"} {
		s.do(name, "BEGIN", "")
		s.do(name, fmt.Sprintf("SELECT k FROM t WHERE k = %d FOR UPDATE", i+1), fmt.Sprint(i+1))
	}
	moveLeaders()
	s.do("b", "BEGIN", "")
	s.do("b", "SELECT k FROM t WHERE k = 1 FOR UPDATE", "1")
	for i, name := range []string{"b", "a", "d"} {
		s.do(name, fmt.Sprintf("INSERT INTO t VALUES (%d, 0)", i+3), "changed 1")
		s.do(name, "COMMIT", []string{"", "error 40001", ""}[i])
	}
	s.do("a", "SELECT k FROM t", "1 2 3 5")
}

// The UPDATE of a job queue joins its jobs by key, so that a runtime filter can reach the table.
func TestJobQueueJoinsByKey(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "CREATE TABLE jobs (id INT PRIMARY KEY, done BOOL)")
	for _, operator := range []string{"=", "IN"} {
		lines, err := harness.Query(harness.Context(t), c, "EXPLAIN UPDATE jobs SET done = true WHERE id "+operator+
			" (SELECT id FROM jobs WHERE NOT done ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)")
		if plan := strings.Join(lines, "\n"); err != nil || !strings.Contains(plan, " on id = id") {
			t.Errorf("with %s: %v\n%s", operator, err, plan)
		}
	}
}

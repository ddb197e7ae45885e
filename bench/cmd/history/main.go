// Command history measures what the query history costs point reads. Servers with different
// settings take turns in short rounds, so that the machine's other work affects them alike.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/bench/internal/program"
	"skein/bench/internal/skeinproc"
)

const (
	tableRows, clients, readsPerTurn = 100_000, 4, 50
	warmRounds                       = 10
	mostCost                         = 1.03

	query = "SELECT v, comment FROM t WHERE k = $1 AND part = $2"
	off   = "CALL skein.set_setting('query_history_retention', '0')"
)

// server is one `skein dev` with what was measured of it.
type server struct {
	name, setup  string
	process      *skeinproc.Process
	clients      []*skeinproc.Client
	elapsed, cpu time.Duration
}

func main() { program.Main("history", run) }

func run(ctx context.Context, args []string) (err error) {
	fs := flag.NewFlagSet("history", flag.ContinueOnError)
	skein := fs.String("skein", "../bin/skein", "Skein's binary")
	lasting := fs.Duration("time", 100*time.Second, "how long to measure")
	if err := fs.Parse(args); err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "skein-history-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	servers := []*server{
		{name: "off", setup: off},
		{name: "off again, for the noise", setup: off},
		{name: "default settings", setup: "SELECT 1"},
		{name: "every statement listed", setup: "CALL skein.set_setting('query_history_rate', '1073741824')"},
	}
	for i, s := range servers {
		if s.process, err = skeinproc.Start(ctx, *skein, filepath.Join(scratch, fmt.Sprint(i)), "--log-level", "warn"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.stop()) }()
		if err := s.prepare(ctx); err != nil {
			return err
		}
	}
	rounds := -warmRounds
	for began := time.Now(); rounds <= 0 || time.Since(began) < *lasting; rounds++ {
		if rounds == 0 {
			began = time.Now()
			for _, s := range servers {
				s.elapsed, s.cpu = 0, s.process.ProcessorTime()
			}
		}
		for _, i := range rand.Perm(len(servers)) {
			if err := servers[i].turn(ctx); err != nil {
				return err
			}
		}
	}
	return report(ctx, servers, rounds*clients*readsPerTurn)
}

func (s *server) prepare(ctx context.Context) error {
	for range clients {
		c, err := skeinproc.Dial(s.process.Address)
		if err != nil {
			return err
		}
		s.clients = append(s.clients, c)
	}
	return s.clients[0].Exec(ctx, fmt.Sprintf(`%s; CREATE TABLE t (k BIGINT, part INT, v BIGINT, comment TEXT, PRIMARY KEY (k, part));
		INSERT INTO t SELECT i, 1, 3 * i, 'row ' || i FROM generate_series(0, %d) i`, s.setup, tableRows))
}

// turn lets each client read some rows by their keys, with one call for each.
func (s *server) turn(ctx context.Context) error {
	var group errgroup.Group
	began := time.Now()
	for _, c := range s.clients {
		group.Go(func() error {
			for range readsPerTurn {
				key := rand.Int64N(tableRows)
				if v, err := c.PointByTicket(ctx, query, key, 1); err != nil || v != 3*key {
					return errors.Join(fmt.Errorf("key %d gave %d", key, v), err)
				}
			}
			return nil
		})
	}
	err := group.Wait()
	s.elapsed += time.Since(began)
	return err
}

func (s *server) stop() (err error) {
	for _, c := range s.clients {
		err = errors.Join(err, c.Close())
	}
	return errors.Join(err, s.process.Stop())
}

// report compares each server with the mean of the first two. The CPU time includes the last batch.
func report(ctx context.Context, servers []*server, reads int) (missed error) {
	for _, s := range servers {
		if _, _, err := s.clients[0].Query(ctx, "SELECT 1 FROM pg_stat_statements LIMIT 1"); err != nil {
			return err
		}
		s.cpu = s.process.ProcessorTime() - s.cpu
	}
	elapsed, cpu := (servers[0].elapsed+servers[1].elapsed).Seconds()/2, (servers[0].cpu+servers[1].cpu).Seconds()/2
	for _, s := range servers {
		listed, _, err := s.clients[0].Query(ctx, "SELECT count(*)::text FROM skein.query_history")
		if err != nil {
			return err
		}
		slower, costlier := s.elapsed.Seconds()/elapsed, s.cpu.Seconds()/cpu
		fmt.Printf("%-26s %d reads, %6.0f/s, time %.3f; server CPU %5.1f µs each, %.3f; listed %v\n",
			s.name, reads, float64(reads)/s.elapsed.Seconds(), slower, s.cpu.Seconds()*1e6/float64(reads), costlier, listed[0][0])
		if max(slower, costlier) > mostCost {
			missed = errors.Join(missed, fmt.Errorf("%s: above %.2f", s.name, mostCost))
		}
	}
	return missed
}

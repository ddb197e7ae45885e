// Command failover measures how long clients wait when the tablets' leader is killed, and checks that no acknowledged
// write is lost.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"skein/bench/internal/figures"
	"skein/bench/internal/program"
	"skein/bench/internal/skeinproc"
)

// The targets.
const (
	mostWait  = 3 * time.Second // in 19 of 20 kills
	catchUp   = 2 * time.Minute
	warmUp    = 2 * time.Second
	tablets   = 3
	workers   = 3
	mostInLag = 100 // log entries that a caught-up replica may lag by, since writes continue
)

type options struct {
	skein, scratch, json            string
	strict                          bool
	kills, writers, readers, ingest int
}

func main() { program.Main("failover", mainError) }

func mainError(ctx context.Context, args []string) (err error) {
	o := &options{}
	fs := flag.NewFlagSet("failover", flag.ContinueOnError)
	fs.StringVar(&o.skein, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.scratch, "scratch", "", "where data directories are made (default the system's)")
	fs.IntVar(&o.kills, "kills", 20, "how often the leader is killed")
	fs.IntVar(&o.writers, "writers", 4, "clients that insert rows, one by one")
	fs.IntVar(&o.readers, "readers", 4, "clients that read rows that were acknowledged")
	fs.IntVar(&o.ingest, "ingest", 0, "clients that ingest in bulk meanwhile")
	fs.StringVar(&o.json, "json", "", "also write the figures to this file")
	fs.BoolVar(&o.strict, "strict", true, "fail if the target is missed")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() > 0 || o.kills < 1 || o.writers < 1 || o.readers < 1 || o.ingest < 0 {
		return fmt.Errorf("unexpected arguments %v, or fewer than one kill, writer or reader", fs.Args())
	}
	if o.scratch, err = os.MkdirTemp(o.scratch, "skein-failover-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.scratch)) }()
	cluster, err := skeinproc.StartCluster(ctx, o.skein, filepath.Join(o.scratch, "data"), workers)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()
	client, err := skeinproc.Dial(cluster.Address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	return measure(ctx, o, cluster, client)
}

// measure kills the leader again and again while clients write and read.
func measure(ctx context.Context, o *options, cluster *skeinproc.Cluster, client *skeinproc.Client) error {
	for _, table := range []string{rowsTable, bulkTable} {
		if err := client.Exec(ctx, fmt.Sprintf(table, tablets, workers)); err != nil {
			return fmt.Errorf("creating a table: %w", err)
		}
	}
	all, err := startClients(ctx, o, cluster.Address)
	if err != nil {
		return err
	}
	waits, err := kills(ctx, o, cluster, client, all)
	if err := errors.Join(err, all.stop()); err != nil {
		return err
	}
	if err := all.check(ctx, client); err != nil {
		return err
	}
	slices.Sort(waits)
	p50, p95 := waits[(len(waits)-1)/2], waits[(len(waits)*95+99)/100-1]
	fmt.Printf("%d kills: p50 %v, p95 %v, longest %v; all %d rows are there, and no others\n", len(waits),
		p50.Round(time.Millisecond), p95.Round(time.Millisecond), waits[len(waits)-1].Round(time.Millisecond), all.written())
	if err := figures.Save(o.json, map[string]float64{"p50 s": p50.Seconds(), "p95 s": p95.Seconds()}); err != nil {
		return err
	}
	if o.strict && p95 > mostWait {
		return fmt.Errorf("the p95 is above %v", mostWait)
	}
	return nil
}

// kills returns, for each kill, the longest time that any client went without a success until the worker had caught up
// again.
func kills(ctx context.Context, o *options, cluster *skeinproc.Cluster, client *skeinproc.Client, all *clients) ([]time.Duration, error) {
	var waits []time.Duration
	for n := range o.kills {
		if err := all.wait(ctx, warmUp); err != nil {
			return nil, err
		}
		victim, err := gather(ctx, client)
		if err != nil {
			return nil, err
		}
		all.reset()
		if err := cluster.Kill(victim); err != nil {
			return nil, err
		}
		if err := all.served(ctx); err != nil {
			return nil, err
		}
		failover := all.longest()
		if err := cluster.Restart(victim); err != nil {
			return nil, err
		}
		began := time.Now()
		if err := caughtUp(ctx, client, all); err != nil {
			return nil, fmt.Errorf("worker %d: %w", victim, err)
		}
		longest := all.longest()
		fmt.Printf("kill %d, worker %d: reads waited %v, writes %v; %v and %v until it was back %.1f s later\n", n+1, victim,
			failover.reads.Round(time.Millisecond), failover.writes.Round(time.Millisecond),
			longest.reads.Round(time.Millisecond), longest.writes.Round(time.Millisecond), time.Since(began).Seconds())
		if o.ingest > 0 {
			fmt.Printf("  an ingest of %d rows took %v at most\n", bulkLoads*bulkRows, longest.ingests.Round(time.Millisecond))
		}
		waits = append(waits, max(longest.reads, longest.writes))
	}
	return waits, nil
}

// gather transfers the leadership of all tablets to the leader of the first, and returns its number.
func gather(ctx context.Context, client *skeinproc.Client) (int, error) {
	for deadline := time.Now().Add(catchUp); ; {
		rows, _, err := client.Query(ctx, "SELECT tablet_id, coalesce(leader_node, 0) FROM skein.tablets ORDER BY tablet_id")
		if err != nil {
			return 0, err
		}
		victim, spread := rows[0][1], false
		for _, row := range rows {
			if fmt.Sprint(row[1]) != fmt.Sprint(victim) {
				spread = true
				// One that fails is repeated.
				_ = client.Exec(ctx, fmt.Sprintf("CALL skein.transfer_leader(%s, %s)", number(row[0]), number(victim)))
			}
		}
		if !spread && number(victim) != "0" {
			var id int
			_, err := fmt.Sscan(number(victim), &id)
			return id, err
		}
		if time.Now().After(deadline) {
			return 0, errors.New("the tablets do not come to be led by one worker")
		}
		if err := pause(ctx, 100*time.Millisecond); err != nil {
			return 0, err
		}
	}
}

// caughtUp waits until every replica is there again and hardly behind.
func caughtUp(ctx context.Context, client *skeinproc.Client, all *clients) error {
	state := fmt.Sprintf("SELECT count(*) FROM skein.replicas WHERE lag <= %d", mostInLag)
	for deadline := time.Now().Add(catchUp); time.Now().Before(deadline); {
		rows, _, err := client.Query(ctx, state)
		if err != nil {
			return err
		}
		if number(rows[0][0]) == fmt.Sprint(2*tablets*workers) {
			return nil
		}
		if err := all.wait(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("it has not caught up within %v", catchUp)
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Command idle measures the cost of thousands of idle tablets, just after their load and minutes later. It reports the
// CPU time, memory and status traffic of one worker with a replica of each tablet, and of three workers.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"skein/bench/internal/figures"
	"skein/bench/internal/program"
	"skein/bench/internal/skeinproc"
)

// Bounds for the single worker.
const (
	mostMemory    = 475 << 20
	mostProcessor = 0.043     // of one core
	mostSent      = 400 << 10 // bytes a second
)

const (
	// afterLoad lets the gateway read the sizes that the load has left.
	afterLoad    = 5 * time.Second
	mostSettling = 2 * time.Minute
)

// tabletsPerTable spreads the tablets over several tables, as a real database would.
const tabletsPerTable = 100

type options struct {
	skein, scratch string
	tablets        int
	unused         time.Duration
	measured       time.Duration
	replicas       int
	json           string
	strict         bool
}

// usage is what one worker took while it was watched.
type usage struct {
	Processor float64 `json:"share of a core"`
	Memory    int64   `json:"resident bytes"`
	Sent      float64 `json:"bytes sent a second"`
}

// report has the usage of each worker, in the order of measurement.
type report struct {
	Workers []usage `json:"workers"`
}

func main() { program.Main("idle", mainError) }

func mainError(ctx context.Context, args []string) (err error) {
	o := &options{}
	fs := flag.NewFlagSet("idle", flag.ContinueOnError)
	fs.StringVar(&o.skein, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.scratch, "scratch", "", "where data directories are made (default the system's)")
	fs.IntVar(&o.tablets, "tablets", 2000, "tablets, a multiple of 100")
	fs.DurationVar(&o.unused, "unused", 3*time.Minute, "how long nobody has written to them before the second look, 0 for none; they rest after a minute or two")
	fs.DurationVar(&o.measured, "time", 30*time.Second, "how long they are watched")
	fs.IntVar(&o.replicas, "replicas", 0, "only this many workers, and replicas of each tablet (default: 1, then 3)")
	fs.StringVar(&o.json, "json", "", "also write the figures to this file")
	fs.BoolVar(&o.strict, "strict", true, "fail if a single worker exceeds its bounds")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() > 0 || o.tablets < tabletsPerTable || o.tablets%tabletsPerTable != 0 || o.unused < 0 || o.measured < time.Second || o.replicas < 0 {
		return fmt.Errorf("unexpected arguments %v, or tablets, time or replicas out of range", fs.Args())
	}
	if o.scratch, err = os.MkdirTemp(o.scratch, "skein-idle-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.scratch)) }()
	r := &report{}
	if o.replicas > 0 {
		err = measure(ctx, o, r, o.replicas)
	} else {
		err = errors.Join(measure(ctx, o, r, 1), measure(ctx, o, r, 3))
	}
	return errors.Join(err, figures.Save(o.json, r))
}

// measure creates the tablets on n workers, each with n replicas, and measures the idle cluster.
func measure(ctx context.Context, o *options, r *report, n int) (err error) {
	cluster, err := skeinproc.StartCluster(ctx, o.skein, filepath.Join(o.scratch, fmt.Sprint(n)), n)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()
	began := time.Now()
	if err := fill(ctx, o, cluster.Address, n); err != nil {
		return err
	}
	fmt.Printf("%d tablets with %d replica(s) on %d worker(s), made in %.1f s\n", o.tablets, n, n, time.Since(began).Seconds())
	if err := wait(ctx, afterLoad); err != nil {
		return err
	}
	missed := watch(ctx, o, r, cluster, "just after the load")
	if o.unused == 0 {
		return missed
	}
	if err := errors.Join(wait(ctx, o.unused), settle(ctx, cluster)); err != nil {
		return err
	}
	return errors.Join(missed, watch(ctx, o, r, cluster, "later"))
}

// watch prints and records what each worker uses. With o.strict, it fails if a single worker exceeds the bounds.
func watch(ctx context.Context, o *options, r *report, cluster *skeinproc.Cluster, when string) (err error) {
	sent := make([]int64, len(cluster.Workers()))
	for i := range sent {
		if sent[i], err = cluster.SentBytes(ctx, i); err != nil {
			return err
		}
	}
	before, began := cluster.Workers(), time.Now()
	if err := wait(ctx, o.measured); err != nil {
		return err
	}
	took := time.Since(began).Seconds()
	for i, now := range cluster.Workers() {
		total, err := cluster.SentBytes(ctx, i)
		if err != nil {
			return err
		}
		processor, rate := (now.Processor-before[i].Processor).Seconds()/took, float64(total-sent[i])/took
		fmt.Printf("worker %d, %s: %.1f %% of a core over %.0f s, %d MiB resident, %.1f KiB/s to the gateway\n",
			i+1, when, 100*processor, took, now.Memory>>20, rate/1024)
		r.Workers = append(r.Workers, usage{processor, now.Memory, rate})
		if o.strict && len(sent) == 1 && (processor > mostProcessor || now.Memory > mostMemory || rate > mostSent) {
			return fmt.Errorf("%s, at most %.1f %% of a core, %d MiB and %d KiB/s were to be used", when, 100*mostProcessor, mostMemory>>20, mostSent>>10)
		}
	}
	return nil
}

// fill makes the tablets, each with some rows.
func fill(ctx context.Context, o *options, address string, replicas int) (err error) {
	client, err := skeinproc.Dial(address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	for i := range o.tablets / tabletsPerTable {
		for _, statement := range []string{
			fmt.Sprintf("CREATE TABLE t%d (k BIGINT PRIMARY KEY, a INT, b INT, c BIGINT, d FLOAT8, e TEXT, f TEXT, g INT) "+
				"PARTITION BY HASH (k) WITH (tablets = %d, replicas = %d)", i, tabletsPerTable, replicas),
			fmt.Sprintf("INSERT INTO t%d SELECT g, g %% 10, g %% 1000, g * 7919, g / 7.0, 'kind ' || g %% 50, 'row ' || g, g %% 3 "+
				"FROM generate_series(1, 30000) AS s (g)", i),
		} {
			if err := client.Exec(ctx, statement); err != nil {
				return fmt.Errorf("%s: %w", statement, err)
			}
		}
	}
	rows, _, err := client.Query(ctx, "SELECT count(*) FROM skein.tablets")
	if err != nil || fmt.Sprint(rows[0][0]) != fmt.Sprint(o.tablets, "/1") {
		return fmt.Errorf("there are %v tablets, not %d: %w", rows, o.tablets, err)
	}
	return nil
}

// settle waits until the workers' CPU time per five seconds has stopped falling.
func settle(ctx context.Context, cluster *skeinproc.Cluster) error {
	const pause = 5 * time.Second
	used, last := cluster.ProcessorTime(), time.Duration(1<<62)
	for deadline := time.Now().Add(mostSettling); time.Now().Before(deadline); {
		if err := wait(ctx, pause); err != nil {
			return err
		}
		now := cluster.ProcessorTime()
		if now-used >= last {
			return nil
		}
		used, last = now, now-used
	}
	return nil
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

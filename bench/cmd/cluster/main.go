// Command cluster loads TPC-H into several workers and measures how they behave under
// cancellation, under many concurrent clients, and while another worker joins.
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

	"skein/bench/internal/program"
	"skein/bench/internal/skeinproc"
	"skein/bench/internal/tpchdata"
	"skein/bench/tpch"
)

type options struct {
	scale, skein, cache, parquet, scratch string
	only                                  string
	tablets, workers, clients             int
	soak                                  time.Duration
	rebalance                             bool
}

func main() { program.Main("cluster", mainError) }

func mainError(ctx context.Context, args []string) (err error) {
	o := &options{}
	fs := flag.NewFlagSet("cluster", flag.ContinueOnError)
	fs.StringVar(&o.scale, "sf", "1", "scale factor")
	fs.StringVar(&o.skein, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.cache, "cache", ".data", "directory for generated tables")
	fs.StringVar(&o.parquet, "parquet", "", "directory with the tables as Parquet, instead of generating them")
	fs.StringVar(&o.scratch, "scratch", "", "where data directories are made (default the system's)")
	fs.StringVar(&o.only, "only", "", "one part to run: cancel or soak (default both)")
	fs.IntVar(&o.tablets, "tablets", 3, "tablets of each table but the smallest two")
	fs.IntVar(&o.workers, "workers", 3, "number of workers")
	fs.IntVar(&o.clients, "clients", 100, "clients at once; 0 for none")
	fs.DurationVar(&o.soak, "soak", time.Minute, "how long the clients ask, in each of two rounds")
	fs.BoolVar(&o.rebalance, "rebalance", false, "measure instead how a further worker is filled while clients ask")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() > 0 || o.tablets < 2 || o.workers < 2 || o.clients < 0 {
		return fmt.Errorf("unexpected arguments %v, or fewer than 2 tablets or 2 workers", fs.Args())
	}
	if o.only != "" && !slices.ContainsFunc(parts, func(p part) bool { return p.name == o.only }) {
		return fmt.Errorf("there is no part %q", o.only)
	}
	if o.parquet == "" {
		if o.parquet, err = tpchdata.Generate(ctx, o.cache, o.scale); err != nil {
			return err
		}
	}
	if o.scratch, err = os.MkdirTemp(o.scratch, "skein-cluster-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.scratch)) }()
	if o.rebalance {
		return rebalance(ctx, o)
	}
	return measure(ctx, o)
}

// part is something to measure on several workers that hold TPC-H.
type part struct {
	name string
	run  func(context.Context, *options, *skeinproc.Cluster, *skeinproc.Client) error
}

var parts = []part{{"cancel", canceled}, {"soak", soak}}

// measure runs the selected parts. A part that fails does not stop the others.
func measure(ctx context.Context, o *options) error {
	return onCluster(ctx, o, o.workers, func(cluster *skeinproc.Cluster, client *skeinproc.Client) (err error) {
		for _, p := range parts {
			if o.only == "" || o.only == p.name {
				err = errors.Join(err, p.run(ctx, o, cluster, client))
			}
		}
		return err
	})
}

// onCluster runs something on workers that hold TPC-H.
func onCluster(ctx context.Context, o *options, workers int, do func(*skeinproc.Cluster, *skeinproc.Client) error) (err error) {
	data := filepath.Join(o.scratch, fmt.Sprint(workers))
	spare := 0
	if o.rebalance {
		spare = 1
	}
	cluster, err := skeinproc.StartClusterWithSpare(ctx, o.skein, data, workers, spare)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Stop(), os.RemoveAll(data)) }()
	client, err := skeinproc.Dial(cluster.Address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	for _, statement := range tpch.CreateTables() {
		if err := client.Exec(ctx, tpch.Partitioned(statement, o.tablets)); err != nil {
			return fmt.Errorf("creating the schema: %w", err)
		}
	}
	for _, table := range tpch.Tables {
		if _, err := client.Load(ctx, table, tpchdata.File(o.parquet, table)); err != nil {
			return fmt.Errorf("loading %s: %w", table, err)
		}
	}
	return do(cluster, client)
}

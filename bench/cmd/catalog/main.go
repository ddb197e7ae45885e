// Command catalog measures how the costs of DDL, introspection, a start and idling depend on the number of tables.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"skein/bench/internal/pgdiff"
	"skein/bench/internal/program"
)

type options struct {
	skein, flags, data, pgBin, jdbc string
	tables, definitions, turns      int
	fill                            bool
	settle, idle                    time.Duration
}

// figure prints its results beside their targets.
type figure struct {
	name          string
	measure       func(*run, context.Context) error
	needsPostgres bool
}

// The figures that leave dropped tables behind come last.
var figures = []figure{
	{"idle", (*run).idling, false}, {"start", (*run).starts, false}, {"describe", (*run).describes, true}, {"jdbc", (*run).walks, true},
	{"dump", (*run).dumps, true}, {"point", (*run).points, false}, {"create", (*run).creates, false}, {"swap", (*run).swaps, false},
	{"transaction", (*run).transactions, false},
}

// run has the servers of one topology.
type run struct {
	*options
	small, large *server
	postgres     *server // has as many tables as large; nil if no figure needs it
}

func main() { program.Main("catalog", mainError) }

func mainError(ctx context.Context, args []string) (err error) {
	o := &options{}
	var names []string
	for _, f := range figures {
		names = append(names, f.name)
	}
	fs := flag.NewFlagSet("catalog", flag.ContinueOnError)
	fs.StringVar(&o.skein, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.flags, "flags", "", "further flags for each of its processes")
	fs.StringVar(&o.data, "data", "", "where Skein's data is kept and reused; by default a temporary directory")
	fs.StringVar(&o.pgBin, "pg-bin", "", "folder of PostgreSQL's programs; by default Debian's")
	fs.StringVar(&o.jdbc, "jdbc", "", "pgJDBC's jar")
	fs.IntVar(&o.tables, "tables", 10_000, "tables in the large catalog")
	fs.BoolVar(&o.fill, "fill", false, "give each new table a row")
	fs.IntVar(&o.definitions, "definitions", 2000, "definitions in the long transaction")
	fs.IntVar(&o.turns, "turns", 5, "turns of each measurement on each server")
	fs.DurationVar(&o.settle, "settle", 30*time.Second, "the wait before idle servers are measured")
	fs.DurationVar(&o.idle, "idle", 20*time.Second, "how long they are measured")
	workers := fs.Int("workers", 0, "1 for skein dev, more for a cluster with a gateway; by default 1 and then 3")
	only := fs.String("only", strings.Join(names, ","), "the figures to take")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() > 0 || o.tables <= schemaTables || o.definitions < 8 || o.turns < 1 || o.idle <= 0 || *workers < 0 {
		return fmt.Errorf("unexpected arguments %v, or tables, definitions, turns, idle or workers out of range", fs.Args())
	}
	var chosen []figure
	for name := range strings.SplitSeq(*only, ",") {
		at := slices.Index(names, name)
		if at < 0 {
			return fmt.Errorf("no figure %q: there are %v", name, names)
		}
		if chosen = append(chosen, figures[at]); name == "jdbc" && o.jdbc == "" {
			return errors.New("the figure jdbc needs --jdbc")
		}
	}
	if o.data == "" {
		if o.data, err = os.MkdirTemp("", "skein-catalog-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(o.data)) }()
	}
	if *workers == 0 {
		return o.measure(ctx, chosen, 1, 3)
	}
	return o.measure(ctx, chosen, *workers)
}

func (o *options) measure(ctx context.Context, chosen []figure, topologies ...int) (err error) {
	r := &run{options: o}
	if slices.ContainsFunc(chosen, func(f figure) bool { return f.needsPostgres }) {
		var pg *pgdiff.Postgres
		// pg_dump locks every table. Only reads are measured, so the server need not sync.
		if pg, err = pgdiff.StartPostgres(ctx, o.pgBin, "fsync=off", fmt.Sprint("max_locks_per_transaction=", 64+o.tables/50)); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, pg.Stop()) }()
		o.pgBin, r.postgres = pg.Program(""), &server{name: "PostgreSQL", url: pg.URL}
		if err := r.postgres.populate(ctx, o.tables, o.fill); err != nil {
			return err
		}
		if err := r.postgres.execute(ctx, "VACUUM ANALYZE"); err != nil {
			return err
		}
	}
	for _, workers := range topologies {
		fmt.Printf("\n%d tables, workers: %d\n", o.tables, workers)
		if err := r.measureOn(ctx, chosen, workers); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) measureOn(ctx context.Context, chosen []figure, workers int) (err error) {
	var servers [2]*server
	for i, tables := range []int{schemaTables, r.tables} {
		dir := filepath.Join(r.data, fmt.Sprintf("%d-on-%d", tables, workers))
		if servers[i], err = newSkein(r.options, fmt.Sprint(tables, " tables"), dir, workers); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, servers[i].stop()) }()
		if err := servers[i].start(ctx, fmt.Sprintf("SELECT 1 FROM skein.nodes HAVING count(*) = %d", workers)); err != nil {
			return err
		}
		if err := servers[i].populate(ctx, tables, r.fill); err != nil {
			return err
		}
	}
	r.small, r.large = servers[0], servers[1]
	for _, f := range chosen {
		if err := f.measure(r, ctx); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
	}
	return nil
}

// Command dashboards measures the query cache: twenty panels over the last 30 days of a table under a steady ingest, with
// and without reuse. It is the only benchmark that has the cache on. It fails if reuse changes a result.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"skein/bench/internal/figures"
	"skein/bench/internal/program"
)

// The targets, as ratios of CPU time to a session with query_cache off.
const (
	refreshGoal  = 0.1
	togetherGoal = 2    // of twenty identical queries to one
	uniqueGoal   = 1.03 // of queries that never repeat
)

// layouts has the options of the table.
var layouts = map[string]string{
	"plain":  "",
	"sorted": " WITH (sort_key = 'tenant, ts')",
	"cold":   " WITH (cold_after = '0')",
}

type options struct {
	binary, scratch, json       string
	layouts                     []string
	rows, rate, rounds, workers int
	interval                    time.Duration
	verbose, strict             bool
}

func main() { program.MainWithQueryCache("dashboards", mainError) }

func parse(args []string) (*options, error) {
	var o options
	fs := flag.NewFlagSet("dashboards", flag.ContinueOnError)
	fs.StringVar(&o.binary, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.scratch, "scratch", "", "where data directories are made (default the system's)")
	only := fs.String("only", "plain,sorted,cold", "the tables to measure")
	fs.IntVar(&o.rows, "rows", 100_000_000, "rows of the table, which span 36 days")
	fs.IntVar(&o.rate, "rate", 1000, "rows a second of the steady ingest")
	fs.IntVar(&o.rounds, "rounds", 3, "measurements of each figure, whose times are added up")
	fs.IntVar(&o.workers, "workers", 0, "run a cluster of so many workers, and not skein dev")
	fs.DurationVar(&o.interval, "interval", 10*time.Second, "how far the period moves between two refreshes, besides the time that passes")
	fs.StringVar(&o.json, "json", "", "also write the figures to this file")
	fs.BoolVar(&o.verbose, "v", false, "print the CPU time of each panel")
	fs.BoolVar(&o.strict, "strict", false, "fail if a target is missed")
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	if fs.NArg() > 0 || min(o.rate, o.rounds) < 1 || o.rows < 500_000 || o.workers < 0 || o.interval < 0 {
		return nil, errors.New("--rate and --rounds must be positive, --rows at least 500,000, and there are no other arguments")
	}
	o.layouts = strings.Split(*only, ",")
	for _, layout := range o.layouts {
		if _, known := layouts[layout]; !known {
			return nil, fmt.Errorf("--only: there is no table %q, only plain, sorted and cold", layout)
		}
	}
	return &o, nil
}

func mainError(ctx context.Context, args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	missed := false
	tables := map[string]figures.List{}
	for _, layout := range o.layouts {
		list, err := measureLayout(ctx, o, layout)
		if err != nil {
			return fmt.Errorf("the %s table: %w", layout, err)
		}
		missed = missed || list.Missed()
		tables[layout] = list
		if err := list.Print(os.Stdout, fmt.Sprintf("%s, %d rows", layout, o.rows), nil); err != nil {
			return err
		}
	}
	fmt.Println("\nall results are equal")
	if err := figures.Save(o.json, map[string]any{"rows": o.rows, "rounds": o.rounds, "tables": tables}); err != nil {
		return err
	}
	if missed && o.strict {
		return errors.New("a target is missed")
	}
	return nil
}

// Command cold compares a table of events whose rows are in a bucket with the same table on the workers' disks. Each has a
// cluster of three workers, and an S3 mock that delays each request. The command fails if the results of a query differ.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"skein/bench/internal/figures"
	"skein/bench/internal/program"
)

// The targets, as ratios to the table without cold_after unless they say otherwise.
const (
	bucketGoal = 1.1
	localGoal  = 0.1
	moveGoal   = 0.1
	cachedGoal = 1.2
	chainGoal  = 4   // requests in sequence
	scanFloor  = 0.7 // of the slower of the bucket's rate and a local scan's
	ingestGoal = 1.25
)

// slopeFactor is how many times as large the second table of the part "slopes" is.
const slopeFactor = 10

var allParts = []string{"bytes", "queries", "move", "keyed", "ingest", "slopes"}

type options struct {
	binary, scratch, cache, json      string
	parts                             []string
	rows, rounds, runs, seconds, rate int
	delay, quiet, settle              time.Duration
	strict                            bool
}

func (o *options) has(part string) bool { return slices.Contains(o.parts, part) }

func main() { program.Main("cold", mainError) }

func parse(args []string) (*options, error) {
	var o options
	fs := flag.NewFlagSet("cold", flag.ContinueOnError)
	fs.StringVar(&o.binary, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.scratch, "scratch", "", "where data directories are made (default the system's)")
	only := fs.String("only", "bytes,queries,move,ingest", "the parts to run, of "+strings.Join(allParts, ","))
	fs.IntVar(&o.rows, "rows", 3_000_000, "rows of the table")
	fs.IntVar(&o.rounds, "rounds", 4, "the rows arrive and cool in so many rounds, each with its own objects")
	fs.IntVar(&o.runs, "runs", 5, "runs of each query, of which the median counts")
	fs.StringVar(&o.cache, "cache", "1MiB", "each worker's memory cache during the queries from the disk cache")
	fs.DurationVar(&o.delay, "delay", 30*time.Millisecond, "the bucket's delay of each request")
	fs.DurationVar(&o.settle, "settle", 30*time.Second, "how long the files must not have shrunk after the load; Raft logs are trimmed every 25 s")
	fs.IntVar(&o.seconds, "seconds", 70, "length of the steady ingest")
	fs.IntVar(&o.rate, "rate", 20_000, "its rows a second")
	fs.DurationVar(&o.quiet, "quiet", 35*time.Second, "the least wait for the merges that follow it, or a load")
	fs.StringVar(&o.json, "json", "", "also write the figures to this file")
	fs.BoolVar(&o.strict, "strict", false, "fail if a target is missed")
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	if fs.NArg() > 0 || min(o.rounds, o.runs, o.seconds, o.rate) < 1 || o.rows < 10_000*o.rounds || o.delay <= 0 {
		return nil, errors.New("--rounds, --runs, --seconds, --rate and --delay must be positive, each round needs 10,000 rows, and there are no other arguments")
	}
	o.parts = strings.Split(*only, ",")
	for _, part := range o.parts {
		if !slices.Contains(allParts, part) {
			return nil, fmt.Errorf("--only: there is no part %q, only %s", part, strings.Join(allParts, ", "))
		}
	}
	if !o.has("bytes") && !o.has("queries") && !o.has("move") && (o.has("keyed") || o.has("slopes")) {
		return nil, errors.New("--only: keyed and slopes repeat the parts bytes, queries and move, so name at least one of those")
	}
	return &o, nil
}

func mainError(ctx context.Context, args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	missed := false
	saved := map[string]any{"rows": o.rows}
	report := func(name string, list, older figures.List, format string, args ...any) error {
		missed = missed || list.Missed()
		saved[name] = list
		return list.Print(os.Stdout, fmt.Sprintf(format, args...), older)
	}
	// table measures one table, and prints its figures beside those of another.
	table := func(name, kind string, keyed bool, rows int, older figures.List) (*results, error) {
		r, err := measureTable(ctx, o, keyed, rows)
		if err != nil {
			return nil, err
		}
		return r, report(name, r.list, older, "%s, %d rows", kind, rows)
	}
	if o.has("bytes") || o.has("queries") || o.has("move") {
		small, err := table("keyless", "keyless", false, o.rows, nil)
		if err != nil {
			return err
		}
		if o.has("slopes") {
			large, err := table("larger", "keyless (before: the smaller table)", false, slopeFactor*o.rows, small.list)
			if err != nil {
				return err
			}
			if err := report("slopes", slopes(small, large), nil, "slopes between the two sizes"); err != nil {
				return err
			}
		}
		if o.has("keyed") {
			if _, err := table("keyed", "keyed (before: keyless)", true, o.rows, small.list); err != nil {
				return err
			}
		}
	}
	if o.has("ingest") {
		list, err := measureIngest(ctx, o)
		if err != nil {
			return err
		}
		if err := report("ingest", list, nil, "ingest of %d rows/s for %d s", o.rate, o.seconds); err != nil {
			return err
		}
	}
	fmt.Println("\nall results are equal")
	if err := figures.Save(o.json, saved); err != nil {
		return err
	}
	if missed && o.strict {
		return errors.New("a target is missed")
	}
	return nil
}

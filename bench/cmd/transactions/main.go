// Command transactions measures transactions of two updates against single autocommit
// updates, on one node and on three workers. With --before, it also compares autocommit
// writes and point reads with an older build. On one node, it also compares lookups by an
// index with lookups by primary key, and the last updates behind many savepoints with the first.
//
// The two sides of a comparison take turns. The report has the median rate of each side,
// and the median and the range of the rounds' ratios. A failed statement or a wrong result
// ends the run with an error. A missed target is only reported.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"skein/bench/internal/program"
)

// Targets, as ratios of rates.
const (
	transactionTarget = 0.25     // to autocommit updates
	writeTarget       = 0.9      // to the older build
	readTarget        = 1 / 1.25 // to the older build
)

type options struct {
	skein, before, scratch string
	clients, rounds        int
	turn                   time.Duration
}

func main() { program.Main("transactions", run) }

func run(ctx context.Context, args []string) (err error) {
	o := &options{}
	fs := flag.NewFlagSet("transactions", flag.ContinueOnError)
	fs.StringVar(&o.skein, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.before, "before", "", "an older binary to compare with")
	fs.StringVar(&o.scratch, "scratch", "", "where data directories are made (default the system's)")
	fs.IntVar(&o.clients, "clients", 16, "concurrent clients")
	fs.IntVar(&o.rounds, "rounds", 5, "turns of each side of a comparison")
	fs.DurationVar(&o.turn, "turn", 400*time.Millisecond, "length of a turn")
	onlySavepoints := fs.Bool("savepoints", false, "measure only the savepoints")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() > 0 || o.clients < 1 || o.clients > tabletRows || o.rounds < 1 || o.turn <= 0 {
		return fmt.Errorf("want no arguments, 1 to %d clients, and positive --rounds and --turn", tabletRows)
	}
	if o.scratch, err = os.MkdirTemp(o.scratch, "skein-transactions-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.scratch)) }()
	if *onlySavepoints {
		return measureSavepoints(ctx, o)
	}
	for _, workers := range []int{1, 3} {
		if err := measure(ctx, o, workers); err != nil {
			return err
		}
	}
	return measureSavepoints(ctx, o)
}

// side is a workload on a server.
type side struct {
	server  *server
	clients int
	work    workload
}

type comparison struct {
	name           string
	measured, base side
	target         float64 // 0 for none
}

func measure(ctx context.Context, o *options, workers int) (err error) {
	now, err := startServer(ctx, o, o.skein, workers)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, now.stop()) }()
	servers := []*server{now}
	var comparisons []comparison
	// These come first, while both servers have done the same work.
	if o.before != "" {
		var before *server
		if before, err = startServer(ctx, o, o.before, workers); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, before.stop()) }()
		servers = append(servers, before)
		add := func(name string, clients int, work workload, target float64) {
			comparisons = append(comparisons, comparison{fmt.Sprintf("%s x%d / before", name, clients), side{now, clients, work}, side{before, clients, work}, target})
		}
		for _, clients := range slices.Compact([]int{1, o.clients}) {
			add("point reads", clients, pointRead, readTarget)
			add("inserts", clients, insert, writeTarget)
			add("updates", clients, update, writeTarget)
			add("transactions", clients, transaction, writeTarget)
		}
		add("executemany", 1, executeMany, 0)
	}
	comparisons = append(comparisons,
		comparison{fmt.Sprintf("transactions x%d / updates", o.clients), side{now, o.clients, transaction}, side{now, o.clients, update}, transactionTarget})

	fmt.Printf("\n%-30s %9s %9s %7s  %-15s %s\n", map[int]string{1: "One node", 3: "Three workers"}[workers], "per s", "base", "ratio", "range", "target")
	for _, c := range comparisons {
		if err := c.run(ctx, o); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	rate, err := side{now, 1, executeMany}.rate(ctx, o.turn)
	if err != nil {
		return fmt.Errorf("executemany: %w", err)
	}
	fmt.Printf("executemany of %d updates: %.1f ms\n", batchUpdates, 1000/rate)
	if workers == 1 {
		err = compareIndex(ctx, o, now)
	}
	for _, s := range servers {
		err = errors.Join(err, s.verify(ctx))
	}
	return err
}

// run prints one line of the report. The side that goes first alternates.
func (c comparison) run(ctx context.Context, o *options) error {
	sides, rounds := [2]side{c.measured, c.base}, o.rounds
	if c.target == 0 { // a single call of an older build may take seconds
		rounds = 1
	}
	var rates [2][]float64
	var ratios []float64
	for round := range rounds {
		for _, i := range [2]int{round % 2, 1 - round%2} {
			if round == 0 && c.target != 0 {
				if _, err := sides[i].rate(ctx, o.turn/4); err != nil { // warm-up
					return err
				}
			}
			rate, err := sides[i].rate(ctx, o.turn)
			if err != nil {
				return err
			}
			rates[i] = append(rates[i], rate)
		}
		ratios = append(ratios, rates[0][round]/rates[1][round])
	}
	ratio, verdict := median(ratios), ""
	if c.target != 0 {
		verdict = fmt.Sprintf("%.2f %s", c.target, map[bool]string{true: "met", false: "MISSED"}[ratio >= c.target])
	}
	fmt.Printf("%-30s %9.1f %9.1f %7.2f  %-15s %s\n", c.name, median(rates[0]), median(rates[1]), ratio,
		fmt.Sprintf("%.2f to %.2f", slices.Min(ratios), slices.Max(ratios)), verdict)
	return nil
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

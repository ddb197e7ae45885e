// Command consume measures `skein consume` between a scratch Kafka broker and `skein dev`: its rate
// against that of `skein load`, its memory, the lag from a producer to a materialized view, and the cost of some kinds of records.
package main

import (
	"context"
	"errors"
	"flag"
	"os"

	"skein/bench/internal/figures"
	"skein/bench/internal/program"
)

type options struct {
	skein, jars, json                 string
	rows, partitions, rounds, seconds int
	onlyCosts, strict                 bool
}

func main() { program.Main("consume", run) }

func run(ctx context.Context, args []string) (err error) {
	var o options
	fs := flag.NewFlagSet("consume", flag.ContinueOnError)
	fs.StringVar(&o.skein, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.jars, "kafka", "", "the folder of Kafka's jars")
	fs.IntVar(&o.rows, "rows", 8_000_000, "the records of the large topic; the small one has a quarter")
	fs.IntVar(&o.partitions, "partitions", 4, "the partitions of each topic")
	fs.IntVar(&o.rounds, "rounds", 3, "how often each command runs; the median counts")
	fs.IntVar(&o.seconds, "seconds", 30, "how long the lag is measured")
	fs.BoolVar(&o.onlyCosts, "only-costs", false, "measure only the CPU time of omitted columns, repeated keys and versions")
	fs.StringVar(&o.json, "json", "", "also write the figures to this file")
	fs.BoolVar(&o.strict, "strict", true, "fail if a goal is missed")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if o.jars == "" {
		return errors.New("--kafka is missing; make bench-consume downloads the jars")
	}
	if o.rows < 1000 || min(o.partitions, o.rounds, o.seconds) < 1 {
		return errors.New("--rows must be at least 1000, and --partitions, --rounds and --seconds at least 1")
	}
	r := &rig{options: o}
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.start(ctx); err != nil {
		return err
	}
	err = r.measureCosts(ctx)
	if err == nil && !o.onlyCosts {
		err = r.measureRateAndLag(ctx)
	}
	if err := errors.Join(err, r.figures.Print(os.Stdout, "consume", nil)); err != nil {
		return err
	}
	if err := figures.Save(o.json, map[string]any{"records of the costs": r.costRows(), "figures": r.figures}); err != nil {
		return err
	}
	if o.strict && r.figures.Missed() {
		return errors.New("a goal is missed")
	}
	return nil
}

func (r *rig) measureRateAndLag(ctx context.Context) error {
	rate, err := r.measureRate(ctx)
	if err != nil {
		return err
	}
	return r.withServer(ctx, func(s *server) error { return r.measureLag(ctx, s, rate/3) })
}

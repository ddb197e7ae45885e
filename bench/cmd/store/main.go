// Command store measures Skein's ingest, scans, point reads and disk usage against DuckDB on the same machine. It
// prints one table of ratios with their targets.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"

	"skein/bench/internal/figures"
	"skein/bench/internal/program"
	"skein/bench/internal/tpchdata"
)

type options struct {
	skein   string // the binary
	module  string // Skein's source, for the benchmarks inside the store
	cache   string // of generated tables
	scale   float64
	parquet string // lineitem
	output  string // JSON
	scratch string
	parts   map[string]bool
	flags   []string // for the server
	runs    int
}

// partNames are what can be measured, in the order of a run.
var partNames = []string{"ingest", "scan", "point", "replicas", "lookup", "upsert", "memory", "duck"}

func main() { program.Main("store", mainError) }

func mainError(ctx context.Context, args []string) (err error) {
	if len(args) == 1 && args[0] == bareArgument {
		return serveBare()
	}
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.scratch, err = os.MkdirTemp(o.scratch, "skein-store-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.scratch)) }()
	tables, err := tpchdata.Generate(ctx, o.cache, fmt.Sprint(o.scale))
	if err != nil {
		return err
	}
	o.parquet = tpchdata.File(tables, "lineitem")
	data, err := readLineitem(ctx, o.parquet)
	if err != nil {
		return err
	}
	defer data.release()
	r := newReport(data)
	b := &bench{options: o, data: data, report: r}
	if err := b.run(ctx); err != nil {
		return err
	}
	if err := r.print(os.Stdout); err != nil {
		return err
	}
	return figures.Save(o.output, r)
}

func parse(args []string) (*options, error) {
	o := &options{parts: map[string]bool{}}
	fs := flag.NewFlagSet("store", flag.ContinueOnError)
	fs.StringVar(&o.skein, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.module, "module", "..", "directory of Skein's module, for the parts lookup and upsert")
	fs.StringVar(&o.cache, "data", ".data", "where generated tables are kept")
	fs.Float64Var(&o.scale, "sf", 1, "TPC-H scale factor")
	fs.StringVar(&o.output, "json", "", "also write the figures to this file")
	fs.StringVar(&o.scratch, "scratch", "", "where data directories are made (default the system's)")
	fs.IntVar(&o.runs, "runs", 5, "warm runs of each query, of which the best counts")
	parts := fs.String("parts", strings.Join(partNames, ","), "what to measure")
	flags := fs.String("flags", "", "more flags for `skein dev`, separated by spaces")
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	if fs.NArg() > 0 || o.runs < 1 || o.scale <= 0 {
		return nil, fmt.Errorf("unexpected arguments %v, or runs or sf out of range", fs.Args())
	}
	o.flags = strings.Fields(*flags)
	for name := range strings.SplitSeq(*parts, ",") {
		o.parts[name] = true
	}
	return o, nil
}

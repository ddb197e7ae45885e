// Command mirror measures `skein mirror` between a scratch PostgreSQL and `skein dev`. Each part gets
// new servers. With --before, it also measures an older build, and gives the ratios to that.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"skein/bench/internal/program"
)

type options struct {
	pgBin, key              string
	scale, clients, seconds int
	rows, commits           int
	beforeMany              bool
}

var parts = map[string]func(context.Context, *rig) error{
	"pgbench": measurePgbench, "growth": measureGrowth, "tables": measureTables, "copy": measureCopy,
}

func main() { program.Main("mirror", run) }

func run(ctx context.Context, args []string) error {
	var o options
	fs := flag.NewFlagSet("mirror", flag.ContinueOnError)
	skein := fs.String("skein", "../bin/skein", "Skein's binary")
	before := fs.String("before", "", "an older binary to compare with, as server and as mirror")
	only := fs.String("only", "pgbench,growth,tables,copy", "the parts to run")
	fs.StringVar(&o.pgBin, "pg-bin", "", "folder of PostgreSQL's programs; by default Debian's")
	fs.IntVar(&o.scale, "scale", 10, "pgbench: the scale, in 100,000 accounts")
	fs.IntVar(&o.clients, "clients", 8, "pgbench: the clients")
	fs.IntVar(&o.seconds, "seconds", 15, "pgbench: how long it runs")
	fs.IntVar(&o.rows, "rows", 4_000_000, "growth: the rows of the largest transaction; copy takes half as many")
	fs.StringVar(&o.key, "key", "uuid", "growth: the key, uuid (random), integer (ascending) or none")
	fs.IntVar(&o.commits, "commits", 15, "tables: the commits to measure")
	fs.BoolVar(&o.beforeMany, "before-many", false, "tables: give the older build 500 tables too, whose first copy may take minutes")
	if err := fs.Parse(args); err != nil {
		return err
	}
	names := strings.Split(*only, ",")
	if i := slices.IndexFunc(names, func(name string) bool { return parts[name] == nil }); i >= 0 {
		return fmt.Errorf("--only has the unknown part %q; choose from %s", names[i], fs.Lookup("only").DefValue)
	}
	if keys[o.key] == "" {
		return errors.New("--key must be uuid, integer or none")
	}
	if o.rows < 16 || o.commits < 1 {
		return errors.New("--rows must be at least 16, and --commits at least 1")
	}
	missed := false
	for _, name := range names {
		now, old := &rig{options: o, binary: *skein}, &rig{options: o, binary: *before, older: true}
		err := now.run(ctx, parts[name])
		if err == nil && *before != "" {
			err = old.run(ctx, parts[name])
		}
		if err = errors.Join(err, now.figures.Print(os.Stdout, name, old.figures)); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		missed = missed || now.figures.Missed()
	}
	if missed {
		return errors.New("a goal is missed")
	}
	return nil
}

// Command views measures materialized views that Skein keeps current. Each part gets new servers.
// bench/README.md describes the method.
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

type options struct {
	binary, pgBin           string
	rows, changes, rounds   int
	scale, clients, seconds int
}

// part is one group of measurements.
type part func(context.Context, options, *figures.List) error

var parts = map[string]part{
	"refresh": onServer(measureRefresh), "writers": onServer(measureWriters), "idle": onServer(measureIdle), "lag": measureLag,
	"dashboards": onServer(measureDashboards),
}

func main() { program.Main("views", run) }

func run(ctx context.Context, args []string) error {
	var o options
	fs := flag.NewFlagSet("views", flag.ContinueOnError)
	only := fs.String("only", "refresh,dashboards,writers,idle,lag", "the parts to run")
	fs.StringVar(&o.binary, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.pgBin, "pg-bin", "", "folder of PostgreSQL's programs; by default Debian's")
	fs.IntVar(&o.rows, "rows", 60_000_000, "refresh: the rows of the large table; dashboards and writers take a tenth")
	fs.IntVar(&o.changes, "changes", 1000, "refresh: the inserts, updates and deletes of a round, together")
	fs.IntVar(&o.rounds, "rounds", 9, "refresh: the rounds")
	fs.IntVar(&o.scale, "scale", 10, "lag: pgbench's scale, in 100,000 accounts")
	fs.IntVar(&o.clients, "clients", 8, "lag and writers: the clients")
	fs.IntVar(&o.seconds, "seconds", 20, "lag: how long pgbench runs; a turn of idle takes half, and one of writers a quarter")
	if err := fs.Parse(args); err != nil {
		return err
	}
	names := strings.Split(*only, ",")
	if i := slices.IndexFunc(names, func(name string) bool { return parts[name] == nil }); i >= 0 {
		return fmt.Errorf("--only has the unknown part %q; choose from %s", names[i], fs.Lookup("only").DefValue)
	}
	if min(o.rounds, o.scale, o.clients, o.seconds) < 1 || o.changes < 3 {
		return errors.New("--rounds, --scale, --clients and --seconds must be at least 1, and --changes at least 3")
	}
	if least := 10 * max(o.changes*(o.rounds+productRounds), o.clients); o.rows < least {
		return fmt.Errorf("--rows must be at least %d for these changes, rounds and clients", least)
	}
	var failed error
	for _, name := range names {
		var out figures.List
		err := parts[name](ctx, o, &out)
		if err == nil && out.Missed() {
			err = errors.New("a goal is missed")
		}
		if err = errors.Join(err, out.Print(os.Stdout, name, nil)); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return failed
}

// percentile returns the least of the values that a percentage of them do not exceed.
func percentile(values []float64, percent int) float64 {
	return slices.Sorted(slices.Values(values))[(len(values)*percent+99)/100-1]
}

func median(values []float64) float64 { return percentile(values, 50) }

func millis(d time.Duration) float64 { return d.Seconds() * 1000 }

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

const (
	pace = 50 * time.Millisecond
	// patience bounds the wait for a view or a mirror to catch up.
	patience = 2 * time.Minute
)

// eventually repeats a check until it passes.
func eventually(ctx context.Context, check func() error) error {
	for began := time.Now(); ; {
		if err := check(); err == nil || time.Since(began) > patience {
			return err
		}
		if err := sleep(ctx, pace); err != nil {
			return err
		}
	}
}

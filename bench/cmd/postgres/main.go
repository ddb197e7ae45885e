// Command postgres measures PostgreSQL's protocol with pgx and pgbench.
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

	"github.com/jackc/pgx/v5"

	"skein/bench/internal/figures"
	"skein/bench/internal/program"
	"skein/bench/internal/skeinproc"
)

type options struct {
	skein, scratch string
	duration       time.Duration
	connections    int
	data, pgBin    string
	json           string
	scale          float64
	runs           int

	seconds, turns int // of pgbench
	endurance      time.Duration

	saved map[string]any // the figures for the file of --json
}

// measurement gets a new server. It prints its figures beside their targets.
type measurement struct {
	name string
	run  func(context.Context, *options, *server) error
}

var measurements = []measurement{
	{"point", pointReads}, {"idle", idleConnections}, {"bulk", bulkRows}, {"pipeline", pipelinedWrites},
	{"rates", pgbenchRates}, {"endurance", pgbenchEndurance},
}

func main() { program.Main("postgres", mainError) }

func mainError(ctx context.Context, args []string) error {
	o := &options{saved: map[string]any{}}
	var names []string
	for _, m := range measurements {
		names = append(names, m.name)
	}
	fs := flag.NewFlagSet("postgres", flag.ContinueOnError)
	fs.StringVar(&o.skein, "skein", "../bin/skein", "Skein's binary")
	fs.StringVar(&o.scratch, "scratch", "", "where data directories are made (default the system's)")
	fs.DurationVar(&o.duration, "time", 5*time.Second, "how long each kind of point read is measured")
	fs.IntVar(&o.connections, "connections", 1000, "idle connections")
	fs.StringVar(&o.data, "data", ".data", "where generated tables are kept")
	fs.StringVar(&o.pgBin, "pg-bin", "", "folder of PostgreSQL's programs; by default Debian's")
	fs.Float64Var(&o.scale, "sf", 1, "TPC-H scale factor of the bulk measurements")
	fs.IntVar(&o.runs, "runs", 2, "runs of each bulk measurement")
	fs.IntVar(&o.seconds, "seconds", 3, "length of one turn of pgbench")
	fs.IntVar(&o.turns, "turns", 5, "turns of pgbench on each server")
	fs.DurationVar(&o.endurance, "endurance", 5*time.Minute, "length of the endurance run; each fifth is rounded down to seconds")
	fs.StringVar(&o.json, "json", "", "also write the figures of the measurements pipeline and rates to this file")
	only := fs.String("only", strings.Join(names, ","), "the measurements to run")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() > 0 || o.duration <= 0 || o.connections < 1 || o.scale <= 0 || o.runs < 1 {
		return fmt.Errorf("unexpected arguments %v, or time, connections, sf or runs out of range", fs.Args())
	}
	if o.seconds < 1 || o.turns < 1 || o.endurance < enduranceParts*time.Second {
		return fmt.Errorf("seconds and turns must be at least 1, and endurance at least %ds", enduranceParts)
	}
	for name := range strings.SplitSeq(*only, ",") {
		at := slices.Index(names, name)
		if at < 0 {
			return fmt.Errorf("no measurement %q: there are %v", name, names)
		}
		if err := o.withServer(ctx, func(s *server) error { return measurements[at].run(ctx, o, s) }); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return figures.Save(o.json, o.saved)
}

// server is a `skein dev` with both protocols.
type server struct {
	*skeinproc.Process
	url     string
	metrics string // host:port
}

func (s *server) connect(ctx context.Context) (*pgx.Conn, error) { return pgx.Connect(ctx, s.url) }

// withServer calls use with a new server, which it then removes.
func (o *options) withServer(ctx context.Context, use func(*server) error) (err error) {
	data, err := os.MkdirTemp(o.scratch, "skein-postgres-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(data)) }()
	ports, err := skeinproc.FreePorts(2)
	if err != nil {
		return err
	}
	p, err := skeinproc.Start(ctx, o.skein, data, "--postgres", ports[0], "--http", ports[1])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Stop()) }()
	return use(&server{p, skeinURL(ports[0]), ports[1]})
}

func skeinURL(address string) string {
	return "postgresql://skein@" + address + "/skein?sslmode=disable"
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "MISSED"
}

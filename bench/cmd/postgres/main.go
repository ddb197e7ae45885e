// Command postgres measures PostgreSQL's protocol with pgx.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"skein/bench/internal/program"
	"skein/bench/internal/skeinproc"
)

type options struct {
	skein, scratch string
	duration       time.Duration
	connections    int
	data, pgBin    string
	scale          float64
	runs           int
}

// measurement gets a new server. It prints its figures beside their targets.
type measurement struct {
	name string
	run  func(context.Context, *options, *server) error
}

var measurements = []measurement{{"point", pointReads}, {"idle", idleConnections}, {"bulk", bulkRows}}

func main() { program.Main("postgres", mainError) }

func mainError(ctx context.Context, args []string) error {
	o := &options{}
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
	only := fs.String("only", strings.Join(names, ","), "the measurements to run")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() > 0 || o.duration <= 0 || o.connections < 1 || o.scale <= 0 || o.runs < 1 {
		return fmt.Errorf("unexpected arguments %v, or time, connections, sf or runs out of range", fs.Args())
	}
	for name := range strings.SplitSeq(*only, ",") {
		at := slices.Index(names, name)
		if at < 0 {
			return fmt.Errorf("no measurement %q: there are %v", name, names)
		}
		if err := o.measure(ctx, measurements[at]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// server is a `skein dev` with both protocols.
type server struct {
	*skeinproc.Process
	url string
}

func (s *server) connect(ctx context.Context) (*pgx.Conn, error) { return pgx.Connect(ctx, s.url) }

func (o *options) measure(ctx context.Context, m measurement) (err error) {
	data, err := os.MkdirTemp(o.scratch, "skein-postgres-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(data)) }()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	address := free.Addr().String()
	if err := free.Close(); err != nil {
		return err
	}
	p, err := skeinproc.Start(ctx, o.skein, data, "--postgres", address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Stop()) }()
	return m.run(ctx, o, &server{p, "postgresql://skein@" + address + "/skein?sslmode=disable"})
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "MISSED"
}

// Command pgdiff compares Skein's functions, casts and input formats with those of
// PostgreSQL. It fails on a difference that is not documented.
package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"regexp"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/bench/internal/pgdiff"
	"skein/bench/internal/program"
	"skein/bench/internal/skeinproc"
)

func main() { program.Main("pgdiff", run) }

func run(ctx context.Context, args []string) (err error) {
	flags := flag.NewFlagSet("pgdiff", flag.ContinueOnError)
	var o pgdiff.Options
	binary := flags.String("skein", "../bin/skein", "the skein `binary`")
	pgBin := flags.String("pg-bin", "", "the `directory` of PostgreSQL's programs (default: Debian's package)")
	only := flags.String("only", "", "compare only the forms that match this `regexp`, such as '^to_char|^cast date|^input'")
	numeric := flags.Bool("numeric", false, "compare nested numeric expressions digit for digit; needs PostgreSQL 17")
	workers := flags.Int("workers", 0, "run a cluster of this many workers instead of one node")
	flags.Uint64Var(&o.Seed, "seed", 1, "seed of the arguments")
	flags.IntVar(&o.Expressions, "n", 100_000, "expressions to compare")
	flags.IntVar(&o.Examples, "examples", 3, "differences to print per form")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if o.Only, err = regexp.Compile(*only); err != nil {
		return err
	}
	postgres, err := pgdiff.StartPostgres(ctx, *pgBin)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, postgres.Stop()) }()
	pg, err := pgconn.Connect(ctx, postgres.URL)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, pg.Close(ctx)) }()
	data, err := os.MkdirTemp("", "skein-pgdiff-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(data)) }()
	skein, err := start(ctx, *binary, data, *workers)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, skein.stop()) }()
	if *numeric {
		conn, err := pgconn.Connect(ctx, "postgres://skein@"+skein.postgres+"/skein?sslmode=disable")
		if err != nil {
			return err
		}
		return errors.Join(pgdiff.RunNumeric(ctx, conn, pg, o, os.Stdout), conn.Close(ctx))
	}
	client, err := skeinproc.DialSession(ctx, skein.flight)
	if err != nil {
		return err
	}
	return errors.Join(pgdiff.Run(ctx, client, pg, o, os.Stdout), client.Close())
}

// server is a running node or cluster, with the addresses of its protocols.
type server struct {
	flight, postgres string
	stop             func() error
}

func start(ctx context.Context, binary, data string, workers int) (server, error) {
	if workers > 0 {
		c, err := skeinproc.StartClusterWithPostgres(ctx, binary, data, workers, "--log-level", "error")
		if err != nil {
			return server{}, err
		}
		return server{c.Address, c.Postgres, c.Stop}, nil
	}
	ports, err := skeinproc.FreePorts(1)
	if err != nil {
		return server{}, err
	}
	p, err := skeinproc.Start(ctx, binary, ":memory:", "--log-level", "error", "--postgres", ports[0])
	if err != nil {
		return server{}, err
	}
	return server{p.Address, ports[0], p.Stop}, nil
}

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
	server, err := skeinproc.Start(ctx, *binary, ":memory:", "--log-level", "error")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	client, err := skeinproc.Dial(server.Address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	return pgdiff.Run(ctx, client, pg, o, os.Stdout)
}

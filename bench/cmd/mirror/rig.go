package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/jackc/pgx/v5"

	"skein/bench/internal/pgdiff"
	"skein/bench/internal/skeinproc"
)

// rig is the servers on which one part measures one build.
type rig struct {
	options
	binary  string
	older   bool // the build of --before
	figures figures

	postgres *pgdiff.Postgres
	server   *skeinproc.Process
	source   *pgx.Conn
	target   *skeinproc.Client
}

// run starts the servers, runs a part, and removes them.
func (r *rig) run(ctx context.Context, part func(context.Context, *rig) error) (err error) {
	scratch, err := os.MkdirTemp("", "skein-mirror-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	// Vacuums and checkpoints would run beside some measurements, and not beside others.
	if r.postgres, err = pgdiff.StartPostgres(ctx, r.pgBin, "wal_level=logical", "autovacuum=off", "max_wal_size=16GB"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.postgres.Stop()) }()
	if r.server, err = skeinproc.Start(ctx, r.binary, scratch, "--log-level", "error"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.server.Stop()) }()
	if r.source, err = pgx.Connect(ctx, r.postgres.URL); err != nil {
		return err
	}
	defer r.source.Close(ctx)
	if r.target, err = skeinproc.Dial(r.server.Address); err != nil {
		return err
	}
	defer r.target.Close()
	if err := r.exec(ctx, "CREATE TABLE marker (n int PRIMARY KEY); INSERT INTO marker VALUES (0)"); err != nil {
		return err
	}
	if err := part(ctx, r); err != nil {
		return fmt.Errorf("%s: %w", r.binary, err)
	}
	return nil
}

// exec runs statements in PostgreSQL.
func (r *rig) exec(ctx context.Context, format string, args ...any) error {
	_, err := r.source.Exec(ctx, fmt.Sprintf(format, args...))
	return err
}

// ask returns the one value of a query in Skein.
func (r *rig) ask(ctx context.Context, query string) (value string, _ error) {
	err := r.target.Each(ctx, query, func(batch arrow.RecordBatch) {
		if batch.NumRows() > 0 {
			value = strings.Clone(batch.Column(0).ValueStr(0))
		}
	})
	return value, err
}

// compare fails unless a query has the same text as its result on both sides.
func (r *rig) compare(ctx context.Context, checksum string) error {
	var want string
	err := r.source.QueryRow(ctx, checksum).Scan(&want)
	got, failed := r.ask(ctx, checksum)
	if err = errors.Join(err, failed); err == nil && got != want {
		err = fmt.Errorf("the checksum is %s in Skein and %s in PostgreSQL", got, want)
	}
	return err
}

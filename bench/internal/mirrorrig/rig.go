// Package mirrorrig runs the two ends of a mirror for a benchmark: a scratch PostgreSQL and `skein dev`.
package mirrorrig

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

// Rig is the two servers, and a client of each.
type Rig struct {
	Postgres *pgdiff.Postgres
	Server   *skeinproc.Process
	Source   *pgx.Conn
	Target   *skeinproc.Client
}

// Run starts the servers, calls use, and removes them.
func Run(ctx context.Context, binary, pgBin string, use func(*Rig) error) (err error) {
	r := &Rig{}
	scratch, err := os.MkdirTemp("", "skein-mirror-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	// Vacuums and checkpoints would run beside some measurements, and not beside others.
	if r.Postgres, err = pgdiff.StartPostgres(ctx, pgBin, "wal_level=logical", "autovacuum=off", "max_wal_size=16GB"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Postgres.Stop()) }()
	if r.Server, err = skeinproc.Start(ctx, binary, scratch, "--log-level", "error"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Server.Stop()) }()
	if r.Source, err = pgx.Connect(ctx, r.Postgres.URL); err != nil {
		return err
	}
	defer r.Source.Close(ctx)
	if r.Target, err = skeinproc.Dial(r.Server.Address); err != nil {
		return err
	}
	defer r.Target.Close()
	if err := use(r); err != nil {
		return fmt.Errorf("%s: %w", binary, err)
	}
	return nil
}

// Exec runs statements in PostgreSQL.
func (r *Rig) Exec(ctx context.Context, format string, args ...any) error {
	_, err := r.Source.Exec(ctx, fmt.Sprintf(format, args...))
	return err
}

// Ask returns the one value of a query in Skein.
func (r *Rig) Ask(ctx context.Context, query string) (value string, _ error) {
	err := r.Target.Each(ctx, query, func(batch arrow.RecordBatch) {
		if batch.NumRows() > 0 {
			value = strings.Clone(batch.Column(0).ValueStr(0))
		}
	})
	return value, err
}

// Compare fails unless a query has the same text as its result on both sides.
func (r *Rig) Compare(ctx context.Context, checksum string) error {
	var want string
	err := r.Source.QueryRow(ctx, checksum).Scan(&want)
	got, failed := r.Ask(ctx, checksum)
	if err = errors.Join(err, failed); err == nil && got != want {
		err = fmt.Errorf("the checksum is %s in Skein and %s in PostgreSQL", got, want)
	}
	return err
}

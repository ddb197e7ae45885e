package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"skein/bench/internal/pgdiff"
	"skein/bench/internal/skeinproc"
	"skein/bench/internal/tpchdata"
)

const (
	lineitemColumns = `l_orderkey bigint NOT NULL, l_partkey bigint NOT NULL, l_suppkey bigint NOT NULL, l_linenumber integer NOT NULL,
		l_quantity numeric(15,2) NOT NULL, l_extendedprice numeric(15,2) NOT NULL, l_discount numeric(15,2) NOT NULL, l_tax numeric(15,2) NOT NULL,
		l_returnflag text NOT NULL, l_linestatus text NOT NULL, l_shipdate date NOT NULL, l_commitdate date NOT NULL, l_receiptdate date NOT NULL,
		l_shipinstruct text NOT NULL, l_shipmode text NOT NULL, l_comment text NOT NULL`
	lineitemChecksum = `SELECT concat_ws(' ', count(*), sum(l_orderkey + l_partkey), sum(l_extendedprice * l_tax), sum(l_receiptdate - l_shipdate),
		sum(length(l_comment || l_shipmode))) FROM `
	// fetchedRows is the size of the result at scale factor 1.
	fetchedRows = 5_000_000
)

// bulk compares Skein with PostgreSQL, through the same client.
type bulk struct {
	runs    int
	servers [2]*pgx.Conn // Skein and PostgreSQL
}

// bulkRows measures COPY FROM STDIN of TPC-H's lineitem, and a query of most of its rows.
func bulkRows(ctx context.Context, o *options, s *server) (err error) {
	tables, err := tpchdata.Generate(ctx, o.data, fmt.Sprint(o.scale))
	if err != nil {
		return err
	}
	postgres, err := pgdiff.StartPostgres(ctx, o.pgBin, "max_wal_size=8GB") // No checkpoint interrupts a COPY.
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, postgres.Stop()) }()
	b := &bulk{runs: o.runs}
	for i, url := range []string{s.url, postgres.URL} {
		if b.servers[i], err = pgx.Connect(ctx, url); err != nil {
			return err
		}
		defer b.servers[i].Close(ctx)
	}
	if err := b.loadSource(ctx, s, tpchdata.File(tables, "lineitem")); err != nil {
		return err
	}
	fmt.Printf("%-36s %9s %14s  %s\n", fmt.Sprintf("lineitem at SF %v, best of %d", o.scale, o.runs), "Skein, s", "PostgreSQL, s", "Target, no slower")
	for _, c := range []struct{ format, key string }{{"text", ", PRIMARY KEY (l_orderkey, l_linenumber)"}, {"binary", ""}, {"csv", ""}, {"text", ""}} {
		if err := b.copyIn(ctx, o.scratch, c.format, c.key); err != nil {
			return err
		}
	}
	for code, format := range []string{"text", "binary"} {
		rows := int(fetchedRows * o.scale)
		err := b.compare(fmt.Sprintf("Fetch %d rows, %s", rows, format), func(conn *pgx.Conn) (time.Duration, error) {
			return fetch(ctx, conn, rows, int16(code))
		})
		if err != nil {
			return err
		}
	}
	fmt.Printf("Skein's peak memory: %d MiB\n\n", s.PeakMemory()>>20)
	return nil
}

// loadSource fills the table from which Skein writes the data of each COPY.
func (b *bulk) loadSource(ctx context.Context, s *server, parquet string) error {
	if _, err := b.servers[0].Exec(ctx, "CREATE TABLE source ("+lineitemColumns+")"); err != nil {
		return err
	}
	flight, err := skeinproc.Dial(s.Address)
	if err != nil {
		return err
	}
	_, err = flight.Load(ctx, "source", parquet)
	return errors.Join(err, flight.Close())
}

// compare lets the servers take turns, and prints the best time of each.
func (b *bulk) compare(name string, run func(*pgx.Conn) (time.Duration, error)) error {
	var best [2]time.Duration
	for range b.runs {
		for i, conn := range b.servers {
			took, err := run(conn)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			if best[i] == 0 || took < best[i] {
				best[i] = took
			}
		}
	}
	fmt.Printf("%-36s %9.2f %14.2f  %s\n", name, best[0].Seconds(), best[1].Seconds(), verdict(best[0] <= best[1]))
	return nil
}

// copyIn loads a file into an empty table, and checks the rows.
func (b *bulk) copyIn(ctx context.Context, scratch, format, key string) (err error) {
	file, err := os.CreateTemp(scratch, "skein-lineitem-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close(), os.Remove(file.Name())) }()
	buffered := bufio.NewWriterSize(file, 1<<20)
	_, err = b.servers[0].PgConn().CopyTo(ctx, buffered, "COPY (SELECT * FROM source ORDER BY l_orderkey, l_linenumber) TO STDOUT (FORMAT "+format+")")
	var want string
	if err := errors.Join(err, buffered.Flush(), file.Sync(), b.servers[0].QueryRow(ctx, lineitemChecksum+"source").Scan(&want)); err != nil {
		return err
	}
	name := "COPY FROM STDIN, " + format
	if key != "" {
		name += ", primary key"
	}
	return b.compare(name, func(conn *pgx.Conn) (time.Duration, error) {
		for _, text := range []string{"DROP TABLE IF EXISTS lineitem", "CREATE TABLE lineitem (" + lineitemColumns + key + ")"} {
			if _, err := conn.Exec(ctx, text); err != nil {
				return 0, err
			}
		}
		began := time.Now()
		_, err := conn.PgConn().CopyFrom(ctx, io.NewSectionReader(file, 0, math.MaxInt64), "COPY lineitem FROM STDIN (FORMAT "+format+")")
		took, got := time.Since(began), ""
		if err == nil {
			err = conn.QueryRow(ctx, lineitemChecksum+"lineitem", pgx.QueryExecModeExec).Scan(&got)
		}
		if err == nil && got != want {
			err = fmt.Errorf("the checksum is %s instead of %s", got, want)
		}
		if err == nil && conn == b.servers[1] { // PostgreSQL's deferred writes must not slow the next run.
			_, err = conn.Exec(ctx, "CHECKPOINT")
		}
		return took, err
	})
}

// fetch receives rows without converting their values.
func fetch(ctx context.Context, conn *pgx.Conn, want int, format int16) (time.Duration, error) {
	began, rows := time.Now(), 0
	result := conn.PgConn().ExecParams(ctx, fmt.Sprint("SELECT * FROM lineitem LIMIT ", want), nil, nil, nil, []int16{format})
	for result.NextRow() {
		rows++
	}
	_, err := result.Close()
	if err == nil && rows != want {
		err = fmt.Errorf("%d rows instead of %d", rows, want)
	}
	return time.Since(began), err
}

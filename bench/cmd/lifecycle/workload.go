package main

import (
	"context"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/bench/internal/tpchdata"
	"skein/internal/testing/compare"
)

const (
	aggregates = `SELECT l_returnflag || l_linestatus, count(*), sum(l_orderkey), sum(l_quantity), sum(l_extendedprice), sum(length(l_comment))
		FROM lineitem GROUP BY 1
		UNION ALL SELECT 'side', count(*), sum(c_custkey), min(c_acctbal), sum(c_acctbal), sum(length(c_comment)) FROM side`
	fullSort = "SELECT * FROM lineitem ORDER BY l_comment"
	// sortChecksum ties each row's sort key to another of its columns.
	sortChecksum = "SELECT count(*), sum(l_orderkey * length(l_comment)) FROM lineitem"
)

func sparseDelete(round int) string {
	return fmt.Sprintf("DELETE FROM lineitem WHERE l_partkey %% 2600 = %d", 50+round)
}

func update(round int) string {
	return fmt.Sprintf("UPDATE lineitem SET l_quantity = l_quantity + 1 WHERE l_partkey %% 100 = %d", round%100)
}

// sideFile alternates, so that a replace without effect would show.
func (r *run) sideFile(round int) string {
	return tpchdata.File([]string{r.full, r.small}[round%2], "customer")
}

// expected are DuckDB's answers.
type expected struct {
	rounds []compare.Rows
	sorted compare.Rows
}

// expect runs the rounds on DuckDB, before the cluster needs the machine.
func (r *run) expect(ctx context.Context, rounds int) (want expected, err error) {
	version, err := r.duck.Version(ctx)
	if err != nil {
		return want, err
	}
	fmt.Println("computing the expected results with DuckDB", version)
	from := func(file string) string { return " FROM read_parquet('" + strings.ReplaceAll(file, "'", "''") + "')" }
	statements := []string{"SET memory_limit = '2GiB'", "CREATE TABLE lineitem AS" + from(tpchdata.File(r.full, "lineitem"))}
	for round := 1; round <= rounds; round++ {
		statements = append(statements, "INSERT INTO lineitem"+from(tpchdata.File(r.small, "lineitem")),
			sparseDelete(round), update(round), "CREATE OR REPLACE TABLE side AS"+from(r.sideFile(round)))
		if err := r.duck.Exec(ctx, strings.Join(statements, ";")); err != nil {
			return want, err
		}
		rows, _, err := r.duck.Query(ctx, aggregates)
		if err != nil {
			return want, err
		}
		want.rounds, statements = append(want.rounds, rows), nil
	}
	want.sorted, _, err = r.duck.Query(ctx, sortChecksum)
	return want, err
}

type step struct {
	name string
	do   func() error
}

// timed runs steps and prints one line with their times.
func (r *run) timed(title string, steps ...step) error {
	line := title + ":"
	for _, s := range steps {
		began := time.Now()
		if err := s.do(); err != nil {
			return fmt.Errorf("%s, %s: %w", title, s.name, err)
		}
		line += fmt.Sprintf(" %s %.1f s,", s.name, time.Since(began).Seconds())
	}
	fmt.Printf("%s peak memory so far %d MiB\n", line, slices.Max(r.memory.peaks())>>20)
	return nil
}

func (r *run) workload(ctx context.Context, want expected) error {
	err := r.timed("ingest",
		step{"lineitem", func() error { return r.create(ctx, "lineitem", tpchdata.File(r.full, "lineitem")) }},
		step{"side", func() error { return r.create(ctx, "side", r.sideFile(0)) }})
	if err != nil {
		return err
	}
	if err := r.checkTablets(ctx); err != nil {
		return err
	}
	var changed time.Time
	for i, rows := range want.rounds {
		if changed, err = r.round(ctx, i+1, rows); err != nil {
			return err
		}
	}
	if err := r.checkDisk(ctx, "the last change", changed); err != nil {
		return err
	}
	if err := r.timed("full sort", step{"all rows", func() error { return r.sort(ctx, want.sorted) }}); err != nil {
		return err
	}
	if err := r.checkTablets(ctx); err != nil {
		return err
	}
	if err := r.skein.Exec(ctx, "DROP TABLE lineitem"); err != nil {
		return err
	}
	return r.checkDisk(ctx, "DROP TABLE", time.Now())
}

// create makes a table by an ingest and records the size of its rows.
func (r *run) create(ctx context.Context, table, file string) error {
	rows, err := r.skein.Replace(ctx, table, file)
	if err != nil {
		return err
	}
	return poll(ctx, "the size of "+table, func() (bool, error) {
		n, err := r.numbers(ctx, "SELECT sum(row_count), sum(bytes) FROM skein.tablets WHERE table_name = '%s'", table)
		if err != nil {
			return false, err
		}
		r.rowBytes[table] = float64(n[1]) / float64(rows)
		return n[0] == rows, nil
	})
}

// round returns when its last change was acknowledged. No statement is repeated.
func (r *run) round(ctx context.Context, round int, want compare.Rows) (changed time.Time, err error) {
	victim := 1 + round%workers
	err = r.timed(fmt.Sprint("round ", round),
		step{"append", func() error {
			_, err := r.skein.Load(ctx, "lineitem", tpchdata.File(r.small, "lineitem"))
			return err
		}},
		step{"delete", func() error { return r.skein.Exec(ctx, sparseDelete(round)) }},
		step{"update", func() error { return r.skein.Exec(ctx, update(round)) }},
		step{"replace", func() error {
			_, err := r.skein.Replace(ctx, "side", r.sideFile(round))
			changed = time.Now()
			return err
		}},
		step{fmt.Sprint("kill -9 and restart of worker ", victim), func() error { return r.crash(ctx, victim) }},
		step{"aggregates", func() error {
			got, _, err := r.skein.Query(ctx, aggregates)
			if err != nil {
				return err
			}
			return equal(got, want)
		}})
	return changed, err
}

// crash kills a worker and waits until it is ready again.
func (r *run) crash(ctx context.Context, worker int) error {
	if err := r.cluster.Kill(worker); err != nil {
		return err
	}
	if err := r.cluster.Restart(worker); err != nil {
		return err
	}
	return poll(ctx, "the restarted worker", func() (bool, error) { return r.cluster.Ready(ctx, worker), nil })
}

func (r *run) sort(ctx context.Context, want compare.Rows) error {
	var rows, checksum, misplaced int64
	var last string
	err := r.skein.Each(ctx, fullSort, func(b arrow.RecordBatch) {
		keys, comments := b.Column(0).(*array.Int64), b.Column(int(b.NumCols())-1).(*array.String)
		for i := range comments.Len() {
			if comments.Value(i) < last {
				misplaced++
			}
			last = comments.Value(i)
			checksum += keys.Value(i) * int64(len(last))
		}
		rows, last = rows+b.NumRows(), strings.Clone(last)
	})
	if err != nil {
		return err
	}
	if misplaced > 0 {
		return fmt.Errorf("%d rows are out of order", misplaced)
	}
	return equal(compare.Rows{{big.NewRat(rows, 1), big.NewRat(checksum, 1)}}, want)
}

func equal(got, want compare.Rows) error {
	if difference := compare.Difference(got, want, nil); difference != "" {
		return fmt.Errorf("the result differs from DuckDB's: %s", difference)
	}
	return nil
}

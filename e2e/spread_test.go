package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// ingestSeries ingests the ids from 1 to n in batches of 10,000.
func ingestSeries(t *testing.T, c *client.Client, table string, mode client.Mode, n int64, options map[string]string) {
	t.Helper()
	schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	var batches []arrow.RecordBatch
	for id := int64(1); id <= n; id++ {
		b.Field(0).(*array.Int64Builder).Append(id)
		if id%10_000 == 0 || id == n {
			batches = append(batches, b.NewRecordBatch())
		}
	}
	rows, err := array.NewRecordReader(schema, batches)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Release()
	if got, err := c.IngestWithOptions(harness.Context(t), client.Table{Name: table}, mode, options, rows); err != nil || got != n {
		t.Fatalf("ingest of %d rows into %s with %v: %d, %v", n, table, options, got, err)
	}
}

// wantSeries checks that a table holds some copies of the ids from 1 to n.
func wantSeries(t *testing.T, c *client.Client, table string, copies, n int64) {
	t.Helper()
	got, err := harness.Query(harness.Context(t), c, "SELECT count(*), sum(id), count(DISTINCT id) FROM "+table)
	if want := fmt.Sprintf("%d,%d,%d", copies*n, copies*n*(n+1)/2, n); err != nil || got[0] != want {
		t.Fatalf("table %s: %v, %v; want %s", table, got, err, want)
	}
}

// awaitSpread waits until each of three workers leads a fifth of a table's rows or more.
// The wait is longer than the minute for which the balancer leaves a tablet alone after failed transfers.
func awaitSpread(t *testing.T, c *client.Client, table string, rows int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Timeout)
	defer cancel()
	harness.EventuallyIn(ctx, t, "spreading "+table, func(context.Context) error {
		got, err := harness.Query(t.Context(), c, fmt.Sprintf(`SELECT count(*), sum(n) FROM (SELECT sum(row_count) n FROM skein.tablets
			WHERE table_name = '%s' GROUP BY leader_node) WHERE n >= %d`, table, rows/5))
		if err != nil || got[0] == fmt.Sprint("3,", rows) {
			return err
		}
		tablets, err := harness.Query(t.Context(), c, "SELECT tablet_id, leader_node, row_count FROM skein.tablets WHERE table_name = '"+table+"'")
		return errors.Join(fmt.Errorf("the tablets, leaders and rows are %q", tablets), err)
	})
}

func TestTablesSpread(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const rows = 400_000
	f := harness.StartClusterOf(t, harness.Workers, 2)
	f.AwaitAll()
	c, other := harness.Dial(t, f.Flights[0]), harness.Dial(t, f.Flights[1])
	harness.AwaitNodes(t, c, 3)
	harness.MustExec(t, c, "CALL skein.set_setting('spread_rows', '50000')")
	wantTablets := func(t *testing.T, table string, n int) {
		t.Helper()
		if got := tabletsOf(t, c, table); len(got) != n {
			t.Fatalf("table %s has tablets %v, want %d", table, got, n)
		}
	}
	// These two are split in the background while the other cases run.
	stored := map[string]string{"stored": "", "stored_keyed": "PRIMARY KEY"}
	if testtier.Reduced(t) {
		clear(stored)
	}
	for table, key := range stored {
		harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE %s (id BIGINT %s) WITH (auto_split = off)", table, key))
		ingestSeries(t, c, table, client.Append, rows, nil)
		wantTablets(t, table, 1)
		harness.MustExec(t, c, "ALTER TABLE "+table+" SET (auto_split = on)")
	}
	t.Run("ingest and change", func(t *testing.T) {
		ingestSeries(t, c, "t", client.Create, 40_000, nil)
		wantTablets(t, "t", 1)
		ingestSeries(t, c, "t", client.Replace, rows, nil)
		wantTablets(t, "t", 3)
		awaitSpread(t, c, "t", rows)
		harness.MustExec(t, c, "INSERT INTO t SELECT -id FROM t")
		wantTablets(t, "t", 3)
		harness.MustExec(t, c, "UPDATE t SET id = -id WHERE id < 0")
		harness.MustExec(t, c, "DELETE FROM t WHERE id > 300000")
		wantSeries(t, c, "t", 2, 300_000)
		harness.MustExec(t, other, "TRUNCATE t")
		harness.Until(t, c, "SELECT count(*) FROM t", "0")
	})
	for table, key := range map[string]string{"named": "", "named_keyed": "PRIMARY KEY"} {
		t.Run(table, func(t *testing.T) {
			harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE %s (id BIGINT %s)", table, key))
			options := map[string]string{"skein.write_id": "w", "skein.write_tablets": tabletsOf(t, c, table)[0]}
			ingestSeries(t, c, table, client.Append, rows, options)
			wantTablets(t, table, 3)
			awaitSpread(t, c, table, rows)
			if key == "" {
				ingestSeries(t, c, table, client.Append, rows, options) // the same attempt
				harness.MustExec(t, c, "CALL skein.split_tablet("+options["skein.write_tablets"]+")")
			}
			options["skein.write_attempt"] = "1"
			ingestSeries(t, other, table, client.Append, rows, options)
			wantSeries(t, other, table, 1, rows)
		})
	}
	t.Run("small appends", func(t *testing.T) {
		harness.MustExec(t, c, "CREATE TABLE small (id BIGINT)")
		for i := range 7 {
			ingestSeries(t, c, "small", client.Append, 25_000, nil)
			harness.Until(t, c, "SELECT sum(row_count) FROM skein.tablets WHERE table_name = 'small'", fmt.Sprint((i+1)*25_000))
		}
		awaitSpread(t, c, "small", 175_000)
		wantSeries(t, c, "small", 7, 25_000)
	})
	t.Run("atomic", func(t *testing.T) {
		harness.MustExec(t, c, "CREATE TABLE whole (id BIGINT NOT NULL)")
		harness.Until(t, other, "SELECT count(*) FROM whole", "0")
		var writers sync.WaitGroup
		defer writers.Wait()
		for _, null := range []int{0, rows, 0} { // one write fails at its last row
			conn := harness.Dial(t, f.Flights[0])
			writers.Go(func() {
				_, err := conn.Exec(harness.Context(t), fmt.Sprintf("INSERT INTO whole SELECT nullif(g, %d) FROM generate_series(1, %d) s(g)", null, rows))
				if (err != nil) != (null != 0) {
					t.Errorf("insert with NULL at %d: %v", null, err)
				}
			})
		}
		for ctx, count := harness.Context(t), ""; count != fmt.Sprint(2*rows); {
			got, err := harness.Query(ctx, other, "SELECT count(*) FROM whole")
			if count = strings.Join(got, ""); err != nil || count != "0" && count != fmt.Sprint(rows) && count != fmt.Sprint(2*rows) {
				t.Fatalf("a reader sees %s rows, %v", count, err)
			}
		}
	})
	for table := range stored {
		awaitSpread(t, c, table, rows)
		wantSeries(t, c, table, 1, rows)
	}
}

// A cluster begins with one worker, replicates its table, and loses that worker.
func TestAlterReplicas(t *testing.T) {
	testtier.LongSequential(t) // It waits for new workers to get their votes.
	t.Parallel()
	c := newGrownCluster(t)
	c.found(1)
	c.start(1)
	conn := c.gateway(1)
	harness.AwaitNodes(t, conn, 1)
	ingestSeries(t, conn, "t", client.Create, 50_000, nil)
	for option, code := range map[string]string{"3": "22023", "0": "22023", "'x'": "22023", "1, replicas = 1": "42601"} {
		if _, err := conn.Exec(harness.Context(t), "ALTER TABLE t SET (replicas = "+option+")"); err == nil || harness.SQLState(err) != code {
			t.Errorf("replicas = %s: %v, want %s", option, err, code)
		}
	}
	for _, id := range []int{2, 3} {
		c.place(id)
		c.admin(c.joining(id, c.token(1))...)
		c.start(id)
	}
	harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE state = 'active'", "3")
	harness.MustExec(t, conn, "ALTER TABLE t SET (replicas = 3)")
	c.workers[1].Kill()
	harness.Until(t, conn, "SELECT count(*) FROM t", "50000")
	ingestSeries(t, conn, "t", client.Append, 50_000, nil)
	harness.MustExec(t, conn, "ALTER TABLE t SET (replicas = 1, auto_split = off)")
	harness.Until(t, conn, "SELECT count(*), count(*) FILTER (WHERE node_id = 1) FROM skein.replicas", "1,0")
	ingestSeries(t, conn, "t", client.Append, 50_000, nil)
	wantSeries(t, conn, "t", 3, 50_000)
}

package e2e

import (
	"github.com/apache/arrow-go/v18/arrow/csv"

	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// csvInput returns the rows of a CSV text, with the types of its first row.
func csvInput(t *testing.T, text string) array.RecordReader {
	t.Helper()
	parsed := csv.NewInferringReader(strings.NewReader(text), csv.WithHeader(true), csv.WithChunk(1<<14))
	defer parsed.Release()
	var batches []arrow.RecordBatch
	for parsed.Next() {
		parsed.RecordBatch().Retain()
		batches = append(batches, parsed.RecordBatch())
	}
	harness.NoError(t, parsed.Err())
	rows, err := array.NewRecordReader(parsed.Schema(), batches)
	harness.NoError(t, err)
	t.Cleanup(rows.Release)
	return rows
}

func TestColumnRulesApplyToIngestsAndSurviveACrash(t *testing.T) {
	data := t.TempDir()
	server := harness.StartDev(t, data)
	c, table := harness.Dial(t, server.Flight), client.Table{Name: "t"}
	harness.MustExec(t, c, `CREATE TABLE t (id serial CONSTRAINT pk PRIMARY KEY, "Qty" int CHECK (qty > 0), at timestamp DEFAULT (now() AT TIME ZONE 'UTC'),
		twice int GENERATED ALWAYS AS (qty * 2) STORED, n int GENERATED ALWAYS AS IDENTITY (START 10))`)

	// The statement that SHOW CREATE TABLE returns creates the same table.
	ddl, err := harness.Query(harness.Context(t), c, "SHOW CREATE TABLE t")
	if err != nil {
		t.Fatal(err)
	}
	harness.MustExec(t, c, "DROP TABLE t")
	harness.MustExec(t, c, strings.ReplaceAll(strings.Trim(strings.Join(ddl, "\n"), `"`), `""`, `"`))
	harness.AwaitAnswer(t, c, "SHOW CREATE TABLE t", strings.Join(ddl, " "))

	for _, step := range [][2]string{{"qty\n1\n2\n", ""}, {"qty\n3\n-1\n", "23514"}, {"qty,twice\n1,2\n", "428C9"}} {
		_, err := c.Ingest(harness.Context(t), table, client.Append, csvInput(t, step[0]))
		if (err == nil) != (step[1] == "") || err != nil && harness.SQLState(err) != step[1] {
			t.Fatalf("%q: %v", step[0], err)
		}
	}
	harness.MustExec(t, c, "ALTER TABLE t ALTER id TYPE bigint")
	harness.MustExec(t, c, "ALTER TABLE t ALTER at SET NOT NULL")
	server.Kill()

	server = harness.StartDev(t, data)
	file := filepath.Join(t.TempDir(), "rows.csv")
	if err := os.WriteFile(file, []byte("QTY\n7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr, code := harness.Command(t, "", "load", "--addr", server.Flight, "--table", "t", file); code != 0 {
		t.Fatal(stderr)
	}
	harness.AwaitAnswer(t, harness.Dial(t, server.Flight), "SELECT id, twice, n FROM t ORDER BY id", "1,2,10 2,4,11 5,14,14")
}

// pausedInput calls atEnd when its rows are sent, before the ingest commits.
type pausedInput struct {
	array.RecordReader
	atEnd func()
}

func (r pausedInput) Next() bool {
	more := r.RecordReader.Next()
	if !more {
		r.atEnd()
	}
	return more
}

func TestAlterTableWithConcurrentWriters(t *testing.T) {
	testtier.Long(t)
	f := harness.StartClusterOf(t, harness.Workers, 2)
	f.AwaitAll()
	altering, other := harness.Dial(t, f.Flights[0]), harness.Dial(t, f.Flights[1])
	harness.MustExec(t, altering, "CREATE TABLE t (id serial PRIMARY KEY, n int) WITH (tablets = 3)")
	var acknowledged atomic.Int64
	const totals = "SELECT count(*), count(*) FILTER (WHERE n < 0) FROM t"

	t.Run("an open ingest cannot commit past a new constraint", func(t *testing.T) {
		release, done := make(chan struct{}), make(chan error, 1)
		rows := pausedInput{csvInput(t, "n\n"+strings.Repeat("-1\n", 140_000)), func() { <-release }}
		go func() {
			_, err := other.Ingest(harness.Context(t), client.Table{Name: "t"}, client.Append, rows)
			done <- err
		}()
		harness.AwaitAnswer(t, altering, "SELECT last_value >= 140000 FROM t_id_seq", "true")
		harness.MustExec(t, altering, "ALTER TABLE t ADD CHECK (n >= 0)")
		close(release)
		if err := <-done; err == nil || harness.SQLState(err) != "40001" {
			t.Fatalf("the ingest: %v", err)
		}
		harness.AwaitAnswer(t, altering, totals, "0,0")
	})

	t.Run("rewrites keep every acknowledged row", func(t *testing.T) {
		var stop atomic.Bool
		var writers sync.WaitGroup
		defer writers.Wait()
		defer stop.Store(true)
		for i, statement := range []string{"INSERT INTO t (n) VALUES (1)", "INSERT INTO t (n) VALUES (1), (2), (3)", "INSERT INTO t (n) VALUES (1), (2)"} {
			c := harness.Dial(t, f.Flights[i%2])
			writers.Go(func() {
				for !stop.Load() {
					if n, err := c.Exec(harness.Context(t), statement); err == nil {
						acknowledged.Add(n)
					} else if harness.SQLState(err) != "40001" {
						t.Error(err)
						return
					}
				}
			})
		}
		for _, action := range []string{"ALTER n TYPE bigint USING n + 0", "ALTER n SET NOT NULL", "DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, n)"} {
			harness.MustExec(t, altering, "ALTER TABLE t "+action)
			harness.AwaitAnswer(t, other, fmt.Sprintf("SELECT count(*) > %d FROM t", acknowledged.Load()+20), "true")
		}
	})
	harness.AwaitAnswer(t, other, "SELECT count(*), count(DISTINCT id) FROM t", fmt.Sprintf("%d,%[1]d", acknowledged.Load()))

	t.Run("a gateway dies during a rewrite", func(t *testing.T) {
		harness.MustExec(t, altering, "INSERT INTO t (n) SELECT 1 FROM generate_series(1, 20000)")
		var alter sync.WaitGroup
		alter.Go(func() { // it would take minutes
			if _, err := altering.Exec(harness.Context(t), "ALTER TABLE t ADD k serial, ALTER n TYPE int USING length(md5(repeat(id::text, 1000000)))"); err == nil {
				t.Error("the statement outlived its gateway")
			}
		})
		harness.AwaitAnswer(t, other, "SELECT count(*) FROM pg_sequences", "2") // the copy exists
		f.Gateways[0].Kill()
		alter.Wait()
		harness.MustExec(t, other, "INSERT INTO t (n) VALUES (1)")
		harness.AwaitAnswer(t, other, totals, fmt.Sprintf("%d,0", acknowledged.Load()+20001))
		harness.AwaitAnswer(t, other, "SELECT count(*) FROM pg_sequences", "1")
		harness.AwaitAnswer(t, other, "SELECT data_type FROM information_schema.columns WHERE table_name = 't' ORDER BY ordinal_position", "integer bigint")
	})
}

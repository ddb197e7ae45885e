package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/internal/cli/client"
	"skein/internal/cli/load"
	"skein/internal/testtier"
)

// awaitAnswer waits until a query has the given rows, which spaces separate.
func awaitAnswer(t *testing.T, c *client.Client, statement, want string) {
	t.Helper()
	eventually(t, statement, func(ctx context.Context) error {
		rows, err := query(ctx, c, statement)
		if got := strings.Join(rows, " "); err == nil && got != want {
			err = fmt.Errorf("%s, want %s", got, want)
		}
		return err
	})
}

func csvInput(t *testing.T, text string) array.RecordReader {
	t.Helper()
	rows, err := load.Text(t.Context(), "input.csv", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(rows.Release)
	return rows
}

func TestColumnRulesApplyToIngestsAndSurviveACrash(t *testing.T) {
	data := t.TempDir()
	server := startDev(t, data)
	c, table := dial(t, server.flight), client.Table{Name: "t"}
	mustExec(t, c, `CREATE TABLE t (id serial CONSTRAINT pk PRIMARY KEY, "Qty" int CHECK (qty > 0), at timestamp DEFAULT (now() AT TIME ZONE 'UTC'),
		twice int GENERATED ALWAYS AS (qty * 2) STORED, n int GENERATED ALWAYS AS IDENTITY (START 10))`)

	// The statement that SHOW CREATE TABLE returns creates the same table.
	ddl, err := query(testContext(t), c, "SHOW CREATE TABLE t")
	if err != nil {
		t.Fatal(err)
	}
	mustExec(t, c, "DROP TABLE t")
	mustExec(t, c, strings.ReplaceAll(strings.Trim(strings.Join(ddl, "\n"), `"`), `""`, `"`))
	awaitAnswer(t, c, "SHOW CREATE TABLE t", strings.Join(ddl, " "))

	for _, step := range [][2]string{{"qty\n1\n2\n", ""}, {"qty\n3\n-1\n", "23514"}, {"qty,twice\n1,2\n", "428C9"}} {
		_, err := c.Ingest(testContext(t), table, client.Append, csvInput(t, step[0]))
		if (err == nil) != (step[1] == "") || err != nil && stateOf(err) != step[1] {
			t.Fatalf("%q: %v", step[0], err)
		}
	}
	mustExec(t, c, "ALTER TABLE t ALTER id TYPE bigint")
	mustExec(t, c, "ALTER TABLE t ALTER at SET NOT NULL")
	server.kill()

	server = startDev(t, data)
	file := filepath.Join(t.TempDir(), "rows.csv")
	if err := os.WriteFile(file, []byte("QTY\n7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr, code := command(t, "", "load", "--addr", server.flight, "--table", "t", file); code != 0 {
		t.Fatal(stderr)
	}
	awaitAnswer(t, dial(t, server.flight), "SELECT id, twice, n FROM t ORDER BY id", "1,2,10 2,4,11 5,14,14")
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
	f := startFleet(t, 2)
	f.awaitAll()
	altering, other := dial(t, f.flights[0]), dial(t, f.flights[1])
	mustExec(t, altering, "CREATE TABLE t (id serial PRIMARY KEY, n int) WITH (tablets = 3)")
	var acknowledged atomic.Int64
	const totals = "SELECT count(*), count(*) FILTER (WHERE n < 0) FROM t"

	t.Run("an open ingest cannot commit past a new constraint", func(t *testing.T) {
		release, done := make(chan struct{}), make(chan error, 1)
		rows := pausedInput{csvInput(t, "n\n"+strings.Repeat("-1\n", 140_000)), func() { <-release }}
		go func() {
			_, err := other.Ingest(testContext(t), client.Table{Name: "t"}, client.Append, rows)
			done <- err
		}()
		awaitAnswer(t, altering, "SELECT last_value >= 140000 FROM t_id_seq", "true")
		mustExec(t, altering, "ALTER TABLE t ADD CHECK (n >= 0)")
		close(release)
		if err := <-done; err == nil || stateOf(err) != "40001" {
			t.Fatalf("the ingest: %v", err)
		}
		awaitAnswer(t, altering, totals, "0,0")
	})

	t.Run("rewrites keep every acknowledged row", func(t *testing.T) {
		var stop atomic.Bool
		var writers sync.WaitGroup
		defer writers.Wait()
		defer stop.Store(true)
		for i, statement := range []string{"INSERT INTO t (n) VALUES (1)", "INSERT INTO t (n) VALUES (1), (2), (3)", "INSERT INTO t (n) VALUES (1), (2)"} {
			c := dial(t, f.flights[i%2])
			writers.Go(func() {
				for !stop.Load() {
					if n, err := c.Exec(testContext(t), statement); err == nil {
						acknowledged.Add(n)
					} else if stateOf(err) != "40001" {
						t.Error(err)
						return
					}
				}
			})
		}
		for _, action := range []string{"ALTER n TYPE bigint", "ALTER n SET NOT NULL", "DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, n)"} {
			mustExec(t, altering, "ALTER TABLE t "+action)
			awaitAnswer(t, other, fmt.Sprintf("SELECT count(*) > %d FROM t", acknowledged.Load()+20), "true")
		}
	})
	awaitAnswer(t, other, "SELECT count(*), count(DISTINCT id) FROM t", fmt.Sprintf("%d,%[1]d", acknowledged.Load()))

	t.Run("a gateway dies during a rewrite", func(t *testing.T) {
		mustExec(t, altering, "INSERT INTO t (n) SELECT 1 FROM generate_series(1, 20000)")
		var alter sync.WaitGroup
		alter.Go(func() { // it would take minutes
			if _, err := altering.Exec(testContext(t), "ALTER TABLE t ADD k serial, ALTER n TYPE int USING length(md5(repeat(id::text, 1000000)))"); err == nil {
				t.Error("the statement outlived its gateway")
			}
		})
		awaitAnswer(t, other, "SELECT count(*) FROM pg_sequences", "2") // the copy exists
		f.gateways[0].kill()
		alter.Wait()
		mustExec(t, other, "INSERT INTO t (n) VALUES (1)")
		awaitAnswer(t, other, totals, fmt.Sprintf("%d,0", acknowledged.Load()+20001))
		awaitAnswer(t, other, "SELECT count(*) FROM pg_sequences", "1")
		awaitAnswer(t, other, "SELECT data_type FROM information_schema.columns WHERE table_name = 't' ORDER BY ordinal_position", "integer bigint")
	})
}

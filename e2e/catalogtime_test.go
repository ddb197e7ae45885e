package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// whileCommitting calls read in a loop for each of two readers, until all transactions have committed.
func whileCommitting(t *testing.T, writer string, transactions []string, read func(reader int)) {
	t.Helper()
	var over atomic.Bool
	var readers sync.WaitGroup
	defer readers.Wait()
	defer over.Store(true)
	for reader := range 2 {
		readers.Go(func() {
			for !over.Load() && !t.Failed() {
				read(reader)
			}
		})
	}
	c := harness.Dial(t, writer)
	for _, statements := range transactions {
		harness.MustExec(t, c, "BEGIN; "+statements+"; COMMIT")
	}
}

// Each transaction changes a definition and a row, so that both have the same number.
func TestDefinitionsAndRowsAreOfOneTimestamp(t *testing.T) {
	t.Parallel()
	rounds := 30
	if testtier.Reduced(t) {
		rounds = 6
	}
	changes := []string{
		"CREATE OR REPLACE TABLE prices AS SELECT %d AS n",
		"CREATE TABLE next AS SELECT %d AS n; ALTER TABLE prices RENAME TO old_%[1]d; ALTER TABLE next RENAME TO prices",
		"ALTER TABLE prices RENAME n TO old; ALTER TABLE prices ADD n INT DEFAULT %d, DROP old",
	}
	var transactions []string
	for n := 1; n <= rounds*len(changes); n++ {
		transactions = append(transactions, fmt.Sprintf(changes[n%len(changes)]+"; CREATE OR REPLACE VIEW label AS SELECT %[1]d AS n; UPDATE edition SET n = %[1]d", n))
	}
	run := func(t *testing.T, writer, reader string) {
		c, ctx := harness.Dial(t, reader), t.Context()
		harness.MustExec(t, c, "CREATE TABLE prices AS SELECT 0 AS n; CREATE TABLE edition AS SELECT 0 AS n; CREATE VIEW label AS SELECT 0 AS n")
		var reads atomic.Int64
		whileCommitting(t, writer, transactions, func(reader int) {
			query := "SELECT e.n - x.n FROM edition e, " + []string{"prices", "label"}[reader] + " x"
			switch rows, err := harness.Query(ctx, c, query); {
			case err == nil && strings.Join(rows, " ") == "0":
				reads.Add(1)
			case harness.SQLState(err) != "40001" && harness.SQLState(err) != "42P01": // The table went while it was read.
				t.Errorf("%s: %q, error %v", query, rows, err)
			}
		})
		if reads.Load() == 0 {
			t.Error("no query has succeeded")
		}
	}
	t.Run("one gateway", func(t *testing.T) {
		t.Parallel()
		server := harness.StartDev(t, ":memory:")
		run(t, server.Flight, server.Flight)
	})
	t.Run("two gateways", func(t *testing.T) {
		t.Parallel()
		f := harness.StartClusterOf(t, 1, 2)
		f.AwaitAll()
		run(t, f.Flights[0], f.Flights[1])
	})
}

// Each transaction moves all rows between a lasting table and a new one.
func TestBackupsOfMovingRowsAreWhole(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f := harness.StartClusterOf(t, 1, 2)
	f.AwaitAll()
	harness.MustExec(t, harness.Dial(t, f.Flight), "CREATE TABLE live AS SELECT n FROM generate_series(1, 100) g(n)")
	var transactions []string
	for range 30 {
		transactions = append(transactions, "CREATE TABLE moved AS TABLE live; DELETE FROM live", "INSERT INTO live TABLE moved; DROP TABLE moved")
	}
	dir := t.TempDir()
	var taken atomic.Int64
	whileCommitting(t, f.Flights[0], transactions, func(int) {
		stdout, stderr, code := harness.Command(t, "", "backup", filepath.Join(dir, fmt.Sprint(taken.Add(1))), "--addr", f.Flights[1])
		if code != 0 || !strings.Contains(stdout+stderr, " 100 rows") {
			t.Errorf("a backup exits with %d:\n%s%s", code, stdout, stderr)
		}
	})
	t.Logf("%d backups", taken.Load())
}

func TestOrphansAreRefusedWhileTheirConstraintIsRenamed(t *testing.T) {
	t.Parallel()
	f := harness.StartClusterOf(t, 1, 2)
	f.AwaitAll()
	c := harness.Dial(t, f.Flights[1])
	harness.MustExec(t, c, "CREATE TABLE p (k INT PRIMARY KEY); CREATE TABLE c (id INT UNIQUE, k INT CONSTRAINT fk0 REFERENCES p)")
	var renames []string
	for n := range 20 {
		renames = append(renames, fmt.Sprintf("COMMIT; ALTER TABLE c RENAME CONSTRAINT fk%d TO fk%d", n, n+1))
	}
	whileCommitting(t, f.Flights[0], renames, func(int) {
		_, err := c.Exec(t.Context(), "INSERT INTO c SELECT n, n FROM generate_series(1, 20000) g(n)")
		if state := harness.SQLState(err); state != "23503" && state != "40001" {
			t.Errorf("an INSERT of orphans: error %v", err)
		}
	})
	harness.ExpectRows(t, c, "SELECT count(*) FROM c", "0")
}

func TestAnUndoneMigrationLeavesNothing(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t SELECT n FROM generate_series(1, 1000) g(n)")
	tablet, err := harness.Query(harness.Context(t), c, "SELECT tablet_id FROM skein.tablets WHERE table_name = 't'")
	harness.NoError(t, err)
	harness.MustExec(t, c, "BEGIN; ALTER TABLE t ADD s SERIAL; ALTER TABLE t ALTER id TYPE BIGINT USING id + 0")
	harness.Refused(t, harness.Dial(t, server.Flight), "CALL skein.split_tablet("+tablet[0]+")", "55006")
	harness.MustExec(t, c, "ROLLBACK")
	harness.Eventually(t, "the sequence's name is free", func(ctx context.Context) error {
		_, err := c.Exec(ctx, "CREATE SEQUENCE t_s_seq")
		return err
	})
}

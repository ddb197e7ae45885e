package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// A worker checks a table's version when a stream opens. The stream may outlast a change.
func TestIngestThatOutlastsItsTableStoresNothing(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	const columns = " (tag TEXT, n BIGINT, drawn BIGINT DEFAULT nextval('drawn'), PRIMARY KEY (tag, n))"
	harness.MustExec(t, c, "CREATE SEQUENCE drawn")
	for _, tc := range []struct{ table, change, former string }{
		{"swapped", "ALTER TABLE swapped RENAME TO former; CREATE TABLE swapped" + columns, "former"},
		{"undropped", "DROP TABLE undropped; UNDROP TABLE undropped", "undropped"},
		{"replaced", "CREATE OR REPLACE TABLE replaced" + columns, "replaced"},
	} {
		harness.MustExec(t, c, "CREATE TABLE "+tc.table+columns+" WITH (tablets = 1, auto_split = false); SELECT setval('drawn', 1)")
		rows, err := batch{tag: "a", table: tc.table, rows: 45_000}.reader()
		harness.NoError(t, err)
		defer rows.Release()
		held, release, written := make(chan struct{}), make(chan struct{}), make(chan error, 1)
		go func() {
			_, err := c.IngestWithOptions(harness.Context(t), client.Table{Name: tc.table}, client.Append, nil, &heldReader{rows, 10, held, release})
			written <- err
		}()
		<-held
		harness.Until(t, c, "SELECT last_value > 1 FROM pg_sequences", "true") // The ingest has found its table.
		harness.MustExec(t, c, tc.change)
		close(release)
		if err := <-written; harness.SQLState(err) != "40001" && harness.SQLState(err) != "42P01" {
			t.Errorf("%s: %v", tc.change, err)
		}
		harness.ExpectRows(t, c, "SELECT count(*) FROM "+tc.former, "0")
	}
}

// A TRUNCATE that a swap overtakes is bound again. It does not fail, and empties one of the two tables.
func TestTruncateBesideSwaps(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c, swapper := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	for i := range 12 {
		harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE t%d AS SELECT 1 AS id; CREATE TABLE next%[1]d AS SELECT 2 AS id", i))
		swapped := make(chan error, 1)
		go func() {
			_, err := swapper.Exec(harness.Context(t), fmt.Sprintf("BEGIN; ALTER TABLE t%d RENAME TO old%[1]d; ALTER TABLE next%[1]d RENAME TO t%[1]d; COMMIT", i))
			swapped <- err
		}()
		for range i { // Each round begins at another point of the swap.
			harness.MustExec(t, c, "SELECT 1")
		}
		harness.MustExec(t, c, fmt.Sprint("TRUNCATE t", i))
		harness.NoError(t, <-swapped)
		harness.ExpectRows(t, c, fmt.Sprintf("SELECT count(*) FROM (TABLE t%d UNION ALL TABLE old%[1]d) both_tables", i), "1")
	}
}

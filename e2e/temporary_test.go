package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// stagedRows has strings with and without a dictionary, NULLs and nested values, in more than one segment.
const stagedRows = `SELECT i, (i % 1000)::int AS k, 'code ' || i * 7919 % 100003 AS code, label, nullif(i % 11, 0)::float8 / 7 AS v,
	ARRAY[i, i % 3] AS pair, (i % 5000)::numeric / 100 AS price, ('{"n": ' || i % 9 || '}')::jsonb AS doc
	FROM range(150000) r(i) LEFT JOIN labels ON labels.n = i % 50`

// expectSameRows compares the temporary table with its stored twin.
func expectSameRows(t *testing.T, c *client.Client) {
	t.Helper()
	harness.ExpectRows(t, c, "SELECT count(*) FROM ((TABLE staged EXCEPT ALL TABLE stored) UNION ALL (TABLE stored EXCEPT ALL TABLE staged)) d", "0")
}

// The parts of the query fill the write in parallel. One of them may fail, and all may end without a row.
func TestParallelWriteOfTemporaryTable(t *testing.T) {
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	harness.MustExec(t, c, "CREATE TABLE source AS SELECT i, 'name ' || i * 7919 % 9000 AS name FROM range(400000) r(i)")
	harness.MustExec(t, c, "CREATE TABLE partners AS SELECT i * 10 AS i, 'kind ' || i % 7 AS kind FROM range(40000) r(i) UNION ALL SELECT i, 'none' FROM range(400000) r(i) WHERE i % 10 > 1")
	const joined = "SELECT i, name, kind FROM source LEFT JOIN partners USING (i)"
	harness.MustExec(t, c, "CREATE TABLE stored AS "+joined)
	harness.MustExec(t, c, "CREATE TEMP TABLE staged AS "+joined)
	expectSameRows(t, c)
	harness.Refused(t, c, "INSERT INTO staged SELECT 1 / (i - 390001), name, kind FROM source LEFT JOIN partners USING (i)", "22012")
	harness.MustExec(t, c, "INSERT INTO staged "+joined+" WHERE name || kind = 'absent'")
	harness.MustExec(t, c, "ALTER TABLE staged ADD CHECK (i < 400000)")
	harness.Refused(t, c, "INSERT INTO staged SELECT i + 1, name, kind FROM source LEFT JOIN partners USING (i)", "23514")
	expectSameRows(t, c)
}

// The small cache has room for only a part of the rows.
func TestLargeTemporaryTable(t *testing.T) {
	for _, cache := range []string{"256MiB", "20MiB"} {
		t.Run(cache, func(t *testing.T) {
			data := t.TempDir()
			dev := harness.StartDev(t, data, "--cache", cache)
			c := harness.Dial(t, dev.Flight)
			harness.MustExec(t, c, "CREATE TABLE labels AS SELECT n, 'label ' || n AS label FROM range(40) r(n)")
			harness.MustExec(t, c, "CREATE TABLE stored AS "+stagedRows)
			harness.MustExec(t, c, "CREATE TEMP TABLE staged AS "+stagedRows)
			// Plain rows take more bytes than compressed ones.
			harness.AwaitAnswer(t, c, `SELECT max(bytes) FILTER (table_name = 'staged') > 1.5 * max(bytes) FILTER (table_name = 'stored') FROM skein.tables`, "true")
			expectSameRows(t, c)
			for _, change := range []string{
				"BEGIN; INSERT INTO %[1]s SELECT * FROM %[1]s WHERE k < 200; DELETE FROM %[1]s WHERE k = 7; COMMIT",
				"BEGIN; INSERT INTO %[1]s SELECT * FROM %[1]s; ROLLBACK",
				"UPDATE %s SET v = v + 1 WHERE k >= 100",
				"ALTER TABLE %s ADD COLUMN added int DEFAULT 3; CREATE INDEX ON %[1]s (code); DELETE FROM %[1]s WHERE code = 'code 7919'",
				"VACUUM %s",
			} {
				for _, table := range []string{"staged", "stored"} {
					for statement := range strings.SplitSeq(fmt.Sprintf(change, table), "; ") {
						harness.MustExec(t, c, statement)
					}
				}
				expectSameRows(t, c)
			}

			harness.MustExec(t, c, "CREATE TEMP TABLE lost AS SELECT i, code FROM stored")
			harness.MustExec(t, c, "BEGIN")
			harness.MustExec(t, c, "UPDATE lost SET i = -i")
			harness.MustExec(t, c, "INSERT INTO labels VALUES (40, 'last')")
			harness.MustExec(t, c, "COMMIT")
			dev.Kill()
			dev = harness.StartDev(t, data)
			c = harness.Dial(t, dev.Flight)
			harness.ExpectRows(t, c, "SELECT count(*) FROM labels", "41")
			harness.Refused(t, c, "SELECT * FROM lost", "42P01")
			dev.Stop()
			if stdout, stderr, code := harness.Command(t, "", "admin", "check", data); code != 0 {
				t.Errorf("the check of the directory has failed:\n%s%s", stdout, stderr)
			}
		})
	}
}

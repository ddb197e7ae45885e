package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestReplacedColumnsSurvive(t *testing.T) {
	t.Parallel()
	data, folder := t.TempDir(), t.TempDir()
	from, to := harness.StartDev(t, data), harness.StartDev(t, ":memory:")
	source := harness.Dial(t, from.Flight)
	const rows = "SELECT n AS a, 'old' AS b FROM generate_series(1, 1000) n"
	harness.MustExec(t, source, "CREATE TABLE keyed (a int PRIMARY KEY, b text) WITH (tablets = 3); INSERT INTO keyed "+rows)
	harness.MustExec(t, source, "CREATE TABLE keyless WITH (tablets = 3) AS "+rows)
	tables := []string{"keyed", "keyless"}
	now, err := harness.Query(harness.Context(t), source, "SELECT now()::text")
	harness.NoError(t, err)
	for _, name := range tables {
		replace := "ALTER TABLE " + name + " DROP a, DROP b, ADD b int DEFAULT 2, ADD c text"
		harness.MustExec(t, source, "BEGIN; "+replace+"; ROLLBACK")
		harness.ExpectRows(t, source, "SELECT max(a), min(b) FROM "+name, "1000,old")
		harness.MustExec(t, source, "BEGIN; DELETE FROM "+name+" WHERE a > 900; "+replace+"; INSERT INTO "+name+" VALUES (5, 'new'); COMMIT")
	}
	expectReplaced := func(c *client.Client) {
		t.Helper()
		for _, name := range tables {
			harness.ExpectRows(t, c, "SELECT count(*), sum(b), count(c) FROM "+name, "901,1805,1")
		}
	}
	expectReplaced(source)

	from.Stop()
	from = harness.StartDev(t, data)
	source = harness.Dial(t, from.Flight)
	expectReplaced(source)
	for _, name := range tables {
		harness.ExpectRows(t, source, "SELECT count(a), min(b) FROM "+name+" AS OF SYSTEM TIME '"+now[0]+"'", "1000,old")
	}

	exitsWith(t, 0, []string{"backup", folder, "--addr", from.Flight})
	exitsWith(t, 0, []string{"restore", folder, "--addr", to.Flight})
	expectReplaced(harness.Dial(t, to.Flight))

	harness.MustExec(t, source, "VACUUM")
	expectReplaced(source)
}

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/e2e/internal/dbstate"
	"skein/e2e/internal/harness"
	"skein/e2e/internal/randomsql"
	"skein/internal/cli/client"
	"skein/internal/metastore"
)

var (
	backupSeeds     = flag.Uint64("backup.seeds", 1, "how many random databases TestRandomDatabasesRestore backs up")
	backupFirstSeed = flag.Uint64("backup.first-seed", 1, "the seed of the first of them")
)

// A random history is backed up halfway and at its end. The restored database has the same
// definitions and rows, and answers new writes alike.
func TestRandomDatabasesRestore(t *testing.T) {
	t.Parallel()
	for seed := *backupFirstSeed; seed < *backupFirstSeed+*backupSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			restoreRandomDatabase(t, seed)
		})
	}
}

func restoreRandomDatabase(t *testing.T, seed uint64) {
	const statements = 130
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	writer, g, accepted := harness.Dial(t, from.Flight), randomsql.New(seed), 0
	harness.MustExec(t, writer, "SET application_name = 'test'")
	for i := range statements {
		if i == statements/2 {
			succeeds(t, "wrote", "backup", folder, "--addr", from.Flight)
		}
		kind, statement := g.Next(dumpOf(t, writer))
		code := refusalOf(t, writer, statement)
		if t.Logf("%s [%s]: %s", cmp.Or(code, "ok"), kind, strings.ReplaceAll(statement, "\n", `\n`)); code == "" {
			accepted++
		}
	}
	if accepted < statements/3 {
		t.Fatalf("the server has accepted only %d statements", accepted)
	}
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	ageOneTable(t, source)

	succeeds(t, "wrote", "backup", folder, "--addr", from.Flight, "--keep", "1")
	succeeds(t, "restored the backup", "restore", folder, "--addr", to.Flight)
	if seed%2 == 0 {
		succeeds(t, "restored the backup", "restore", folder, "--addr", to.Flight, "--replace")
	}
	if diff := gocmp.Diff(definitionsOf(t, source), definitionsOf(t, target)); diff != "" {
		t.Fatalf("the restored definitions differ:\n%s", diff)
	}
	compareRows := func(when string) {
		if diff := gocmp.Diff(rowsOf(t, source), rowsOf(t, target)); diff != "" {
			t.Fatalf("the rows differ %s:\n%s", when, diff)
		}
	}
	compareRows("after the restore")
	for _, table := range slices.Repeat(dumpOf(t, source).Tables, 3) {
		probe := g.Probe(table)
		if want, got := refusalOf(t, source, probe), refusalOf(t, target, probe); got != want {
			t.Fatalf("%s: the original answers %q, and the restored table %q", probe, want, got)
		}
	}
	compareRows("after equal writes")
}

// refusalOf returns the SQLSTATE with which a statement is refused, or "".
func refusalOf(t *testing.T, c *client.Client, statement string) string {
	t.Helper()
	_, err := c.Exec(harness.Context(t), statement)
	code := harness.SQLState(err)
	if err != nil && (code == "" || strings.HasPrefix(code, "XX")) {
		t.Fatalf("%s: %v", statement, err)
	}
	return code
}

// ageOneTable gives a table a valid CHECK that all its rows have come to violate.
func ageOneTable(t *testing.T, c *client.Client) {
	tables := dumpOf(t, c).Tables
	table := tables[slices.IndexFunc(tables, func(t *catalog.Table) bool { return t.View == nil })]
	for life := 50 * time.Millisecond; ; life *= 2 {
		young := "now() < '" + time.Now().Add(life).Format(time.RFC3339Nano) + "'"
		code := refusalOf(t, c, "ALTER TABLE "+randomsql.Name(table)+" ADD CHECK ("+young+")")
		if code == "" {
			harness.AwaitAnswer(t, c, "SELECT "+young, "false")
			return
		} else if code != "23514" {
			t.Fatalf("adding a CHECK to %s: SQLSTATE %s", table.QualifiedName(), code)
		}
	}
}

func dumpOf(t *testing.T, c *client.Client) *metastore.MetaSnapshot {
	t.Helper()
	dump, err := dbstate.Catalog(harness.Context(t), c)
	harness.NoError(t, err)
	return dump
}

// definitionsOf returns the catalog's records by name, the tables' DDL and the positions of the sequences.
func definitionsOf(t *testing.T, c *client.Client) map[string]string {
	records, err := dbstate.Definitions(harness.Context(t), c)
	harness.NoError(t, err)
	ddl, err := dbstate.Rows(harness.Context(t), c, "SELECT table_schema, table_name, replicas, ddl FROM skein.tables")
	harness.NoError(t, err)
	records["ddl"] = strings.Join(ddl, "\n")
	for _, q := range dumpOf(t, c).Sequences {
		records["position of "+q.QualifiedName()] = fmt.Sprint(q.Last, q.Called)
	}
	return records
}

// rowsOf returns the sorted rows of each relation, or the SQLSTATE with which reading it fails.
func rowsOf(t *testing.T, c *client.Client) map[string][]string {
	dump, all := dumpOf(t, c), map[string][]string{}
	for _, r := range slices.Concat(dump.Tables, dump.Views) {
		rows, err := harness.Query(harness.Context(t), c, "SELECT * FROM "+randomsql.Name(r))
		if err != nil && r.View == nil {
			t.Fatalf("reading %s: %v", r.QualifiedName(), err)
		}
		all[r.QualifiedName()] = append(slices.Sorted(slices.Values(rows)), harness.SQLState(err))
	}
	return all
}

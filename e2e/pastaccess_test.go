package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// asOfNow returns the present as a time of AS OF SYSTEM TIME, with its quotes.
func asOfNow(t *testing.T, c *client.Client) string {
	t.Helper()
	now, err := c.Ask(harness.Context(t), "SELECT now()::text")
	harness.NoError(t, err)
	return "'" + now + "'"
}

func TestReadersSeeOnlyTodaysColumnsOfThePast(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "GRANT CREATE ON SCHEMA public TO bob")
	for i, c := range []struct{ key, clean string }{
		{"", "ALTER TABLE %s DROP pay"},
		{"", "ALTER TABLE %s DROP pay; ALTER TABLE %[1]s ADD pay INT"},
		{"", "ALTER TABLE %s DROP pay; ALTER TABLE %[1]s RENAME name TO pay"},
		{"", "ALTER TABLE %s ALTER id TYPE BIGINT USING id + 0; ALTER TABLE %[1]s DROP pay"},
		{"", "ALTER TABLE %s DROP pay, ADD pay INT, ALTER id TYPE BIGINT USING id + 0"},
		{"", "ALTER TABLE %s DROP pay; GRANT SELECT ON %[1]s TO bob; CREATE OR REPLACE TABLE %[1]s (id INT, pay INT)"},
		{"CONSTRAINT k PRIMARY KEY", "ALTER TABLE %s DROP CONSTRAINT k; ALTER TABLE %[1]s DROP pay"},
	} {
		table := fmt.Sprint("staff", i)
		harness.MustExec(t, g.ann, fmt.Sprintf("CREATE TABLE %s (id INT, pay INT %s, name TEXT)", table, c.key))
		from := asOfNow(t, g.ann)
		harness.MustExec(t, g.ann, "INSERT INTO "+table+" VALUES (1, 4711, 'x')")
		at := asOfNow(t, g.ann)
		harness.MustExec(t, g.ann, fmt.Sprintf(c.clean+"; GRANT SELECT ON %[1]s TO bob", table))
		past, changes := table+" AS OF SYSTEM TIME "+at, fmt.Sprintf("changes('%s', %s, %s)", table, from, at)
		harness.ExpectRows(t, g.ann, "SELECT * FROM "+past, "1,4711,x")
		harness.ExpectRows(t, g.bob, "SELECT * FROM "+past, "1,x")
		harness.ExpectRows(t, g.bob, "SELECT b FROM "+past+" AS p (a, b)", "x")
		harness.ExpectRows(t, g.bob, "SELECT to_json(p)::text LIKE '%4711%' FROM "+past+" p", "false")
		harness.ExpectRows(t, g.bob, "SELECT to_json(c)::text LIKE '%pay%', name FROM "+changes+" c", "false,x")
		for _, query := range []string{"SELECT pay FROM " + past, "SELECT 1 FROM " + past + " WHERE pay > 0", "SELECT pay FROM " + changes} {
			harness.Refused(t, g.bob, query, "42703")
		}
		if i > 0 {
			continue
		}
		harness.MustExec(t, g.bob, "CREATE TABLE copied AS TABLE "+past+"; PREPARE p AS SELECT * FROM "+table+" AS OF SYSTEM TIME $1")
		harness.ExpectRows(t, g.bob, "TABLE copied", "1,x")
		harness.ExpectRows(t, g.bob, "EXECUTE p("+at+")", "1,x")
		harness.Refused(t, g.bob, "CREATE VIEW v AS TABLE "+past, "0A000")
		harness.Refused(t, g.bob, "CREATE FUNCTION f() RETURNS INT LANGUAGE sql AS $$ SELECT id FROM "+past+" $$", "0A000")
		copied, _ := mustFollow(t, g.bob, client.Feed{Table: table, After: at[1 : len(at)-1], Copy: true})
		if rows, _, _ := copied.state(); fmt.Sprint(rows) != "[1,x]" {
			t.Errorf("the stream has copied %v", rows)
		}
		// The name of then leads from the reader's own table to that of another owner.
		harness.MustExec(t, g.ann, "ALTER TABLE staff0 RENAME TO moved")
		harness.MustExec(t, g.bob, "CREATE TABLE staff0 (id INT)")
		harness.Refused(t, g.bob, "RESTORE TABLE "+past, "42501")
		harness.MustExec(t, g.ann, "ALTER TABLE moved OWNER TO bob")
		harness.ExpectRows(t, g.bob, "SELECT * FROM "+past, "1,4711,x")
	}
}

func TestUndropOpensNoReplacedTableToLaterGrants(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	const replace, grant = "CREATE OR REPLACE TABLE %[1]s (id INT);", "GRANT SELECT ON %[1]s TO bob;"
	for table, steps := range map[string]string{"early": grant + replace, "late": replace + grant} {
		harness.MustExec(t, g.ann, fmt.Sprintf("CREATE TABLE %[1]s AS SELECT 4711 AS pay;"+steps+"UNDROP TABLE %[1]s AS %[1]s_old", table))
	}
	harness.ExpectRows(t, g.bob, "TABLE early_old", "4711")
	harness.Refused(t, g.bob, "TABLE late_old", "42501")
}

func TestGrantsOpenNoTableThatHadEnded(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "CREATE ROLE team")
	const replace, grant = "CREATE OR REPLACE TABLE %[1]s (id INT);", "GRANT SELECT ON %[1]s TO bob;"
	const rewrite, revoke = "ALTER TABLE %[1]s ALTER id TYPE BIGINT USING id + 0;", "REVOKE SELECT ON %[1]s FROM bob;"
	for i, c := range []struct {
		steps string
		reads bool
	}{
		{grant + replace + grant, true},
		{rewrite + grant + replace, true},
		{grant + "DROP TABLE %[1]s", true},
		{"GRANT SELECT ON %[1]s TO PUBLIC;" + replace, true},
		{replace + grant, false},
		{rewrite + replace + grant, false},
		{replace + grant + replace, false},
		{"BEGIN;" + replace + grant + "COMMIT", false},
		{"BEGIN;" + rewrite + replace + grant + replace + "COMMIT", false},
		{grant + replace + revoke + grant, false},
		{"GRANT INSERT ON %[1]s TO bob;" + replace + grant, false},
		{replace + "GRANT SELECT ON %[1]s TO PUBLIC", false},
		{"RESTORE TABLE %[1]s AS OF SYSTEM TIME '-0s';" + grant, false},
		{"BEGIN;" + rewrite + "RESTORE TABLE %[1]s AS OF SYSTEM TIME '-0s'; COMMIT;" + grant, false},
		{rewrite + replace + "UNDROP TABLE %[1]s AS %[1]s_old;" + grant, false},
		{"ALTER TABLE %[1]s OWNER TO bob;" + replace + "ALTER TABLE %[1]s OWNER TO ann;" + grant, false},
		{"GRANT SELECT ON %[1]s TO team;" + replace + "GRANT team TO bob", false},
		{"GRANT SELECT ON %[1]s TO team;" + replace, true},
		{replace + "GRANT SELECT ON %[1]s TO team", false},
		{replace + "GRANT pg_read_all_data TO bob", false},
		{replace, true},
	} {
		table := fmt.Sprint("staff", i)
		harness.MustExec(t, g.ann, "CREATE TABLE "+table+" AS SELECT 1 AS id, 4711 AS pay")
		id, err := g.ann.Ask(harness.Context(t), "SELECT table_id::text FROM skein.table_history WHERE table_name = '"+table+"'")
		harness.NoError(t, err)
		at := asOfNow(t, g.ann)
		harness.MustExec(t, g.ann, fmt.Sprintf(c.steps, table))
		query, listed := "SELECT * FROM "+table+" AS OF SYSTEM TIME "+at, "SELECT count(*) > 0 FROM skein.table_history WHERE table_id = "+id
		harness.ExpectRows(t, g.ann, query, "1,4711")
		if harness.ExpectRows(t, g.bob, listed, fmt.Sprint(c.reads)); c.reads {
			harness.ExpectRows(t, g.bob, query, "1,4711")
			continue
		}
		harness.Refused(t, g.bob, query, "42501")
		harness.Refused(t, g.bob, fmt.Sprintf("SELECT * FROM changes('%s', %s, %[2]s)", table, at), "42501")
	}
}

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestTodaysRulesForANameApplyToItsPast(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	const (
		copied = "CREATE TABLE @.tmp AS SELECT note, who, id FROM @.pay; "
		swap   = copied + "ALTER TABLE @.pay RENAME TO backup; ALTER TABLE @.tmp RENAME TO pay; "
	)
	for i, rebuild := range []string{
		"BEGIN; " + swap + "COMMIT; DROP TABLE @.backup",
		swap,
		swap + "DROP TABLE @.backup; " + swap + "DROP TABLE @.backup",
		copied + "DROP TABLE @.pay; CREATE TABLE @.pay AS TABLE @.tmp",
		copied + "CREATE SCHEMA @_old; GRANT USAGE ON SCHEMA @_old TO bob; ALTER TABLE @.pay SET SCHEMA @_old; ALTER TABLE @.tmp RENAME TO pay",
		"CREATE TABLE pay AS TABLE @.pay; DROP SCHEMA @ CASCADE; CREATE SCHEMA @; GRANT USAGE ON SCHEMA @ TO bob; ALTER TABLE pay SET SCHEMA @",
		"CREATE OR REPLACE TABLE @.pay AS TABLE @.pay; " + swap + "DROP TABLE @.backup; ALTER TABLE @.pay ALTER id TYPE bigint USING id + 0",
	} {
		in := strings.NewReplacer("@", fmt.Sprint("rebuilt", i)).Replace
		do := func(statements string) { t.Helper(); harness.MustExec(t, g.ann, in(statements)) }
		do("CREATE SCHEMA @; GRANT USAGE ON SCHEMA @ TO bob; CREATE TABLE @.pay (id int, who text, note text); GRANT SELECT ON @.pay TO bob")
		from := asOfNow(t, g.ann)
		do("INSERT INTO @.pay VALUES (1, 'bob', 'own'), (2, 'cy', 'hidden')")
		at := asOfNow(t, g.ann)
		past, changes := in("@.pay AS OF SYSTEM TIME "+at), in(fmt.Sprintf("changes('@.pay', %s, %s)", from, at))
		ticket, err := g.flight.Execute(g.ctx, "SELECT note FROM "+past)
		harness.NoError(t, err)

		do(rebuild)
		if err := g.fetch(ticket, nil); harness.SQLState(err) != "42501" {
			t.Errorf("%s: a ticket from before gives %v", rebuild, err)
		}
		for _, source := range []string{past, changes} {
			harness.Refused(t, g.bob, "SELECT id FROM "+source, "42501")
		}
		do("GRANT SELECT (id, who) ON @.pay TO bob")
		harness.ExpectRows(t, g.bob, "SELECT * FROM "+past+" ORDER BY 1", "1,bob", "2,cy")
		harness.Refused(t, g.bob, "SELECT note FROM "+changes, "42703")
		do("GRANT SELECT ON @.pay TO bob")
		harness.ExpectRows(t, g.bob, "SELECT note FROM "+past+" ORDER BY id", "own", "hidden")

		do("ALTER TABLE @.pay ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON @.pay USING (who = current_user)")
		for _, source := range []string{past, changes} {
			harness.ExpectRows(t, g.bob, "SELECT note FROM "+source, "own")
		}
		harness.Refused(t, g.bob, "EXPLAIN ANALYZE SELECT * FROM "+past, "42501")
		harness.ExpectRows(t, g.ann, "SELECT count(*) FROM "+past, "2")
		if i == 0 {
			// The dropped table has a second name, which the reader can give to a table of its own.
			do("GRANT CREATE ON SCHEMA @ TO bob")
			harness.ExpectRows(t, g.bob, in("SELECT note FROM @.backup AS OF SYSTEM TIME "+at), "own")
			harness.ExpectRows(t, g.bob, in("SELECT row_count FROM skein.table_history WHERE table_schema = '@' AND table_name = 'backup'"), "")
		}

		// The rules stay when their table gives up the name.
		for _, statement := range []string{"ALTER TABLE @.pay RENAME TO salaries", "DROP TABLE @.salaries"} {
			do(statement)
			harness.ExpectRows(t, g.bob, "SELECT note FROM "+past, "own")
		}
		do("GRANT CREATE ON SCHEMA @ TO bob")
		harness.MustExec(t, g.bob, in("CREATE TABLE @.pay (id int, who text, note text)"))
		harness.ExpectRows(t, g.bob, "SELECT note FROM "+past, "own")
	}

	// A table that lives on has its own rules under its own name.
	harness.MustExec(t, g.ann, "CREATE TABLE log AS SELECT 1 AS n; GRANT SELECT ON log TO bob")
	at := asOfNow(t, g.ann)
	harness.MustExec(t, g.ann, "ALTER TABLE log RENAME TO archive; CREATE VIEW log AS SELECT n FROM archive WHERE false; GRANT SELECT ON log TO bob")
	harness.ExpectRows(t, g.bob, "SELECT n FROM archive AS OF SYSTEM TIME "+at, "1")
	harness.MustExec(t, g.ann, "DROP TABLE archive CASCADE; CREATE VIEW log AS SELECT 0 AS n; GRANT SELECT ON log TO bob")
	harness.Refused(t, g.bob, "SELECT n FROM log AS OF SYSTEM TIME "+at, "42501")
}

// The read is of a time at which the table had its second name.
func TestTheRulesOfASuccessorOutlastItsName(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	for i, successor := range []string{"CREATE TABLE next@ (n int); ALTER TABLE next@ RENAME TO x@", "CREATE TABLE x@ (n int)"} {
		in := strings.NewReplacer("@", fmt.Sprint(i)).Replace
		harness.MustExec(t, g.ann, in("CREATE TABLE x@ AS SELECT 1 AS n; GRANT SELECT ON x@ TO bob"))
		harness.MustExec(t, g.ann, in("ALTER TABLE x@ RENAME TO backup@; "+successor))
		past := in("SELECT n FROM backup@ AS OF SYSTEM TIME ") + asOfNow(t, g.ann)
		for _, statement := range []string{"DROP TABLE backup@", "ALTER TABLE x@ RENAME TO y@", "DROP TABLE y@"} {
			harness.MustExec(t, g.ann, in(statement))
			harness.Refused(t, g.bob, past, "42501")
		}
	}

	// Two tables that were built under one name have nothing to do with each other.
	harness.MustExec(t, g.ann, "CREATE TABLE staged AS SELECT 1 AS n; GRANT SELECT ON staged TO bob")
	harness.MustExec(t, g.ann, "ALTER TABLE staged RENAME TO orders")
	at := asOfNow(t, g.ann)
	for _, statement := range []string{"CREATE TABLE staged (n int)", "ALTER TABLE staged RENAME TO customers", "DROP TABLE orders"} {
		harness.MustExec(t, g.ann, statement)
	}
	harness.ExpectRows(t, g.bob, "SELECT n FROM orders AS OF SYSTEM TIME "+at, "1")
}

func TestShowCreateViewWithLogins(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "CREATE VIEW v AS SELECT 1 AS a")
	harness.Refused(t, g.bob, "SHOW CREATE VIEW v", "42501")
	harness.MustExec(t, g.ann, "GRANT SELECT ON v TO bob")
	rows, err := harness.Query(harness.Context(t), g.bob, "SHOW CREATE VIEW v")
	harness.NoError(t, err)
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(rows), "CREATE VIEW", "SELECT 1 AS a"))
}

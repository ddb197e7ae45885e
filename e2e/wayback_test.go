package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/slt"
	"skein/internal/base/compat"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// TestWayBackFromUpgrade runs the definitions of the SQL logic tests through this build, in a cluster that the last
// release has founded. A gateway of that release must bind whatever was stored. Each query of the suites counts as a view
// too. To mend a failure, let the binder refuse the new form where Reporter.BindsWithout reports its gate.
func TestWayBackFromUpgrade(t *testing.T) { checkWayBack(t, true) }

// TestWayBackFromUpgradeOverFlight makes the definitions with the settings of a Flight session.
func TestWayBackFromUpgradeOverFlight(t *testing.T) { checkWayBack(t, false) }

// checkWayBack shares the suites among four clusters, because each definition waits for the leases of the gateways.
func checkWayBack(t *testing.T, overPostgres bool) {
	testtier.LongSequential(t)
	t.Parallel()
	release := harness.BuildRelease(t, harness.LastRelease)
	counts := &boundCounts{byKind: map[string]int{}}
	t.Cleanup(func() { counts.check(t) })
	for name, first := range map[string]string{"a-e": "[a-e]", "f-l": "[f-l]", "m-r": "[m-r]", "s-z": "[^a-r]"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := startWayBack(t, release, overPostgres, counts)
			forEachSuite(t, regexp.MustCompile("^"+first), func(t *testing.T, _ string, records []slt.Record) {
				t.Cleanup(func() {
					conn := harness.Dial(t, w.flight)
					dropRollups(t, conn)
					dropFunctionsOfSchemas(t, conn)
					dropEverything(t, conn)
				})
				w.checkSuite(t, records)
			})
			if name == "s-z" {
				w.checkSuite(t, append(systemQueries(t, w.flight), unusualDefinitions(t)...))
			}
			// No suite has finalized the upgrade.
			harness.ExpectAnswer(t, harness.Dial(t, w.flight), "SELECT DISTINCT active_version FROM skein.versions", fmt.Sprint(compat.Version-1))
		})
	}
}

// dropRollups drops the rollups by their names, the newest first. CASCADE refuses one that has frozen periods.
func dropRollups(t *testing.T, c *client.Client) {
	found, err := flightDatabase{c}.Run(harness.Context(t), `
		SELECT format('%I.%I', table_schema, table_name) FROM skein.materialized_views JOIN skein.tables USING (table_schema, table_name)
		WHERE freeze_after IS NOT NULL ORDER BY table_id DESC`)
	harness.NoError(t, err)
	for _, row := range found.Rows {
		harness.MustExec(t, c, "DROP MATERIALIZED VIEW IF EXISTS "+row[0]+" CASCADE")
	}
}

// dropFunctionsOfSchemas drops the functions outside public that defaults call.
// DROP SCHEMA refuses one that another schema's table uses.
func dropFunctionsOfSchemas(t *testing.T, c *client.Client) {
	found, err := flightDatabase{c}.Run(harness.Context(t), `
		SELECT format('%I.%I(%s)', nspname, proname, pg_get_function_identity_arguments(p.oid))
		FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
		WHERE nspname NOT IN ('public', 'skein', 'pg_catalog', 'information_schema') AND nspname NOT LIKE 'pg_temp%'
		AND EXISTS (SELECT FROM pg_attrdef WHERE strpos(pg_get_expr(adbin, adrelid), nspname || '.' || proname || '(') > 0)`)
	harness.NoError(t, err)
	for _, row := range found.Rows {
		harness.MustExec(t, c, "DROP FUNCTION IF EXISTS "+row[0]+" CASCADE")
	}
}

// boundCounts counts the definitions that the release has bound.
type boundCounts struct {
	mu     sync.Mutex
	byKind map[string]int
}

func (c *boundCounts) add(kind string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKind[kind]++
}

// check fails if the test has lost its subject, unless -run has chosen some suites.
func (c *boundCounts) check(t *testing.T) {
	t.Logf("the release has bound %v", c.byKind)
	if t.Failed() || strings.Contains(flag.Lookup("test.run").Value.String(), "/") {
		return
	}
	for kind, least := range map[string]int{"query": 2500, "view": 80, "materialized view": 15, "function": 80, "table": 120, "policy": 30} {
		if c.byKind[kind] < least {
			t.Errorf("only %d definitions of the kind %s were checked, want %d", c.byKind[kind], kind, least)
		}
	}
}

// systemQueries returns a query of all columns of each system table, by their names.
func systemQueries(t *testing.T, address string) (records []slt.Record) {
	found, err := flightDatabase{harness.Dial(t, address)}.Run(harness.Context(t), `
		SELECT format('SELECT %s FROM %I.%I', string_agg(quote_ident(column_name), ', '), table_schema, table_name) FROM information_schema.columns
		WHERE table_schema IN ('pg_catalog', 'information_schema', 'skein') GROUP BY table_schema, table_name`)
	if err != nil || len(found.Rows) < 50 {
		t.Fatalf("the system tables are %v: %v", found, err)
	}
	for _, row := range found.Rows {
		records = append(records, slt.Record{Kind: slt.Query, SQL: row[0]})
	}
	return records
}

// unusualDefinitions returns forms that no suite stores.
func unusualDefinitions(t *testing.T) (records []slt.Record) {
	text, err := os.ReadFile("testdata/wayback.sql")
	harness.NoError(t, err)
	for i, line := range strings.Split(string(text), "\n") {
		records = append(records, slt.Record{Line: i + 1, Kind: slt.OK, SQL: line})
	}
	return records
}

// wayBack is a worker and a gateway of the last release, and a gateway of this build.
type wayBack struct {
	flight, postgres string // of this build
	overPostgres     bool   // whether definitions are made through PostgreSQL's protocol
	// released and current are sessions on the two gateways, which try the definitions.
	released, current *pgconn.PgConn
	bound             *boundCounts
}

func startWayBack(t *testing.T, release string, overPostgres bool, bound *boundCounts) *wayBack {
	c, postgres := harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 2), harness.FreePorts(t, 2)
	c.WorkerArgs[0] = append(c.WorkerArgs[0], "--history-min-free", "0", "--disk-reserve", "none")
	for i, address := range postgres {
		c.GatewayArgs[i] = append(c.GatewayArgs[i], "--postgres", address)
	}
	c.Program = release
	c.StartWorker(0)
	c.StartGateway(1)
	c.Program = harness.Binary
	c.StartGateway(0)
	c.AwaitAll()
	harness.MustExec(t, harness.Dial(t, c.Flight), "CALL skein.set_setting('history_retention', '0')") // Dropped tables would keep their replicas running.
	return &wayBack{
		flight: c.Flight, postgres: postgres[0], overPostgres: overPostgres, bound: bound,
		current: connectBriefly(t, postgres[0]), released: connectBriefly(t, postgres[1]),
	}
}

// connectBriefly opens a session that does not wait for the transactions which a suite has left open.
func connectBriefly(t *testing.T, address string) *pgconn.PgConn {
	conn, err := pgconn.Connect(harness.Context(t), "postgresql://skein@"+address+"/skein?sslmode=disable&lock_timeout=50")
	harness.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // The server may be gone by then.
	return conn
}

// session opens a session on this build.
func (w *wayBack) session(t *testing.T) slt.Database {
	if w.overPostgres {
		return postgresDatabase{conn: connectBriefly(t, w.postgres)}
	}
	c := harness.Dial(t, w.flight)
	harness.MustExec(t, c, "SET lock_timeout = 50")
	return flightDatabase{c}
}

// concernsDefinitions matches a record that definitions may depend on. Rows do not matter.
var concernsDefinitions = regexp.MustCompile(`(?im)(^|;)\s*(create|alter|drop|undrop|set|reset|begin|start|commit|end|rollback|abort|savepoint|release|grant)\b`)

// checkSuite ignores the outcomes of the records, because the closed gates refuse some.
func (w *wayBack) checkSuite(t *testing.T, records []slt.Record) {
	suite, beside, seen := w.session(t), w.session(t), map[string]bool{}
	for _, r := range records {
		switch {
		case r.Kind == slt.Error, strings.Contains(r.SQL, "skein.mirror"): // Only a mirror could drop its tables.
		case concernsDefinitions.MatchString(r.SQL):
			if accepted(t, suite, r.SQL) {
				w.checkStored(t, r, seen)
			}
		case queries.MatchString(r.SQL):
			w.checkAsView(t, beside, r)
		}
	}
	accepted(t, suite, "ROLLBACK")
	accepted(t, suite, "DISCARD ALL") // A Flight session outlives its connection, and its tables would keep their types from being dropped.
}

// accepted runs a statement that the server may refuse.
func accepted(t *testing.T, db slt.Database, statement string) bool {
	_, err := db.Run(harness.Context(t), statement)
	if _, refused := errors.AsType[*slt.Refusal](err); !refused {
		harness.NoError(t, err)
	}
	return err == nil
}

// checkAsView stores a query only if the release cannot bind its text, because a view costs two commits.
func (w *wayBack) checkAsView(t *testing.T, db slt.Database, r slt.Record) {
	query := "SELECT 1 AS n FROM (\n" + r.SQL + "\n) AS q"
	if tryStatement(t, w.released, query) == nil {
		w.bound.add("query")
	} else if accepted(t, db, "CREATE VIEW public.way_back AS "+query) {
		w.check(t, r, "query", "SELECT * FROM public.way_back")
		if !accepted(t, db, "DROP VIEW public.way_back") {
			t.Fatalf("line %d: its view cannot be dropped", r.Line)
		}
	}
}

// storedKinds has the words of the statements that store each kind of definition. Its query lists the
// text of each such definition, and a statement that binds it.
var storedKinds = []struct {
	name  string
	words *regexp.Regexp
	query string
}{
	{"view", storing("view"), `SELECT definition, format('SELECT * FROM %I.%I', schemaname, viewname) FROM pg_views
		WHERE schemaname NOT IN ('pg_catalog', 'information_schema', 'skein') AND schemaname NOT LIKE 'pg_temp%'`},
	{"materialized view", storing("materialized"), `SELECT definition, format('REFRESH MATERIALIZED VIEW %I.%I', schemaname, matviewname) FROM pg_matviews`},
	{"function", storing("function"), `SELECT prosrc, format('SELECT * FROM %I.%I(%s)', nspname, proname,
			coalesce('NULL::' || replace(nullif(oidvectortypes(proargtypes), ''), ', ', ', NULL::'), ''))
		FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE nspname <> 'pg_catalog' AND nspname NOT LIKE 'pg_temp%'`},
	{"policy", storing("policy"), `SELECT policyname, format('SELECT 1 FROM %I.%I WHERE (%s) AND (%s)', schemaname, tablename, coalesce(qual, 'true'), coalesce(with_check, 'true'))
		FROM pg_policies WHERE schemaname NOT LIKE 'pg_temp%'`},
	{"table", storing("default|check|generated|index"), `SELECT ddl, format('BEGIN; INSERT INTO %I.%I DEFAULT VALUES', table_schema, table_name) FROM skein.tables
		WHERE ddl ~ '^CREATE TABLE' AND ddl ~ 'DEFAULT|CHECK|GENERATED|INDEX' AND table_schema NOT LIKE 'pg_temp%'`},
}

func storing(words string) *regexp.Regexp {
	return regexp.MustCompile(`(?is)\b(create|alter)\b.*\b(` + words + `)\b`)
}

// checkStored checks the definitions that a record may have stored, except for those seen. One of an open
// transaction is found with the next of its kind.
func (w *wayBack) checkStored(t *testing.T, r slt.Record, seen map[string]bool) {
	for _, kind := range storedKinds {
		if !kind.words.MatchString(r.SQL) {
			continue
		}
		found, err := postgresDatabase{conn: w.current}.Run(harness.Context(t), kind.query)
		harness.NoError(t, err)
		for _, row := range found.Rows {
			if key := fmt.Sprint(row); !seen[key] {
				seen[key] = true
				w.check(t, r, kind.name, row[1])
			}
		}
	}
}

// check fails if only this build can bind a statement.
func (w *wayBack) check(t *testing.T, r slt.Record, kind, statement string) {
	refusal := tryStatement(t, w.released, statement)
	if refusal == nil {
		w.bound.add(kind)
	} else if tryStatement(t, w.current, statement) == nil {
		t.Errorf("line %d: %s\nThe %s is accepted before the finalization, but the release fails for %s: %v", r.Line, r.SQL, kind, statement, refusal)
	}
}

// tryStatement binds a statement. It runs and rolls back one that follows BEGIN, because only a new row
// has the checks and indexes of its table bound. That row may violate them.
func tryStatement(t *testing.T, conn *pgconn.PgConn, statement string) (err error) {
	ctx := harness.Context(t)
	if strings.HasPrefix(statement, "BEGIN;") {
		err = conn.Exec(ctx, statement).Close()
		harness.NoError(t, conn.Exec(ctx, "ROLLBACK").Close())
	} else {
		_, err = conn.Prepare(ctx, "", statement, nil)
	}
	if refusal, ok := errors.AsType[*pgconn.PgError](err); !ok {
		harness.NoError(t, err)
	} else if strings.HasPrefix(refusal.Code, "23") {
		return nil
	}
	return err
}

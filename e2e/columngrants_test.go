package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// Each way in works with a grant on the column id alone. What a client holds must not outlive a
// REVOKE, although the role keeps the same privileges on another column.
func TestColumnPrivilegesHoldOnEveryWayIn(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	const scan, onID = "SELECT id FROM s.t", "SELECT (id), INSERT (id) ON s.t"
	harness.MustExec(t, g.ann, `GRANT USAGE ON SCHEMA s TO bob; GRANT pg_read_server_files, pg_write_server_files TO bob;
		ALTER TABLE s.t ADD other int; GRANT ALL (other) ON s.t TO bob`)
	next := 100
	fresh := func() int { next++; return next }
	type step = func() error
	once := func(f step) func() step { return func() step { return f } }
	sql := func(text string) func() step {
		return once(func() error {
			_, err := harness.Query(harness.Context(t), g.bob, strings.ReplaceAll(text, "#", fmt.Sprint(fresh())))
			return err
		})
	}
	ingest := func(conflict client.Conflict) error {
		_, err := g.bob.IngestOnConflict(harness.Context(t), client.Table{Schema: "s", Name: "t"}, client.Append, conflict, idRow(fresh()))
		return err
	}
	for name, begin := range map[string]func() step{
		"cached plan":     sql(scan),
		"point read":      sql(scan + " WHERE id = 1"),
		"COPY TO":         sql("COPY s.t (id) TO '" + g.files + "/#.csv'"),
		"COPY FROM":       sql("COPY s.t (id) FROM '" + g.files + "/in.csv' (HEADER) WHERE id < 0"),
		"AS OF":           sql(scan + " AS OF SYSTEM TIME '-0s'"),
		"ingest":          once(func() error { return ingest(client.FailOnConflict) }),
		"put to a path":   once(func() error { return g.putToPath(fresh()) }),
		"SQL as a ticket": once(func() error { return g.fetchTicket(scan) }),
		"issued ticket": func() step {
			info, err := g.flight.Execute(g.ctx, scan)
			harness.NoError(t, err)
			return func() error { return g.fetch(info, nil) }
		},
		"prepared query": func() step {
			p, err := g.flight.Prepare(g.ctx, scan+" WHERE id = $1")
			harness.NoError(t, err)
			return func() error { p.SetParameters(argumentRow(1)); return g.fetch(p.Execute(g.ctx)) }
		},
		"prepared insert": func() step {
			p, err := g.flight.Prepare(g.ctx, "INSERT INTO s.t (id) VALUES ($1)")
			harness.NoError(t, err)
			return func() error { p.SetParameters(argumentRow(fresh())); _, err := p.ExecuteUpdate(g.ctx); return err }
		},
		"direct endpoint": func() step {
			info, err := g.planDirect()
			harness.NoError(t, err)
			return func() error { _, err := fetchAllDirect(harness.Context(t), t, info); return err }
		},
	} {
		harness.MustExec(t, g.ann, "GRANT "+onID+" TO bob")
		if err := begin()(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		use := begin()
		harness.MustExec(t, g.ann, "REVOKE "+onID+" FROM bob")
		if err := use(); !isDenied(err) {
			t.Errorf("%s after the REVOKE: %v", name, err)
		}
	}

	harness.MustExec(t, g.ann, "GRANT "+onID+" TO bob")
	_, follow := g.bob.Follow(harness.Context(t), client.Feed{Table: "s.t", Copy: true})
	for name, err := range map[string]error{
		"COPY TO":            sql("COPY s.t TO '" + g.files + "/all.csv'")()(),
		"COPY FROM":          sql("COPY s.t FROM '" + g.files + "/in.csv' (HEADER)")()(),
		"replacing rows":     ingest(client.ReplaceOnConflict),
		"get of a path":      g.fetch(g.flight.Client.GetFlightInfo(g.ctx, &flight.FlightDescriptor{Type: flight.DescriptorPATH, Path: []string{"s", "t"}})),
		"the changes stream": follow,
	} {
		if !isDenied(err) {
			t.Errorf("%s without column v: %v", name, err)
		}
	}
	schema, found, err := g.bob.TableSchema(harness.Context(t), client.Table{Schema: "s", Name: "t"})
	if err != nil || !found || schema.NumFields() != 2 || schema.HasField("v") {
		t.Errorf("the listed schema is %v, error %v", schema, err)
	}
	harness.MustExec(t, g.ann, "GRANT UPDATE (v) ON s.t TO bob")
	harness.NoError(t, ingest(client.ReplaceOnConflict))

	// The new table has id alone, under the id that the secret column had.
	harness.MustExec(t, g.ann, "CREATE TABLE s.r (secret int, id int); GRANT SELECT (secret) ON s.r TO bob")
	_, err = g.ann.Ingest(harness.Context(t), client.Table{Schema: "s", Name: "r"}, client.Replace, idRow(1))
	harness.NoError(t, err)
	harness.Refused(t, g.bob, "SELECT id FROM s.r", "42501")
}

// No listing shows a value of a hidden column, or the number or a value of hidden rows.
func TestMetadataShowsNothingHidden(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	const hiddenRows = "4321"
	harness.MustExec(t, g.ann, `GRANT USAGE ON SCHEMA s TO bob;
		CREATE TABLE s.narrow (k TEXT, open TEXT) PARTITION BY RANGE (k) WITH (splits = 'classified');
		INSERT INTO s.narrow VALUES ('classified', 'harmless'); GRANT SELECT (open) ON s.narrow TO bob;
		CREATE TABLE s.rows (k TEXT) PARTITION BY RANGE (k) WITH (splits = 'classified');
		INSERT INTO s.rows SELECT 'classified' FROM generate_series(1, `+hiddenRows+`); GRANT SELECT ON s.rows TO bob;
		ALTER TABLE s.rows ENABLE ROW LEVEL SECURITY; ANALYZE`)
	leaks := func(c *client.Client, query string) bool {
		rows, err := harness.Query(harness.Context(t), c, query)
		harness.NoError(t, err)
		text := "," + strings.Join(rows, ",") + ","
		return strings.Contains(text, "classified") || strings.Contains(text, ","+hiddenRows+",")
	}
	for _, query := range []string{
		"SELECT * FROM skein.columns WHERE table_name = 'narrow'", "SELECT * FROM skein.columns WHERE table_name = 'rows'",
		"SELECT ddl FROM skein.tables WHERE table_name = 'narrow'", "SELECT ddl FROM skein.tables WHERE table_name = 'rows'", "SELECT row_count FROM skein.tables",
		"SELECT key_low FROM skein.tablets", "SELECT row_count FROM skein.tablets", "SELECT range_low FROM skein.ranges", "SELECT row_count FROM skein.ranges",
		"SELECT row_count FROM skein.replicas", "SELECT row_count FROM skein.table_history", "SELECT reltuples, reloptions FROM pg_class WHERE relname = 'narrow'",
		"SELECT reltuples FROM pg_class", "SELECT n_live_tup FROM pg_stat_user_tables", "SHOW CREATE TABLE s.rows",
	} {
		harness.Eventually(t, "a superuser to see it in "+query, func(context.Context) error {
			if !leaks(g.ann, query) {
				return errors.New("it is not there")
			}
			return nil
		})
		if leaks(g.bob, query) {
			t.Errorf("%s shows something hidden", query)
		}
	}
	harness.ExpectRows(t, g.bob, "SELECT min_value FROM skein.columns WHERE column_name = 'open'", "'harmless'")
	harness.ExpectRows(t, g.bob, "SELECT pg_total_relation_size('s.rows') IS NULL, pg_total_relation_size('s.narrow') > 0", "true,true")
	if status := string(plainAction(g.ctx, t, g.flight.Client, "skein.cluster_status", "")); strings.Contains(status, `"columns"`) || strings.Contains(status, `"rows":`+hiddenRows) {
		t.Errorf("the status has statistics: %s", status)
	}
	flights, err := g.flight.Client.ListFlights(g.ctx, &flight.Criteria{})
	harness.NoError(t, err)
	for _, want := range []int64{1, -1} {
		if info, err := flights.Recv(); err != nil || info.TotalRecords != want {
			t.Errorf("the flight is %v, error %v, want %d records", info, err, want)
		}
	}
	harness.MustExec(t, g.ann, "GRANT pg_backup TO bob; DROP TABLE s.narrow")
	if dump := string(plainAction(g.ctx, t, g.flight.Client, "skein.dump_catalog", "")); strings.Contains(dump, "key_low") {
		t.Errorf("the catalog has split keys: %s", dump)
	}
	harness.MustExec(t, g.ann, "DROP TABLE s.rows")
	if leaks(g.bob, "SELECT row_count FROM skein.table_history") {
		t.Error("the history counts the rows of the dropped table")
	}
}

func TestBackupKeepsColumnGrants(t *testing.T) {
	t.Parallel()
	data, folder := t.TempDir(), t.TempDir()
	from, to := harness.StartDev(t, data), harness.StartDev(t, ":memory:")
	harness.MustExec(t, harness.Dial(t, from.Flight), `CREATE ROLE ann; CREATE ROLE bob; CREATE ROLE cat; CREATE ROLE own;
		CREATE TABLE t (gone int, a int, "B b" int, c int); ALTER TABLE t DROP gone; ALTER TABLE t OWNER TO own; CREATE VIEW v AS SELECT a, c FROM t;
		GRANT SELECT (c) ON v TO PUBLIC; GRANT SELECT (a, "B b"), UPDATE (a) ON t TO cat WITH GRANT OPTION; GRANT INSERT (a) ON t TO cat;
		GRANT SELECT (a) ON t TO bob WITH GRANT OPTION GRANTED BY cat; GRANT SELECT (a) ON t TO ann GRANTED BY bob;
		GRANT UPDATE ON t TO bob WITH GRANT OPTION; GRANT UPDATE (c) ON t TO ann GRANTED BY bob`)
	from.Stop()
	from = harness.StartDev(t, data)
	succeeds(t, "1 table", "backup", folder, "--addr", from.Flight)
	manifest, err := os.ReadFile(glob(t, folder, "manifest-*")[0])
	if err != nil || !strings.HasPrefix(string(manifest), `{"format": 3`) {
		t.Errorf("the manifest begins with %.20q, error %v", manifest, err)
	}
	succeeds(t, "1 table", "restore", folder, "--addr", to.Flight)
	harness.ExpectRows(t, harness.Dial(t, to.Flight), "SELECT object_name, grantee, privilege, grantor, grantable FROM skein.grants WHERE object_type = 'column' ORDER BY 1, 2, 3",
		`"t.""B b""",cat,SELECT,own,true`, "t.a,ann,SELECT,bob,false", "t.a,bob,SELECT,cat,true", "t.a,cat,INSERT,own,false", "t.a,cat,SELECT,own,true",
		"t.a,cat,UPDATE,own,true", "t.c,ann,UPDATE,bob,false", "v.c,PUBLIC,SELECT,skein,false")
}

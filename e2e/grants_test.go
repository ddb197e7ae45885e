package e2e

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"google.golang.org/grpc/metadata"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// guarded is a server that asks for passwords and has no grant to PUBLIC. Its superuser is ann.
type guarded struct {
	t             *testing.T
	server        *harness.DevServer
	ann, bob      *client.Client
	flight        *flightsql.Client // with a session; calls as bob if they have ctx
	ctx           context.Context
	files, audits string
}

func startGuarded(t *testing.T, args ...string) *guarded {
	data := t.TempDir()
	g := &guarded{t: t, files: t.TempDir(), audits: filepath.Join(t.TempDir(), "audit.log")}
	open := harness.StartDev(t, data)
	harness.MustExec(t, harness.Dial(t, open.Flight), "CREATE USER ann SUPERUSER PASSWORD 'a'; CREATE USER bob PASSWORD 'b'; REVOKE pg_all_access FROM PUBLIC")
	open.Stop()
	g.server = harness.StartDev(t, data, append(args, "--auth", "users", "--audit-log", g.audits, "--file-roots", g.files)...)
	g.ann = harness.DialAs(t, g.server.Flight, client.Access{User: "ann", Password: "a"})
	g.bob = harness.DialAs(t, g.server.Flight, client.Access{User: "bob", Password: "b"})
	g.flight = sessionClient(t, g.server.Flight)
	g.ctx = metadata.AppendToOutgoingContext(t.Context(), "authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("bob:b")))
	harness.MustExec(t, g.ann, `CREATE SCHEMA s; CREATE TABLE s.t (id BIGINT PRIMARY KEY, v TEXT CHECK (v <> 'bad')) WITH (tablets = 2);
		INSERT INTO s.t SELECT i, 'classified' FROM generate_series(1, 50) i; CREATE SEQUENCE s.q`)
	harness.NoError(t, os.WriteFile(filepath.Join(g.files, "in.csv"), []byte("a\n1\n"), 0o600))
	return g
}

func (g *guarded) fetch(info *flight.FlightInfo, err error) error {
	if err == nil {
		_, err = fetched(g.ctx, g.flight, info)
	}
	return err
}

func (g *guarded) fetchTicket(ticket string) error {
	return g.fetch(&flight.FlightInfo{Endpoint: []*flight.FlightEndpoint{{Ticket: &flight.Ticket{Ticket: []byte(ticket)}}}}, nil)
}

func (g *guarded) setDirect(on bool) {
	values, err := flight.NewSessionOptionValues(map[string]any{"skein.direct_endpoints": on})
	harness.NoError(g.t, err)
	_, err = g.flight.SetSessionOptions(g.ctx, &flight.SetSessionOptionsRequest{SessionOptions: values})
	harness.NoError(g.t, err)
}

func (g *guarded) planDirect() (*flight.FlightInfo, error) {
	g.setDirect(true)
	defer g.setDirect(false)
	info, err := g.flight.Execute(g.ctx, "SELECT id FROM s.t")
	if err == nil && len(info.Endpoint[0].Location) == 0 {
		g.t.Fatal("the endpoints are not direct")
	}
	return info, err
}

func idRow(id int) array.RecordReader {
	row := argumentRow(id)
	schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
	r, _ := array.NewRecordReader(schema, []arrow.RecordBatch{array.NewRecordBatch(schema, row.Columns(), 1)}) // the schemas are equal
	return r
}

func (g *guarded) putToPath(id int) error {
	stream, err := g.flight.Client.DoPut(g.ctx)
	harness.NoError(g.t, err)
	rows := idRow(id)
	w := flight.NewRecordWriter(stream, ipc.WithSchema(rows.Schema()))
	w.SetFlightDescriptor(&flight.FlightDescriptor{Type: flight.DescriptorPATH, Path: []string{"s", "t"}})
	rows.Next()
	_, _, _ = w.Write(rows.RecordBatch()), w.Close(), stream.CloseSend() // Recv tells why they fail
	if _, err = stream.Recv(); errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func isDenied(err error) bool { return err != nil && strings.Contains(err.Error(), "SQLSTATE 42501") }

// Each way in works with exactly its privileges, and is denied if all but one of them are granted.
// A way has two steps if the client holds something in between, which must not outlive a REVOKE.
func TestPrivilegesHoldOnEveryWayIn(t *testing.T) {
	g := startGuarded(t)
	const (
		usage, create               = "USAGE ON SCHEMA s", "CREATE ON SCHEMA s"
		read, insert, update, erase = "SELECT ON s.t", "INSERT ON s.t", "UPDATE ON s.t", "DELETE ON s.t"
		readFiles, writeFiles       = "pg_read_server_files", "pg_write_server_files"
		draw                        = "USAGE ON SEQUENCE s.q"
		scan                        = "SELECT id FROM s.t"
	)
	all := []string{usage, create, read, insert, update, erase, readFiles, writeFiles, draw}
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
	ingest := func(name string, mode client.Mode, conflict client.Conflict) func() step {
		return once(func() error {
			table := client.Table{Schema: "s", Name: strings.ReplaceAll(name, "#", fmt.Sprint(fresh()))}
			_, err := g.bob.IngestOnConflict(harness.Context(t), table, mode, conflict, idRow(fresh()))
			return err
		})
	}
	ticket := func(plan func() (*flight.FlightInfo, error)) func() step {
		return func() step {
			info, err := plan()
			harness.NoError(t, err)
			return func() error { return g.fetch(info, nil) }
		}
	}
	prepared := func(text string, run func(*flightsql.PreparedStatement) error) func() step {
		return func() step {
			p, err := g.flight.Prepare(g.ctx, text)
			harness.NoError(t, err)
			use := func() error { p.SetParameters(argumentRow(fresh())); return run(p) }
			harness.NoError(t, use())
			return use
		}
	}
	direct := func(use func(*flight.FlightInfo) error) func() step {
		return func() step {
			info, err := g.planDirect()
			harness.NoError(t, err)
			return func() error { return use(info) }
		}
	}
	descriptor := func(d *flight.FlightDescriptor) func() step {
		return once(func() error { return g.fetch(g.flight.Client.GetFlightInfo(g.ctx, d)) })
	}
	for _, way := range []struct {
		name  string
		needs []string
		begin func() step
	}{
		{"cached plan", []string{usage, read}, func() step { use := sql(scan)(); harness.NoError(t, use()); return use }},
		{"script", []string{usage, read}, sql("SELECT 1; " + scan + "; SELECT 2")},
		{"EXPLAIN", []string{usage, read}, sql("EXPLAIN " + scan)},
		{"EXPLAIN ANALYZE", []string{usage, insert}, sql("EXPLAIN ANALYZE INSERT INTO s.t VALUES (#)")},
		{"INSERT", []string{usage, insert}, sql("INSERT INTO s.t VALUES (#)")},
		{"upsert", []string{usage, insert, update, read}, sql("INSERT INTO s.t VALUES (1) ON CONFLICT (id) DO UPDATE SET v = 'x'")},
		{"UPDATE", []string{usage, update, read}, sql("UPDATE s.t SET v = 'x' WHERE id = 1")},
		{"DELETE", []string{usage, erase, read}, sql("DELETE FROM s.t WHERE id = #")},
		{"MERGE", []string{usage, insert, read}, sql("MERGE INTO s.t USING (SELECT # AS n) x ON id = n WHEN NOT MATCHED THEN INSERT VALUES (n)")},
		{"CREATE TABLE AS", []string{usage, create, read}, sql("CREATE TABLE s.c# AS " + scan)},
		{"nextval", []string{usage, draw}, sql("SELECT nextval('s.q')")},
		{"read_csv", []string{readFiles}, sql("SELECT * FROM read_csv('" + g.files + "/in.csv')")},
		{"COPY TO", []string{usage, read, writeFiles}, sql("COPY s.t TO '" + g.files + "/#.csv'")},
		{"COPY FROM", []string{usage, insert, readFiles}, sql("COPY s.t (id) FROM '" + g.files + "/in.csv' (HEADER) WHERE id < 0")},
		{"appending ingest", []string{usage, insert}, ingest("t", client.Append, client.FailOnConflict)},
		{"upserting ingest", []string{usage, insert, update}, ingest("t", client.Append, client.ReplaceOnConflict)},
		{"creating ingest", []string{usage, create}, ingest("i#", client.Create, client.FailOnConflict)},
		{"put to a path", []string{usage, insert}, once(func() error { return g.putToPath(fresh()) })},
		{"get of a path", []string{usage, read}, descriptor(&flight.FlightDescriptor{Type: flight.DescriptorPATH, Path: []string{"s", "t"}})},
		{"SQL as a command", []string{usage, read}, descriptor(&flight.FlightDescriptor{Type: flight.DescriptorCMD, Cmd: []byte(scan)})},
		{"SQL as a ticket", []string{usage, read}, once(func() error { return g.fetchTicket(scan) })},
		{"JSON as a ticket", []string{usage, read}, once(func() error { return g.fetchTicket(`{"query": "` + scan + ` WHERE id = $1", "parameters": [1]}`) })},
		{"schema", []string{usage, read}, once(func() error { _, err := g.flight.GetExecuteSchema(g.ctx, scan); return err })},
		{"poll", []string{usage, read}, once(func() error { _, err := g.flight.ExecutePoll(g.ctx, scan+" LIMIT 0", nil); return err })},
		{"issued ticket", []string{usage, read}, ticket(func() (*flight.FlightInfo, error) { return g.flight.Execute(g.ctx, scan) })},
		{"issued ticket of EXPLAIN", []string{usage, read}, ticket(func() (*flight.FlightInfo, error) { return g.flight.Execute(g.ctx, "EXPLAIN "+scan) })},
		{"renewed ticket", []string{usage, read}, ticket(func() (*flight.FlightInfo, error) {
			info, err := g.flight.Execute(g.ctx, scan)
			harness.NoError(t, err)
			info.Endpoint[0], err = g.flight.RenewFlightEndpoint(g.ctx, &flight.RenewFlightEndpointRequest{Endpoint: info.Endpoint[0]})
			return info, g.fetch(info, err)
		})},
		{"prepared query", []string{usage, read}, prepared(scan+" WHERE id = $1", func(p *flightsql.PreparedStatement) error { return g.fetch(p.Execute(g.ctx)) })},
		{"prepared update", []string{usage, insert}, prepared("INSERT INTO s.t VALUES ($1)", func(p *flightsql.PreparedStatement) error {
			_, err := p.ExecuteUpdate(g.ctx)
			return err
		})},
		{"direct endpoint", []string{usage, read}, direct(func(info *flight.FlightInfo) error {
			_, err := fetchAllDirect(harness.Context(t), t, info)
			return err
		})},
		{"renewal of a direct endpoint", []string{usage, read}, direct(func(info *flight.FlightInfo) error {
			_, err := g.flight.RenewFlightEndpoint(g.ctx, &flight.RenewFlightEndpointRequest{Endpoint: info.Endpoint[0]})
			return err
		})},
	} {
		hold := func(held []string) {
			script := "BEGIN; "
			for _, p := range all {
				if slices.Contains(held, p) {
					script += "GRANT " + p + " TO bob; "
				} else {
					script += "REVOKE " + p + " FROM bob; "
				}
			}
			harness.MustExec(t, g.ann, script+"COMMIT")
		}
		hold(way.needs)
		if err := way.begin()(); err != nil {
			t.Errorf("%s with %q: %v", way.name, way.needs, err)
		}
		hold(all)
		for _, lacking := range way.needs {
			use := way.begin()
			harness.MustExec(t, g.ann, "REVOKE "+lacking+" FROM bob")
			if err := use(); !isDenied(err) {
				t.Errorf("%s without %s: %v", way.name, lacking, err)
			}
			harness.MustExec(t, g.ann, "GRANT "+lacking+" TO bob")
		}
	}
	if _, err := g.bob.Ingest(harness.Context(t), client.Table{Schema: "s", Name: "t"}, client.Replace, idRow(1)); !isDenied(err) {
		t.Errorf("an ingest replaces another's table: %v", err)
	}
}

func TestValuesStayHiddenWithoutSelect(t *testing.T) {
	g := startGuarded(t)
	harness.MustExec(t, g.ann, `GRANT USAGE ON SCHEMA s TO bob; GRANT UPDATE ON s.t TO bob; SELECT setval('s.q', 77); ANALYZE;
		CREATE TABLE s.r (k TEXT PRIMARY KEY) PARTITION BY RANGE (k) WITH (splits = 'classified');
		CREATE TABLE s.c (a INT CHECK (a > length(v) - 10), v TEXT); INSERT INTO s.c VALUES (1, 'classified'); GRANT UPDATE ON s.c TO bob`)
	listings := []string{"skein.columns", "skein.tablets", "skein.ranges", "skein.tables", "skein.recent_queries"}
	shows := func(c *client.Client, listing string) bool {
		rows, err := harness.Query(harness.Context(t), c, "SELECT * FROM "+listing)
		harness.NoError(t, err)
		return strings.Contains(strings.Join(rows, "\n"), "classified")
	}
	for _, listing := range listings {
		harness.Eventually(t, "the value in "+listing, func(context.Context) error {
			if !shows(g.ann, listing) {
				return errors.New("a superuser does not see it")
			}
			return nil
		})
		if shows(g.bob, listing) {
			t.Errorf("%s shows a value", listing)
		}
	}
	harness.ExpectRows(t, g.bob, "SELECT count(last_value) FROM pg_sequences", "0")
	if status := plainAction(g.ctx, t, g.flight.Client, "skein.cluster_status", ""); strings.Contains(string(status), `"columns"`) {
		t.Errorf("the status has statistics: %s", status)
	}
	for c, want := range map[*client.Client]bool{g.ann: true, g.bob: false} {
		if _, err := c.Exec(harness.Context(t), "UPDATE s.c SET a = 0"); harness.SQLState(err) != "23514" || strings.Contains(err.Error(), "classified") != want {
			t.Errorf("a violation: %v", err)
		}
	}
	harness.ExpectRows(t, g.bob, "SELECT statement, kind, sqlstate FROM skein.recent_queries", "UPDATE s.c SET a = 0,update,23514")
	if _, found, err := g.bob.TableSchema(harness.Context(t), client.Table{Schema: "s", Name: "r"}); found || err != nil {
		t.Errorf("a table without privileges is listed: %v", err)
	}
}

func TestLoginsFollowTheRole(t *testing.T) {
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "CREATE ROLE staff; GRANT staff TO bob; GRANT USAGE ON SCHEMA s TO staff; GRANT SELECT ON s.t TO staff")
	harness.Refused(t, g.bob, "SET ROLE ann", "42501")
	harness.MustExec(t, g.bob, "SET ROLE staff")
	harness.ExpectRows(t, g.bob, "SELECT current_user, session_user, count(*) FROM s.t", "staff,bob,50")
	harness.MustExec(t, g.ann, "REVOKE staff FROM bob")
	harness.Refused(t, g.bob, "SELECT count(*) FROM s.t", "42501")
	harness.MustExec(t, g.bob, "RESET ROLE")
	for _, lock := range [][2]string{
		{"ALTER ROLE bob NOLOGIN", "ALTER ROLE bob LOGIN"},
		{"REVOKE CONNECT ON DATABASE skein FROM PUBLIC", "GRANT CONNECT ON DATABASE skein TO bob"},
	} {
		harness.MustExec(t, g.ann, lock[0])
		harness.Refused(t, g.bob, "SELECT 1", "28000") // with its token
		harness.Refused(t, g.bob, "SELECT 1", "28000") // with its password
		harness.MustExec(t, g.ann, lock[1])
		harness.MustExec(t, g.bob, "SELECT 1")
	}
	harness.Refused(t, g.ann, "ALTER ROLE ann NOLOGIN", "55006")
}

// A released program drops users that have created tables.
func TestUsersWithTablesCanBeDroppedWhileAccessIsOpen(t *testing.T) {
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO PUBLIC")
	harness.MustExec(t, g.bob, "CREATE SCHEMA b; CREATE TABLE b.t (id SERIAL); DROP TABLE s.t")
	harness.MustExec(t, g.ann, "DROP USER bob")
	harness.ExpectRows(t, g.ann, "SELECT grantee, count(*) FROM skein.grants WHERE 'b' IN (object_schema, object_name) GROUP BY 1", "skein,3")
}

func TestMemberCannotDropThePrivilegesOfItsRole(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "CREATE ROLE readers; GRANT readers TO bob; GRANT USAGE ON SCHEMA s TO readers; GRANT SELECT ON s.t TO readers")
	for _, request := range []string{"DROP OWNED BY readers", "SET ROLE readers; DROP OWNED BY CURRENT_USER"} {
		expectRefusal(t, g.bob, request, "42501", `role "readers"`)
	}
	harness.MustExec(t, g.bob, "RESET ROLE; DROP OWNED BY bob")
	harness.ExpectRows(t, g.bob, "SELECT count(*) FROM s.t", "50")
	harness.MustExec(t, g.ann, "GRANT readers TO bob WITH ADMIN OPTION")
	harness.MustExec(t, g.bob, "DROP OWNED BY readers")
	expectRefusal(t, g.bob, "SELECT count(*) FROM s.t", "42501")
}

func TestRefusedStatementsAreRecorded(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.Refused(t, g.bob, "SELECT * FROM s.t", "42501")
	harness.Refused(t, g.bob, "SELECT nope", "42703")
	harness.Refused(t, g.bob, "CREATE USER eve PASSWORD 'secret' nonsense", "42601")
	harness.ExpectRows(t, g.bob, "SELECT statement, sqlstate FROM skein.recent_queries WHERE kind = 'refused' ORDER BY started",
		"SELECT * FROM s.t,42501", "SELECT nope,42703", "a statement that may hold a password,42601")
	failsWith(t, "42501", "load", filepath.Join(g.files, "in.csv"), "--table", "s.t", "--addr", g.server.Flight, "--user", "bob", "--password-file", harness.PasswordFile(t, "b"))
}

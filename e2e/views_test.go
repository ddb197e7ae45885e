package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

func TestViewsAcrossGatewaysAndRestarts(t *testing.T) {
	testtier.Long(t)
	f := harness.StartClusterOf(t, harness.Workers, 2)
	f.AwaitAll()
	expect := func(gateway int, statement, want string) {
		t.Helper()
		if got, err := harness.Query(harness.Context(t), harness.Dial(t, f.Flights[gateway]), statement); err != nil || strings.Join(got, " ") != want {
			t.Fatalf("%s: %q, %v, want %s", statement, got, err, want)
		}
	}
	writer := harness.Dial(t, f.Flights[0])
	harness.MustExec(t, writer, "CREATE TABLE t (n int); INSERT INTO t VALUES (1)")
	for i := range 10 {
		harness.MustExec(t, writer, fmt.Sprintf("CREATE OR REPLACE VIEW v AS SELECT n * %d AS n FROM t", i))
		expect(1, "SELECT n FROM v", fmt.Sprint(i))
	}
	harness.MustExec(t, writer, `CREATE MATERIALIZED VIEW m AS TABLE v; ALTER TABLE t RENAME n TO k; UPDATE t SET k = 2;
		COMMENT ON VIEW v IS 'a'; COMMENT ON SCHEMA public IS 'b'; VACUUM ANALYZE`)
	f.StopAll()
	f.StartAll()
	f.AwaitAll()
	expect(1, "SELECT n FROM m", "9")
	expect(0, "REFRESH MATERIALIZED VIEW m; SELECT n FROM m", "18")
	expect(1, "SELECT description FROM pg_description ORDER BY 1", "a b")
}

// Every way to execute a request runs its statements once. Describing it runs none.
func TestScriptsRunOnce(t *testing.T) {
	t.Parallel()
	server, ctx := harness.StartDev(t, ":memory:"), harness.Context(t)
	harness.MustExec(t, harness.Dial(t, server.Flight), "CREATE TABLE t (n int); CREATE VIEW v AS TABLE t")
	c, err := flightsql.NewClient(server.Flight, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const script = "INSERT INTO t VALUES (1); SELECT n FROM t"
	prepared, err := c.Prepare(ctx, script)
	if err != nil {
		t.Fatal(err)
	}
	want := int64(0)
	ran := func(_ any, err error) {
		t.Helper()
		want++
		view := &flight.FlightDescriptor{Type: flight.DescriptorPATH, Path: []string{"skein", "public", "v"}}
		if got := plainRows(ctx, t, c.Client, view); err != nil || got != want {
			t.Fatalf("%d rows, want %d: %v", got, want, err)
		}
	}
	if _, err := c.GetExecuteSchema(ctx, script); err != nil {
		t.Error(err)
	}
	if _, err := ticketRows(ctx, c.Client, script); harness.SQLState(err) != "0A000" {
		t.Errorf("a write in a ticket: %v", err)
	}
	if got, err := ticketRows(ctx, c.Client, "SELECT 1; SELECT 2"); got != "[2]" {
		t.Errorf("queries in a ticket: %s, %v", got, err)
	}
	ran(c.Execute(ctx, script))
	ran(c.ExecuteUpdate(ctx, script))
	ran(c.ExecutePoll(ctx, script, nil))
	ran(prepared.Execute(ctx))
	ran(prepared.ExecuteUpdate(ctx))
	ran(prepared.ExecutePoll(ctx, nil))
	ran(c.Client.GetFlightInfo(ctx, &flight.FlightDescriptor{Type: flight.DescriptorCMD, Cmd: []byte(script)}))

	_, err = c.Execute(ctx, "INSERT INTO t VALUES (1); SELECT x; DELETE FROM t")
	if !strings.Contains(fmt.Sprint(err), "(statement 2 of 3; the earlier statements are committed) (SQLSTATE 42703, at character 34)") {
		t.Errorf("a failure in the middle: %v", err)
	}
	ran(nil, nil)
}

func TestFailedScriptsSayWhatIsCommitted(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "CREATE TABLE t (k INT PRIMARY KEY)")
	for _, failing := range []string{"SELECT x", "INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (1) RETURNING k", "SELECT 1 / (k - 1) FROM t"} {
		for _, test := range []struct{ before, script, says, rowsAfterRollback string }{
			{"SELECT 1", "INSERT INTO t VALUES (1); %s", "statements are committed", "1"},
			{"BEGIN", "INSERT INTO t VALUES (1); %s; DELETE FROM t", "have run in the open transaction", "0"},
			{"BEGIN", "CREATE OR REPLACE VIEW v AS SELECT 1; INSERT INTO t VALUES (1); %s", "have run in the open transaction", "0"},
			{"SELECT 1", "BEGIN; INSERT INTO t VALUES (1); %s; COMMIT", "is rolled back", "0"},
		} {
			if failing == "SELECT x" && test.rowsAfterRollback == "1" {
				continue // It is refused before any statement runs.
			}
			harness.MustExec(t, c, test.before)
			script := fmt.Sprintf(test.script, failing)
			if _, err := c.Exec(harness.Context(t), script); !strings.Contains(fmt.Sprint(err), test.says) {
				t.Errorf("%s after %s: %v, want %q", script, test.before, err, test.says)
			}
			harness.MustExec(t, c, "ROLLBACK")
			harness.ExpectRows(t, c, "SELECT count(*) FROM t", test.rowsAfterRollback)
			harness.MustExec(t, c, "DELETE FROM t")
		}
	}
	if _, err := c.Exec(harness.Context(t), "BEGIN; INSERT INTO t VALUES (1); INSERT INTO t VALUES (1)"); !strings.Contains(fmt.Sprint(err), "is still open") {
		t.Errorf("a failure of the last statement: %v", err)
	}
	harness.MustExec(t, c, "COMMIT")
	harness.ExpectRows(t, c, "SELECT count(*) FROM t", "1")
}

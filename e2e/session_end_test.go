package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// sessionClient is a client of the flightsql package that keeps cookies.
func sessionClient(t *testing.T, address string) *flightsql.Client {
	t.Helper()
	c, err := flightsql.NewClient(address, nil, client.Cookies(),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func option(t *testing.T, name string, value any) *flight.SetSessionOptionsRequest {
	t.Helper()
	options, err := flight.NewSessionOptionValues(map[string]any{name: value})
	if err != nil {
		t.Fatal(err)
	}
	return &flight.SetSessionOptionsRequest{SessionOptions: options}
}

// setOption sets an option of a client's session.
func setOption(t *testing.T, c *flightsql.Client, name string, value any) {
	t.Helper()
	result, err := c.SetSessionOptions(harness.Context(t), option(t, name, value))
	if err != nil || len(result.GetErrors()) > 0 {
		t.Fatalf("setting %s: %v, %v", name, result, err)
	}
}

// temporaryTables lists the temporary tables of all sessions.
func temporaryTables(ctx context.Context, t *testing.T, address string) []string {
	t.Helper()
	lines, err := harness.Query(ctx, harness.Dial(t, address), "SELECT table_name FROM skein.tables WHERE table_schema LIKE 'pg\\_temp\\_%' ORDER BY 1")
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func awaitNoTemporaryTables(t *testing.T, address string) {
	t.Helper()
	harness.Eventually(t, "no temporary tables", func(ctx context.Context) error {
		if left := temporaryTables(ctx, t, address); len(left) > 0 {
			return fmt.Errorf("there are %v", left)
		}
		return nil
	})
}

func TestSessionsEnd(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	ctx := harness.Context(t)
	c := sessionClient(t, server.Flight)
	setOption(t, c, "timezone", "Asia/Tokyo")
	got, err := c.GetSessionOptions(ctx, &flight.GetSessionOptionsRequest{})
	if zone := got.GetSessionOptions()["TimeZone"].GetStringValue(); err != nil || zone != "Asia/Tokyo" {
		t.Errorf("the time zone is %q, %v", zone, err)
	}
	for _, sql := range []string{"CREATE TEMP TABLE t (a INT)", "INSERT INTO t VALUES (1)", "SET application_name = 'x'"} {
		if _, err := c.ExecuteUpdate(ctx, sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	prepared, err := c.Prepare(ctx, "SELECT a FROM t")
	if err != nil {
		t.Fatal(err)
	}
	if tables := temporaryTables(ctx, t, server.Flight); len(tables) != 1 {
		t.Fatalf("temporary tables: %v", tables)
	}
	closed, err := c.CloseSession(ctx, &flight.CloseSessionRequest{})
	if err != nil || closed.GetStatus() != flight.CloseSessionResultClosed {
		t.Fatalf("%v, %v", closed, err)
	}
	awaitNoTemporaryTables(t, server.Flight)
	if _, err := prepared.Execute(ctx); err == nil || !strings.Contains(err.Error(), "prepared statement handle") {
		t.Errorf("a prepared statement of a closed session: %v", err)
	}
	// What comes next is a new session.
	got, err = c.GetSessionOptions(ctx, &flight.GetSessionOptionsRequest{})
	if zone := got.GetSessionOptions()["TimeZone"].GetStringValue(); err != nil || zone != "UTC" {
		t.Errorf("the time zone is %q, %v", zone, err)
	}
	if closed, err := c.CloseSession(ctx, &flight.CloseSessionRequest{}); err != nil || closed.GetStatus() != flight.CloseSessionResultClosed {
		t.Errorf("closing no session: %v, %v", closed, err)
	}
}

// A client that does not read the stream of an update to its end misses the cookie
// which says that its session now holds something. It gets it when it closes the
// statement, or it would not be told of a session that is lost after that.
func TestSessionCookies(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c, err := flightsql.NewClient(server.Flight, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	ctx := harness.Context(t)
	var offered, reminded metadata.MD
	if _, err := c.Execute(ctx, "SELECT 1", grpc.Header(&offered)); err != nil || len(offered["set-cookie"]) != 1 {
		t.Fatalf("the first call was answered with %v, %v", offered, err)
	}
	cookie, _, _ := strings.Cut(offered["set-cookie"][0], ";")
	ctx = metadata.AppendToOutgoingContext(ctx, "cookie", cookie)
	prepared, err := c.Prepare(ctx, "SET application_name = 'x'")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := prepared.ExecuteUpdate(ctx); err != nil {
		t.Fatal(err)
	}
	if err := prepared.Close(ctx, grpc.Header(&reminded)); err != nil {
		t.Fatal(err)
	}
	if told := reminded["set-cookie"]; len(told) != 1 || strings.HasPrefix(told[0], cookie+";") {
		t.Fatalf("closing the statement was answered with the cookies %q after %q", told, cookie)
	}
	// A client that closed its session need not be told that it is gone, even if it
	// still has the cookie.
	cookie, _, _ = strings.Cut(reminded["set-cookie"][0], ";")
	ctx = metadata.AppendToOutgoingContext(harness.Context(t), "cookie", cookie)
	if _, err := c.CloseSession(ctx, &flight.CloseSessionRequest{}); err != nil {
		t.Fatal(err)
	}
	got, err := c.GetSessionOptions(ctx, &flight.GetSessionOptionsRequest{})
	if name := got.GetSessionOptions()["application_name"].GetStringValue(); err != nil || name != "" {
		t.Errorf("after its session the client finds the name %q, %v", name, err)
	}
}

func TestIdleSessionsEnd(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, ":memory:", "--session-idle", "2s")
	ctx := harness.Context(t)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TEMP TABLE t (a INT)")
	harness.MustExec(t, c, "SET application_name = 'x'")
	awaitNoTemporaryTables(t, server.Flight)
	// The client is told once that its session is gone.
	if _, err := harness.Query(ctx, c, "SELECT 1"); harness.SQLState(err) != "57P05" {
		t.Errorf("the first statement after: %v", err)
	}
	if lines, err := harness.Query(ctx, c, "SHOW application_name"); err != nil || lines[0] != `""` {
		t.Errorf("%q, %v", lines, err)
	}
	harness.MustExec(t, c, "SET application_name = 'again'")
}

func TestSessionLimits(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:", "--max-sessions", "2")
	ctx := harness.Context(t)
	clients := []*flightsql.Client{sessionClient(t, server.Flight), sessionClient(t, server.Flight), sessionClient(t, server.Flight)}
	for i, c := range clients {
		_, err := c.SetSessionOptions(ctx, option(t, "application_name", "x"))
		if (err == nil) != (i < 2) {
			t.Fatalf("session %d: %v", i+1, err)
		}
	}
	// Prepared statements need no session, and a client may leave any number of them open.
	mustExecute(t, clients[2], "SELECT 1")
	first, err := clients[2].Prepare(ctx, "SELECT 1")
	for i := 0; i < 1100 && err == nil; i++ {
		_, err = clients[2].Prepare(ctx, "SELECT 1")
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := first.Execute(ctx); err != nil {
		t.Errorf("a prepared statement that has left the cache: %v", err)
	}
}

// A gateway that is stopped takes its sessions' tables along; another one, which
// does not know its sessions, says so.
func TestSessionsOfAStoppedGateway(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.StartCluster(t)
	address := harness.FreePorts(t, 1)[0]
	other := harness.Start(t, "gateway", "--workers", strings.Join(c.WorkerFlights, ","), "--flight", address, "--http", "")
	conn := harness.Dial(t, address)
	harness.Eventually(t, "a gateway that serves", func(ctx context.Context) error {
		_, err := harness.Query(ctx, conn, "CREATE TEMP TABLE IF NOT EXISTS t (a INT)")
		return err
	})
	harness.Until(t, harness.Dial(t, c.Flight), "SELECT count(*) FROM skein.tables WHERE table_schema LIKE 'pg\\_temp\\_%'", "1")
	other.Stop()
	awaitNoTemporaryTables(t, c.Flight)
	harness.Start(t, "gateway", "--workers", strings.Join(c.WorkerFlights, ","), "--flight", address, "--http", "")
	harness.Eventually(t, "an error that says that the session is gone", func(ctx context.Context) error {
		_, err := harness.Query(ctx, conn, "SELECT 1")
		if harness.SQLState(err) != "57P05" {
			return errors.Join(errors.New("it does not say so"), err)
		}
		return nil
	})
}

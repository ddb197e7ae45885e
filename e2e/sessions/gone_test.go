package sessions

import (
	"context"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

func dial(t *testing.T, address string, middleware []flight.ClientMiddleware) *flightsql.Client {
	c, err := flightsql.NewClient(address, nil, middleware, grpc.WithTransportCredentials(insecure.NewCredentials()))
	harness.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// leaveAfter runs statements in a new session, and disconnects. The result continues that session.
func leaveAfter(ctx context.Context, t *testing.T, address string, statements ...string) connection {
	cookies := stockCookies()
	c := dial(t, address, cookies)
	for _, text := range append([]string{"SELECT 1"}, statements...) {
		_, err := c.Execute(ctx, text)
		harness.NoError(t, err)
	}
	harness.NoError(t, c.Close())
	again := dial(t, address, cookies) // It connects at its first call.
	return func(_, text string) (string, error) {
		_, err := again.ExecuteUpdate(ctx, text)
		return "", err
	}
}

func TestGoneClientsFreeTheirPlaces(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, ":memory:", "--max-sessions", "1", "--disconnect-grace", "1ms")
	evicted, next := leaveAfter(t.Context(), t, server.Flight, "SET app.n = 1"), inProcess(stockCookies)(t, server.Flight, "")
	harness.Eventually(t, "a new session", func(context.Context) error {
		_, err := next("query", "SET app.n = 2")
		return err
	})
	evicted.expect(t, "57P05", "CREATE TABLE t (n int)")
}

func TestClientsThatDisconnect(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c, ctx := startCluster(t, nil, ""), t.Context()
	address, other := c.Flights[0], harness.Dial(t, c.Flights[1])
	harness.MustExec(t, other, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 5), 0")
	const update = "UPDATE public.t SET n = n + 1 WHERE id = "

	// These clients leave first, so their time is over when the others have lost their locks.
	settings := leaveAfter(ctx, t, address, "SET search_path = other")
	reconnected := leaveAfter(ctx, t, address, "BEGIN")
	reconnected.expect(t, "", update+"1")
	forwarded := leaveAfter(metadata.AppendToOutgoingContext(ctx, "x-forwarded-for", "127.0.0.1"), t, address, "BEGIN", update+"2")
	balanced := inProcess(stockCookies)(t, startBalancer(t, c.Flights).address, "")
	balanced.expect(t, "", "BEGIN", update+"3")

	temporary := leaveAfter(ctx, t, address, "CREATE TEMP TABLE t (n int)")
	advisory := leaveAfter(ctx, t, address, "SELECT pg_advisory_lock(7)")
	writer := leaveAfter(ctx, t, address, "BEGIN", update+"4")
	tokenless := dial(t, address, nil)
	tx, err := tokenless.BeginTransaction(ctx)
	harness.NoError(t, err)
	_, err = tx.ExecuteUpdate(ctx, update+"5")
	harness.NoError(t, err)
	harness.NoError(t, tokenless.Close())

	const health = "SELECT status FROM skein.health WHERE name = 'clients'"
	harness.Until(t, harness.Dial(t, address), health, "warning")
	harness.MustExec(t, other, "UPDATE t SET n = n + 10 WHERE id >= 4")
	harness.Until(t, other, "SELECT pg_try_advisory_lock(7)", "true")
	harness.Until(t, other, "SELECT count(*) FROM skein.tables WHERE table_name = 't'", "1")
	harness.Until(t, harness.Dial(t, address), health, "ok")

	for _, lost := range []connection{temporary, advisory, writer} {
		lost.expect(t, "57P05", "DELETE FROM t")
	}
	writer.expect(t, "25P02", "DELETE FROM t")
	writer.expect(t, "40001", "COMMIT")
	for _, kept := range []connection{reconnected, forwarded, balanced} {
		kept.expect(t, "", "COMMIT")
	}
	settings.expect(t, "", "CREATE TABLE t (n int)", "DROP TABLE other.t")
	harness.ExpectRows(t, other, "SELECT n FROM t ORDER BY id", "1", "1", "1", "10", "10")
}

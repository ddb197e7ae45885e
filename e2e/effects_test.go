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
)

// TestEffectsNeedNoFetch sends statements with an effect in each way that Flight has, and fetches no result.
func TestEffectsNeedNoFetch(t *testing.T) {
	t.Parallel()
	address, ctx := harness.StartDev(t, ":memory:").Flight, harness.Context(t)
	c, err := flightsql.NewClient(address, nil, []flight.ClientMiddleware{flight.NewClientCookieMiddleware()}, grpc.WithTransportCredentials(insecure.NewCredentials()))
	harness.NoError(t, err)
	defer c.Close()
	expect := func(t *testing.T, query, want string) {
		t.Helper()
		if got := fetchColumn(t, c, mustExecute(t, c, query)); got != want {
			t.Errorf("%s: got %.200q, want %q", query, got, want)
		}
	}
	expect(t, "SELECT 1", "1") // The client gets its token.
	mustExecute(t, c, `CREATE SEQUENCE s; CREATE TABLE t (n bigint); CREATE TABLE one AS SELECT 1 AS n; PREPARE draw AS SELECT nextval('s');
		CREATE FUNCTION draw() RETURNS bigint RETURN nextval('s');
		CREATE VIEW bump AS SELECT set_config('app.n', (current_setting('app.n')::int + 1)::text, false)`)

	ways := map[string]func(text string) error{
		"query":  func(text string) error { _, err := c.Execute(ctx, text); return err },
		"update": func(text string) error { _, err := c.ExecuteUpdate(ctx, text); return err },
		"script": func(text string) error { _, err := c.Execute(ctx, "SELECT 1; "+text); return err },
		"poll":   func(text string) error { _, err := c.ExecutePoll(ctx, text, nil); return err },
		"prepared": func(text string) error {
			p, err := c.Prepare(ctx, text)
			if err == nil {
				_, err = p.GetSchema(ctx)
			}
			if err == nil {
				_, err = p.Execute(ctx)
			}
			return err
		},
	}
	for name, send := range ways {
		t.Run(name, func(t *testing.T) {
			const drawn, bumped, inserted = "SELECT nextval('s') - 1", "SHOW app.n", "SELECT count(*) FROM t"
			for text, count := range map[string]string{
				"SELECT nextval('s')":   drawn,
				"SELECT setval('s', 1)": drawn,
				"SELECT draw()":         drawn,
				"EXECUTE draw":          drawn,
				"SELECT count(*) FROM (SELECT nextval('s') FROM one) q": drawn,
				"EXPLAIN ANALYZE SELECT nextval('s')":                   drawn,
				"TABLE bump":                                            bumped,
				"EXPLAIN ANALYZE INSERT INTO t VALUES (1)":              inserted,
				"WITH w AS (INSERT INTO t VALUES (1)) SELECT 1":         inserted,
			} {
				mustExecute(t, c, "ALTER SEQUENCE s RESTART; SET app.n = 0; DELETE FROM t")
				if err := send(text); err != nil {
					t.Fatalf("%s: %v", text, err)
				}
				expect(t, count, "1")
			}
			mustExecute(t, c, "SET app.n = 'kept'")
			err := send("SELECT 1 / length(set_config('app.n', '', false))")
			if harness.SQLState(err) != "22012" || strings.Count(fmt.Sprint(err), "(statement 2 of 2") > 1 {
				t.Errorf("got %v, want 22012", err)
			}
			expect(t, bumped, "kept")
		})
	}

	t.Run("a large result", func(t *testing.T) {
		const text = "SELECT nextval('s'), repeat(md5(g::text), 20) FROM generate_series(1, 20000) g"
		mustExecute(t, c, "ALTER SEQUENCE s RESTART; SET skein.query_memory = '8MB'")
		defer mustExecute(t, c, "RESET skein.query_memory")
		info := mustExecute(t, c, text)
		expect(t, "SELECT currval('s')", "20000")
		for i, value := range strings.Fields(fetchColumn(t, c, info)) {
			if value != fmt.Sprint(i+1) {
				t.Fatalf("row %d has %s", i+1, value)
			}
		}
		if n, err := fetched(ctx, c, mustExecute(t, c, text)); n != 20000 || err != nil {
			t.Errorf("got %d rows, %v", n, err)
		}
		r, err := c.DoGet(ctx, &flight.Ticket{Ticket: []byte(text)})
		harness.NoError(t, err)
		defer r.Release()
		expect(t, "SELECT nextval('s')", "60001")
	})

	t.Run("a script that sets its search path", func(t *testing.T) {
		mustExecute(t, c, "CREATE SCHEMA other; CREATE TABLE other.elsewhere AS SELECT 7 AS n")
		expect(t, "SELECT set_config('search_path', 'public, other', false); TABLE elsewhere", "7")
	})

	t.Run("a cursor", func(t *testing.T) {
		mustExecute(t, c, "BEGIN; DECLARE c CURSOR FOR SELECT generate_series(1, 5)")
		first := mustExecute(t, c, "FETCH 2 FROM c")
		expect(t, "FETCH c", "3")
		mustExecute(t, c, "COMMIT")
		if got := fetchColumn(t, c, first); got != "1 2" {
			t.Errorf("the first fetch has %q", got)
		}
	})
}

package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestUserInheritsNothingFromItsNamesake(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.bob, "SELECT 4711; PREPARE p AS SELECT 4711; BEGIN")
	harness.Refused(t, g.bob, "SELECT no_4711", "42703")
	harness.MustExec(t, g.ann, "SET search_path = s; DROP USER bob; CREATE USER bob PASSWORD 'b'")
	bob := harness.DialAs(t, g.server.Flight, client.Access{User: "bob", Password: "b"})
	harness.MustExec(t, bob, "SELECT 815")
	for _, from := range []string{"skein.recent_queries WHERE statement", "skein.query_history WHERE statement", "pg_prepared_statements WHERE statement"} {
		harness.ExpectRows(t, bob, "SELECT count(*) FROM "+from+" LIKE '%47' || '11%'", "0")
	}
	harness.ExpectRows(t, bob, "SELECT statement FROM skein.recent_queries", "SELECT 815")
	harness.ExpectRows(t, g.ann, "SELECT count(*) > 1 FROM skein.recent_queries WHERE user_name = 'bob' AND statement LIKE '%4711%'", "true")
	open, err := harness.Query(harness.Context(t), g.ann, "SELECT transaction_id FROM skein.transactions")
	harness.NoError(t, err)
	if len(open) != 1 {
		t.Fatalf("the open transactions are %v", open)
	}
	harness.Refused(t, bob, "CALL skein.cancel_query('"+open[0]+"')", "42501")
}

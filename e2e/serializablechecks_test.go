package e2e

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/e2e/internal/harness"
)

// A write that succeeds tells the client about other rows, even if it is rolled back.
func TestSerializableChecksUndoneWrites(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		server := startForBothProtocols(t, ":memory:")
		a, b := p.open(server), p.open(server)
		for _, c := range []struct {
			tried, change string
			fails         bool
		}{
			{"INSERT INTO t VALUES (3, 30)", "INSERT INTO t VALUES (3, 31)", true},
			{"INSERT INTO t VALUES (3, 30)", "INSERT INTO t VALUES (4, 40)", false},
			{"INSERT INTO t SELECT g, g FROM generate_series(3, 70000) g", "INSERT INTO t VALUES (4, 40)", true},
			{"INSERT INTO made VALUES (1)", "DELETE FROM t WHERE k = 1", true},
			{"DELETE FROM t WHERE k = 1", "INSERT INTO made VALUES (1)", true},
			{"INSERT INTO old VALUES (1)", "INSERT INTO old VALUES (1)", true},
			{"INSERT INTO log VALUES (1)", "INSERT INTO log VALUES (1)", false},
		} {
			for _, ending := range []string{"INSERT INTO log VALUES (1)", "SELECT 1"} {
				t.Log(c, ending)
				resetReadTables(b)
				b.exec("CREATE TABLE made (k int REFERENCES t)", "CREATE TABLE old (n int UNIQUE)")
				a.exec(beginSerializable, "SAVEPOINT s", c.tried, "ROLLBACK TO s", ending)
				b.exec(c.change)
				expectCommit(a, c.fails)
			}
		}

		t.Log("a new table's row refers to a parent that the snapshot lacks")
		resetReadTables(b)
		a.exec(beginSerializable, "SELECT count(*) FROM t")
		b.exec("INSERT INTO t VALUES (5, 50)")
		a.exec("CREATE TABLE made (k int REFERENCES t)", "INSERT INTO made VALUES (5)")
		expectCommit(a, true)

		a.exec(beginSerializable, "SAVEPOINT s")
		a.refused("SET TRANSACTION ISOLATION LEVEL READ COMMITTED", "25001")
		a.exec("ROLLBACK")
	})
}

// Defaults and policies read tables on behalf of a statement that itself reads none.
func TestSerializableChecksDefaultsAndPolicies(t *testing.T) {
	t.Parallel()
	server := startForBothProtocols(t, ":memory:")
	other := harness.Dial(t, server.Flight)
	for _, statement := range []string{
		"CREATE TABLE source AS SELECT 1 AS n",
		"CREATE FUNCTION counted() RETURNS bigint STABLE RETURN (SELECT count(*) FROM source)",
		"CREATE SEQUENCE loaded",
		"CREATE TABLE by_default (n int, id bigint DEFAULT nextval('loaded'), seen bigint DEFAULT counted())",
		"CREATE TABLE by_policy (n int, id bigint DEFAULT nextval('loaded'))", "ALTER TABLE by_policy ENABLE ROW LEVEL SECURITY",
		"CREATE POLICY known ON by_policy WITH CHECK (n IN (SELECT n FROM source))",
		"CREATE ROLE loader",
	} {
		harness.MustExec(t, other, statement)
	}
	ctx := harness.Context(t)
	conn, err := pgconn.Connect(ctx, "postgresql://skein@"+server.Postgres+"/skein?sslmode=disable&default_transaction_isolation=serializable")
	harness.NoError(t, err)
	defer conn.Close(context.Background())
	harness.NoError(t, conn.Exec(ctx, "SET ROLE loader").Close())
	for _, table := range []string{"by_default", "by_policy"} {
		statement := "COPY " + table + " (n) FROM STDIN"
		_, err := conn.CopyFrom(ctx, strings.NewReader("1\n"), statement)
		harness.NoError(t, err)

		nextReply[*pgproto3.CopyInResponse](t, conn, &pgproto3.Query{String: statement})
		conn.Frontend().Send(&pgproto3.CopyData{Data: bytes.Repeat([]byte("1\n"), 1<<20)})
		harness.NoError(t, conn.Frontend().Flush())
		harness.Until(t, other, "SELECT last_value > 500000 FROM loaded", "true") // The first rows have been checked.
		harness.MustExec(t, other, "UPDATE source SET n = 1")
		failure := nextReply[*pgproto3.ErrorResponse](t, conn, &pgproto3.CopyData{Data: []byte("1\n")}, &pgproto3.CopyDone{})
		if failure.Code != "40001" {
			t.Errorf("%s: got %v, want SQLSTATE 40001", statement, failure)
		}
		nextReply[*pgproto3.ReadyForQuery](t, conn)
		harness.ExpectRows(t, other, "SELECT count(*) FROM "+table, "1")
		harness.MustExec(t, other, "ALTER SEQUENCE loaded RESTART")
	}

	// The INSERT waits for a lock after the binder has computed its default.
	harness.MustExec(t, other, "BEGIN")
	harness.MustExec(t, other, "LOCK by_default")
	ended := make(chan error, 1)
	go func() { ended <- conn.Exec(ctx, "INSERT INTO by_default (n) VALUES (2)").Close() }()
	harness.Until(t, harness.Dial(t, server.Flight), "SELECT count(*) FROM skein.transactions WHERE state LIKE 'waiting%'", "1")
	harness.MustExec(t, other, "INSERT INTO source VALUES (2)")
	harness.MustExec(t, other, "COMMIT")
	harness.NoError(t, <-ended)
	harness.ExpectRows(t, other, "SELECT seen FROM by_default WHERE n = 2", "2")
}

// nextReply sends messages, and returns the next reply, which must have the type M.
func nextReply[M pgproto3.BackendMessage](t *testing.T, conn *pgconn.PgConn, messages ...pgproto3.FrontendMessage) M {
	t.Helper()
	for _, m := range messages {
		conn.Frontend().Send(m)
	}
	harness.NoError(t, conn.Frontend().Flush())
	reply, err := conn.ReceiveMessage(harness.Context(t))
	harness.NoError(t, err)
	wanted, ok := reply.(M)
	if !ok {
		t.Fatalf("got %#v, want a %T", reply, wanted)
	}
	return wanted
}

package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/metastore"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
)

// startCluster starts workers and a gateway that has further flags, and creates the table t on all workers.
func startCluster(t *testing.T, nodes []harness.NodePorts, flags ...string) (*harness.Cluster, *server) {
	t.Helper()
	c := harness.PlanCluster(t, nodes, 1)
	s := serverOf(&harness.DevServer{Postgres: harness.FreePorts(t, 1)[0]})
	c.GatewayArgs[0] = append(append(c.GatewayArgs[0], "--postgres", s.Postgres), flags...)
	c.StartAll()
	c.AwaitAll()
	harness.MustCreate(t, harness.Dial(t, c.Flight), fmt.Sprintf("CREATE TABLE t (a INT) WITH (replicas = %d)", len(nodes)))
	return c, s
}

// checkCode is expectCode for any goroutine.
func checkCode(t *testing.T, what string, err error, code string) {
	t.Helper()
	if sent, ok := errors.AsType[*pgconn.PgError](err); !ok || sent.Code != code {
		t.Errorf("%s: got %v, want SQLSTATE %s", what, err, code)
	}
}

// step is something that a client does on a connection.
type step func(context.Context, *pgx.Conn) error

// simpleQueries sends each text as a request, until one fails.
func simpleQueries(texts ...string) step {
	return func(ctx context.Context, conn *pgx.Conn) error {
		for _, text := range texts {
			if err := conn.PgConn().Exec(ctx, text).Close(); err != nil {
				return err
			}
		}
		return nil
	}
}

// pipelined sends the texts in the extended protocol, with one Sync.
func pipelined(texts ...string) step {
	return func(ctx context.Context, conn *pgx.Conn) error {
		var batch pgconn.Batch
		for _, text := range texts {
			batch.ExecParams(text, nil, nil, nil, nil)
		}
		return conn.PgConn().ExecBatch(ctx, &batch).Close()
	}
}

func copyRow(ctx context.Context, conn *pgx.Conn) error {
	_, err := conn.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"a"}, pgx.CopyFromRows([][]any{{1}}))
	return err
}

// Collectors keep their rows after 57P03, and discard them after 08006.
func TestOutageHasACodeThatClientsRetry(t *testing.T) {
	testtier.LongSequential(t)
	steps := map[string]step{
		"COPY in": copyRow,
		"COPY in a transaction": func(ctx context.Context, conn *pgx.Conn) error {
			return pgx.BeginFunc(ctx, conn, func(pgx.Tx) error { return copyRow(ctx, conn) })
		},
		"COPY out": func(ctx context.Context, conn *pgx.Conn) error {
			_, err := conn.PgConn().CopyTo(ctx, io.Discard, "COPY t TO STDOUT")
			return err
		},
		"a query":                simpleQueries("SELECT * FROM t"),
		"an insert":              pipelined("INSERT INTO t VALUES (1)"),
		"a pipeline":             pipelined("SELECT 1", "UPDATE t SET a = 1"),
		"a definition":           simpleQueries("CREATE TABLE u (a int)"),
		"a sequence":             simpleQueries("SELECT nextval('numbers')"),
		"after an empty COMMIT":  simpleQueries("BEGIN; SELECT 1; COMMIT; SELECT * FROM t"),
		"after its own requests": simpleQueries("SET application_name = 'a'", "TRUNCATE t"),
	}
	for name, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "paused": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, s := startCluster(t, harness.FreeNodePorts(t, 3))
			conn, open := s.connect(t), s.connect(t)
			awaitRows(t, conn, "SELECT count(*) FROM skein.nodes WHERE reachable AND meta_role IN ('leader', 'voter')", "3")
			mustExec(t, conn, "CREATE SEQUENCE numbers")
			mustExec(t, open, "INSERT INTO t VALUES (0)", "BEGIN", "INSERT INTO t VALUES (1)")

			// These requests commit, and then wait for a lock until the outage fails them.
			mustExec(t, conn, "SELECT pg_advisory_lock(1)")
			var all sync.WaitGroup
			run := func(what string, conn *pgx.Conn, do step, code string) {
				all.Go(func() { checkCode(t, what, do(harness.Context(t), conn), code) })
			}
			const wait = "SELECT pg_advisory_xact_lock(1)"
			run("a script that has committed", s.connect(t), simpleQueries("INSERT INTO t VALUES (2); COMMIT; "+wait+"; SELECT * FROM t"), "40003")
			run("a pipeline that has committed", s.connect(t), pipelined("INSERT INTO t VALUES (3)", "COMMIT", wait, "SELECT * FROM t"), "40003")
			awaitRows(t, conn, "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted", "2")

			for _, w := range c.Workers[1:] {
				harness.NoError(t, w.Cmd.Process.Signal(signal))
				t.Cleanup(w.Kill)
			}
			conn = s.connect(t)
			harness.Eventually(t, "the loss is known", func(context.Context) error {
				return harness.ContainsAll(fmt.Sprint(errorOf(t, conn, "CREATE SCHEMA s")), "57P03", "no quorum", "nodes [2 3]")
			})
			for what, do := range steps {
				run(what, s.connect(t), do, "57P03")
			}
			run("COMMIT", open, simpleQueries("COMMIT"), "57P03")
			_, err := harness.Dial(t, c.Flight).Exec(harness.Context(t), "INSERT INTO t VALUES (1)")
			if harness.SQLState(err) != "08006" {
				t.Errorf("Flight: %v", err)
			}
			all.Wait()

			for i := 1; i < len(c.Workers); i++ {
				if signal == syscall.SIGKILL {
					c.StartWorker(i)
				} else {
					harness.NoError(t, c.Workers[i].Cmd.Process.Signal(syscall.SIGCONT))
				}
			}
			awaitRows(t, open, "SELECT a FROM t ORDER BY a", "0", "2", "3")
		})
	}
}

// The meta group applies each of these commands, and the gateway never gets the reply.
func TestLostReplyIsAnUnknownOutcome(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	nodes, behind := harness.FreeNodePorts(t, 1), harness.FreePorts(t, 1)[0]
	proxy, err := faultproxy.New(harness.ListenAt(t, nodes[0].Flight), behind)
	harness.NoError(t, err)
	t.Cleanup(func() { harness.NoError(t, proxy.Close()) })
	nodes[0].FlightListen = behind
	_, s := startCluster(t, nodes)
	conn := s.connect(t)
	spoil := func(kind faultproxy.Kind, command metastore.Request) {
		proxy.Arm(&faultproxy.Fault{Kind: kind, Place: faultproxy.Response, For: time.Hour, Match: func(_ string, request []byte) bool {
			return bytes.Contains(request, []byte(command.Command()))
		}})
	}
	for _, c := range []struct {
		text    string
		command metastore.Request
		applied string
	}{
		{"CREATE TABLE u (a int)", metastore.CreateTable{}, "SELECT to_regclass('u') IS NOT NULL"},
		{"ALTER TABLE u RENAME TO v", metastore.AlterTable{}, "SELECT to_regclass('v') IS NOT NULL"},
		{"DROP TABLE v", metastore.DropRelations{}, "SELECT to_regclass('v') IS NULL"},
		{"CALL skein.set_setting('repair_after', '77m')", metastore.SetSetting{}, "SELECT value IN ('77m', '1h17m0s') FROM skein.settings WHERE name = 'repair_after'"},
	} {
		spoil(faultproxy.Reset, c.command)
		checkCode(t, c.text, errorOf(t, conn, c.text), "40003")
		awaitRows(t, conn, c.applied, "t")
	}

	// This command only makes a hidden table, which a second attempt does not meet.
	const fill = "CREATE TABLE w AS SELECT 1 AS a"
	spoil(faultproxy.Reset, metastore.CreateTable{})
	checkCode(t, fill, errorOf(t, conn, fill), "57P03")
	mustExec(t, conn, fill)

	// A cancellation comes too late for a command that is applied.
	spoil(faultproxy.Delay, metastore.CreateSchema{})
	ended := make(chan error, 1)
	go func() { ended <- errorOf(t, conn, "CREATE SCHEMA s") }()
	awaitRows(t, s.connect(t), "SELECT count(*) FROM pg_namespace WHERE nspname = 's'", "1")
	harness.NoError(t, conn.PgConn().CancelRequest(harness.Context(t)))
	checkCode(t, "a cancelled definition", <-ended, "40003")
}

// A gateway ends the requests that outlast its grace period as PostgreSQL's fast shutdown does.
func TestShutdownInterruptsRequests(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	c, s := startCluster(t, harness.FreeNodePorts(t, 1), "--grace", "4s")
	var all sync.WaitGroup
	run := func(what string, do step, code string) {
		conn := s.connect(t)
		all.Go(func() { checkCode(t, what, do(harness.Context(t), conn), code) })
	}
	const sleep = "SELECT pg_sleep(600)"
	data, unfinished := io.Pipe()
	defer unfinished.Close()
	run("COPY", func(ctx context.Context, conn *pgx.Conn) error {
		rows := io.MultiReader(strings.NewReader("1\n"), data)
		_, err := conn.PgConn().CopyFrom(ctx, rows, "COPY t FROM STDIN")
		return err
	}, "57P01")
	run("an uncommitted write", simpleQueries("INSERT INTO t VALUES (1); "+sleep), "57P01")
	run("after a request that has committed", simpleQueries("INSERT INTO t VALUES (2)", sleep), "57P01")
	run("after COMMIT", simpleQueries("INSERT INTO t VALUES (3); COMMIT; "+sleep), "40003")
	run("after an autocommit", simpleQueries("SET skein.transaction_rules = skein", "INSERT INTO t VALUES (4); "+sleep), "40003")
	awaitRows(t, s.connect(t), "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query ~ '^ *(COPY|SELECT pg_sleep)'", "5")
	harness.NoError(t, c.Gateways[0].Cmd.Process.Signal(syscall.SIGTERM))
	<-c.Gateways[0].Exited
	harness.NoError(t, unfinished.Close())
	all.Wait()
	c.StartGateway(0)
	c.AwaitGateway(0)
	expectRows(t, s.connect(t), "SELECT a FROM t ORDER BY a", "2", "3", "4")
}

func TestFullGatewayHasTooManyConnections(t *testing.T) {
	t.Parallel()
	s := start(t, "--max-sessions", "1")
	s.connect(t)
	expectCode(t, connectError(t, s.url()), "53300")
}

// The index is defined before its rows are checked, and is dropped again.
func TestCancelledIndexHasNoEffect(t *testing.T) {
	t.Parallel()
	s := start(t)
	conn := s.connect(t)
	mustExec(t, conn, "CREATE TABLE t AS SELECT 100000 + g AS a FROM generate_series(1, 100000) g")
	observer := s.connect(t)
	// A cancellation that overtakes the reply to the definition leaves an unknown outcome.
	harness.Eventually(t, "a cancellation during the check", func(ctx context.Context) error {
		mustExec(t, conn, "DROP INDEX IF EXISTS slow")
		ended := make(chan error, 1)
		go func() { ended <- errorOf(t, conn, "CREATE UNIQUE INDEX slow ON t (md5(repeat(a::text, 10000)))") }()
		awaitRows(t, observer, "SELECT to_regclass('slow') IS NOT NULL", "t")
		harness.NoError(t, conn.PgConn().CancelRequest(ctx))
		return harness.ContainsAll(fmt.Sprint(<-ended), "SQLSTATE 57014")
	})
	expectRows(t, conn, "SELECT to_regclass('slow')", "NULL")
}

package postgres

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/e2e/internal/harness"
)

// endless runs until it is cancelled.
const endless = "SELECT count(*) FROM generate_series(1, 1000000000000) AS s(i) WHERE i % 7 = 9 - i % 2"

// startEndless runs that query, and returns once the server lists it.
func startEndless(t *testing.T, conn, watcher *pgx.Conn) <-chan error {
	t.Helper()
	ended, ctx := make(chan error, 1), harness.Context(t)
	go func() { ended <- conn.PgConn().Exec(ctx, endless).Close() }()
	harness.Eventually(t, "the statement runs", func(context.Context) error {
		rows, err := query(t, watcher, "SELECT * FROM skein.queries")
		if err != nil {
			return err
		}
		return harness.ContainsAll(strings.Join(rows, "\n"), "generate_series")
	})
	return ended
}

func dialRaw(t *testing.T, address string) net.Conn {
	t.Helper()
	socket, err := net.Dial("tcp", address)
	harness.NoError(t, err)
	t.Cleanup(func() { _ = socket.Close() })
	harness.NoError(t, socket.SetDeadline(time.Now().Add(harness.Timeout)))
	return socket
}

func connectError(t *testing.T, url string) error {
	conn, err := pgconn.Connect(harness.Context(t), url)
	if err == nil {
		err = conn.Close(harness.Context(t))
	}
	return err
}

func TestStartup(t *testing.T) {
	t.Parallel()
	s := start(t)

	t.Run("database", func(t *testing.T) {
		for _, name := range []string{"skein", "", "postgres", "ann"} {
			expectRows(t, s.connect(t, "user=ann", "dbname="+name), "SELECT current_database(), current_user", "skein|anonymous")
		}
		if sent := expectCode(t, connectError(t, s.url("dbname=shop")), "3D000"); !strings.Contains(sent.Hint, "skein") || sent.Severity != "FATAL" {
			t.Errorf("%+v", sent)
		}
	})
	t.Run("settings", func(t *testing.T) {
		conn := s.connect(t, "timezone=Asia/Tokyo", "options=-c%20TimeZone%3DUTC%20--statement-timeout%3D5min")
		const both = "SELECT current_setting('TimeZone'), current_setting('statement_timeout')"
		expectRows(t, conn, both, "Asia/Tokyo|5min")
		mustExec(t, conn, "SET TimeZone = 'UTC'", "RESET ALL")
		expectRows(t, conn, both, "Asia/Tokyo|5min")
		expectCode(t, connectError(t, s.url("no_such_setting=1")), "42704")
		expectCode(t, connectError(t, s.url("timezone=Nowhere")), "22023")
		expectCode(t, connectError(t, s.url("replication=database")), "0A000")
	})
	t.Run("later protocol version", func(t *testing.T) {
		socket := dialRaw(t, s.Postgres)
		client := pgproto3.NewFrontend(socket, socket)
		client.Send(&pgproto3.StartupMessage{ProtocolVersion: 3<<16 | 9999, Parameters: map[string]string{"user": "u", "_pq_.new": "on"}})
		harness.NoError(t, client.Flush())
		m, err := client.Receive()
		if got, ok := m.(*pgproto3.NegotiateProtocolVersion); !ok || got.NewestMinorProtocol != pgproto3.ProtocolVersion32 || !slices.Equal(got.UnrecognizedOptions, []string{"_pq_.new"}) {
			t.Fatalf("%+v, %v", m, err)
		}
		if m, err = client.Receive(); fmt.Sprintf("%T", m) != "*pgproto3.AuthenticationOk" {
			t.Fatalf("%+v, %v", m, err)
		}
	})
	for version, keyBytes := range map[string]int{"3.0": 4, "3.2": 32} {
		t.Run("cancel in "+version, func(t *testing.T) {
			conn := s.connect(t, "max_protocol_version="+version)
			key := conn.PgConn().SecretKey()
			if len(key) != keyBytes {
				t.Errorf("the key has %d bytes", len(key))
			}
			ended := startEndless(t, conn, s.connect(t))
			wrong, err := (&pgproto3.CancelRequest{ProcessID: conn.PgConn().PID(), SecretKey: append([]byte{^key[0]}, key[1:]...)}).Encode(nil)
			harness.NoError(t, err)
			socket := dialRaw(t, s.Postgres)
			_, err = socket.Write(wrong)
			harness.NoError(t, err)
			_, _ = socket.Read(wrong) // until the server has closed it
			expectRows(t, s.connect(t), "SELECT count(*) > 1 FROM skein.queries", "t")
			harness.NoError(t, conn.PgConn().CancelRequest(harness.Context(t)))
			expectCode(t, <-ended, "57014")
			expectRows(t, conn, "SELECT 1", "1")
		})
	}
	t.Run("message size", func(t *testing.T) {
		conn := s.connect(t).PgConn()
		_, err := conn.Conn().Write([]byte("Q\x10\x00\x00\x05"))
		harness.NoError(t, err)
		_, err = conn.ReceiveMessage(harness.Context(t))
		expectCode(t, err, "54000")
	})
	t.Run("psql without a user or a database", func(t *testing.T) {
		cmd := s.command(t, pgProgram(t, "psql"), "-XAt", "-h", s.host, "-p", s.port, "-c", "SELECT current_database()")
		cmd.Env = nil
		if out, err := cmd.CombinedOutput(); string(out) != "skein\n" {
			t.Errorf("%s, %v", out, err)
		}
	})
}

// A stopping gateway lets a transaction commit, and refuses new connections meanwhile. It then ends the others.
func TestGatewayStops(t *testing.T) {
	t.Parallel()
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 1)
	s := serverOf(&harness.DevServer{Postgres: harness.FreePorts(t, 1)[0]})
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--postgres", s.Postgres, "--grace", "10m")
	c.StartGateway(0)
	harness.AwaitListener(t, s.Postgres)
	expectCode(t, connectError(t, s.url()), "57P03")
	c.StartWorker(0)
	c.AwaitAll()
	harness.MustCreate(t, harness.Dial(t, c.Flight), "CREATE TABLE t (a INT)")

	idle, writer := s.connect(t), s.connect(t)
	mustExec(t, writer, "BEGIN", "INSERT INTO t VALUES (1)")
	harness.NoError(t, c.Gateways[0].Cmd.Process.Signal(syscall.SIGTERM))
	harness.Eventually(t, "the refusal", func(context.Context) error {
		return harness.ContainsAll(fmt.Sprint(connectError(t, s.url())), "57P03")
	})
	mustExec(t, writer, "INSERT INTO t VALUES (2)", "COMMIT")
	_, err := idle.PgConn().ReceiveMessage(harness.Context(t))
	expectCode(t, err, "57P01")
	<-c.Gateways[0].Exited
	harness.NoError(t, c.Gateways[0].Err)
}

func TestStopCancelsWhatOutlastsTheGrace(t *testing.T) {
	t.Parallel()
	s := start(t, "--grace", "2s")
	ended := startEndless(t, s.connect(t), s.connect(t))
	harness.NoError(t, s.Cmd.Process.Signal(syscall.SIGTERM))
	if err := <-ended; err == nil {
		t.Error("the statement has succeeded")
	}
	<-s.Exited
	if log := s.Stderr.String(); strings.Contains(log, "panic") {
		t.Error(log)
	}
}

package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/slt"
	"skein/internal/cli/client"
)

// The tests of this file check the guarantees of README.md, over each protocol and with that protocol's defaults.

// protocol opens sessions on a gateway.
type protocol struct {
	t          *testing.T
	isPostgres bool
}

func overBothProtocols(t *testing.T, test func(*testing.T, protocol)) {
	t.Parallel()
	for name, isPostgres := range map[string]bool{"flight": false, "postgres": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, protocol{t, isPostgres})
		})
	}
}

// choose returns what the protocol is expected to give.
func (p protocol) choose(overFlight, overPostgres string) string {
	if p.isPostgres {
		return overPostgres
	}
	return overFlight
}

// logIn returns a session. A refused login is its error or, over Flight, that of its first statement.
func (p protocol) logIn(gateway *harness.DevServer, access client.Access) (sqlSession, error) {
	if !p.isPostgres {
		return sqlSession{p.t, flightDatabase{harness.DialAs(p.t, gateway.Flight, access)}}, nil
	}
	user := "skein"
	if access.User != "" {
		user = access.User + ":" + access.Password
	}
	conn, err := pgconn.Connect(harness.Context(p.t), "postgresql://"+user+"@"+gateway.Postgres+"/skein?sslmode=disable")
	if err != nil {
		return sqlSession{}, err
	}
	p.t.Cleanup(func() { _ = conn.Close(context.Background()) }) // The server may be gone by then.
	return sqlSession{p.t, postgresDatabase{conn: conn}}, nil
}

func (p protocol) open(gateway *harness.DevServer) sqlSession {
	p.t.Helper()
	s, err := p.logIn(gateway, client.Access{})
	harness.NoError(p.t, err)
	return s
}

func startForBothProtocols(t *testing.T, data string, flags ...string) *harness.DevServer {
	return harness.StartDev(t, data, append(flags, "--postgres", "127.0.0.1:0", "--history-min-free", "0")...)
}

// sqlSession is a session over either protocol.
type sqlSession struct {
	t  *testing.T
	db slt.Database
}

func (s sqlSession) exec(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		s.value(statement)
	}
}

// value returns all values of a result, separated by commas.
func (s sqlSession) value(statement string) string {
	s.t.Helper()
	result, err := s.db.Run(harness.Context(s.t), statement)
	if err != nil {
		s.t.Fatalf("%s: %v", statement, err)
	}
	return strings.Join(slices.Concat(result.Rows...), ",")
}

func (s sqlSession) expect(query, want string) {
	s.t.Helper()
	if got := s.value(query); got != want {
		s.t.Errorf("%s: got %s, want %s", query, got, want)
	}
}

func (s sqlSession) refused(statement, code string) {
	s.t.Helper()
	_, err := s.db.Run(harness.Context(s.t), statement)
	if refusal, ok := errors.AsType[*slt.Refusal](err); !ok || refusal.Code != code {
		s.t.Errorf("%s: got %v, want %s", statement, err, code)
	}
}

func TestAcknowledgedWritesOutliveTheirLeader(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		c, addresses := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 2), harness.FreePorts(t, 2)
		var gateways []*harness.DevServer
		for i, address := range addresses {
			c.GatewayArgs[i] = append(c.GatewayArgs[i], "--postgres", address)
			gateways = append(gateways, &harness.DevServer{Flight: c.Flights[i], Postgres: address})
		}
		c.StartAll()
		c.AwaitAll()
		admin := harness.Dial(t, c.Flight)
		harness.AwaitNodes(t, admin, harness.Workers)
		harness.MustCreate(t, admin, "CREATE TABLE t (id serial) WITH (tablets = 1, replicas = 3)")
		writer, reader := p.open(gateways[0]), p.open(gateways[1])
		for n := 1; n <= 10; n++ {
			writer.exec("INSERT INTO t DEFAULT VALUES")
			reader.expect("SELECT count(*) FROM t", strconv.Itoa(n))
		}
		const leaderOfTable = "SELECT leader_node FROM skein.ranges WHERE table_name = 't'"
		harness.Until(t, admin, "SELECT ("+leaderOfTable+") > 0", "true")
		leader, err := strconv.Atoi(writer.value(leaderOfTable))
		harness.NoError(t, err)
		writer.exec("INSERT INTO t DEFAULT VALUES")
		c.Workers[leader-1].Kill()
		reader.expect("SELECT count(*) FROM t", "11")
		writer.exec("INSERT INTO t DEFAULT VALUES")
		reader.expect("SELECT count(*) FROM t", "12")
	})
}

func TestIsolationLevelsAndWriteSkew(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		server := startForBothProtocols(t, ":memory:")
		a, b := p.open(server), p.open(server)
		a.exec("CREATE TABLE bookings (room int)", "CREATE TABLE rooms AS SELECT 7 AS id")
		const booked = "SELECT count(*) FROM bookings WHERE room = 7"
		const book = "INSERT INTO bookings VALUES (7)"

		for begin, seenLater := range map[string]string{
			"BEGIN":                                 p.choose("0", "1"),
			"BEGIN ISOLATION LEVEL REPEATABLE READ": "0",
			"BEGIN ISOLATION LEVEL READ COMMITTED":  "1",
		} {
			a.exec("DELETE FROM bookings", begin)
			b.exec(begin)
			a.expect(booked, "0")
			b.expect(booked, "0")
			a.exec(book, "COMMIT")
			b.expect(booked, seenLater)
			b.exec(book, "COMMIT")
			a.expect(booked, "2") // This is write skew.

			const lock = "SELECT id FROM rooms WHERE id = 7 FOR UPDATE"
			a.exec("DELETE FROM bookings", begin, lock)
			b.exec(begin)
			locked := make(chan error, 1)
			go func() {
				_, err := b.db.Run(t.Context(), lock)
				locked <- err
			}()
			harness.Until(t, harness.Dial(t, server.Flight), "SELECT count(*) FROM skein.transactions WHERE state = 'waiting'", "1")
			a.exec(book, "COMMIT")
			harness.NoError(t, <-locked)
			b.expect(booked, "1")
			b.exec("COMMIT")
		}

		a.exec("DELETE FROM bookings", beginSerializable, booked, book)
		b.exec(beginSerializable, booked, book)
		a.exec("COMMIT")
		b.refused("COMMIT", "40001")
		a.expect(booked, "1")
	})
}

func TestDialectOfEachProtocol(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		s := p.open(startForBothProtocols(t, ":memory:"))
		s.exec("CREATE TABLE t AS SELECT i::bigint AS n FROM generate_series(1, 2) g (i)")
		s.expect("SELECT (sum(n) / count(*) * 10)::int FROM t", p.choose("10", "15"))
		s.expect("FROM t QUALIFY rank() OVER (ORDER BY n) = 1", "1")
		s.expect("SELECT b.n FROM t a ASOF JOIN t b ON a.n > b.n", "1")
		s.exec("CREATE UNLOGGED TABLE ignoring (n int) WITH (fillfactor = 70)")
		s.refused("CREATE TRIGGER x AFTER INSERT ON t EXECUTE FUNCTION f()", "0A000")
	})
}

func TestLoginsGrantsAndPolicies(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		data := t.TempDir()
		server := startForBothProtocols(t, data)
		p.open(server).exec("CREATE USER ann SUPERUSER PASSWORD 'a'", "CREATE USER bob PASSWORD 'b'",
			"CREATE TABLE pay AS SELECT * FROM (VALUES ('ann', 1), ('bob', 2)) v (name, cents)")
		server.Stop()
		server = startForBothProtocols(t, data, "--auth", "users")
		if stranger, err := p.logIn(server, client.Access{User: "bob", Password: "wrong"}); err == nil {
			stranger.refused("SELECT 1", "28P01")
		} else if !strings.Contains(err.Error(), "28P01") {
			t.Errorf("a wrong password gives %v", err)
		}
		ann, err := p.logIn(server, client.Access{User: "ann", Password: "a"})
		harness.NoError(t, err)
		bob, err := p.logIn(server, client.Access{User: "bob", Password: "b"})
		harness.NoError(t, err)

		bob.expect("SELECT sum(cents) FROM pay", "3")
		ann.exec("REVOKE pg_all_access FROM PUBLIC")
		bob.refused("SELECT name FROM pay", "42501")
		ann.exec("GRANT SELECT (name) ON pay TO bob")
		bob.expect("SELECT name FROM pay ORDER BY 1", "ann,bob")
		bob.refused("SELECT cents FROM pay", "42501")
		ann.exec("ALTER TABLE pay ENABLE ROW LEVEL SECURITY", "CREATE POLICY own ON pay USING (name = current_user)")
		bob.expect("SELECT name FROM pay", "bob")
	})
}

func TestUndoAndItsLimits(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		s := p.open(startForBothProtocols(t, ":memory:"))
		s.exec("CREATE TABLE t AS SELECT i AS n FROM generate_series(1, 3) g (i)", "CREATE TABLE dropped AS TABLE t",
			"CREATE VIEW v AS TABLE t", "CREATE MATERIALIZED VIEW m AS TABLE t")
		past := fmt.Sprintf("t AS OF SYSTEM TIME '%s'", s.value("SELECT now()::text"))
		s.exec("DELETE FROM t WHERE n = 1", "UPDATE t SET n = 0", "DROP VIEW v", "DROP MATERIALIZED VIEW m")
		s.expect("SELECT sum(n)::int FROM "+past, "6")
		s.exec("RESTORE TABLE "+past, "DROP TABLE t", "UNDROP TABLE t")
		s.expect("SELECT sum(n)::int FROM t", "6")
		s.refused("UNDROP TABLE v", "42P01")
		s.refused("UNDROP TABLE m", "42809")

		s.exec("DROP TABLE dropped", "VACUUM")
		s.refused("SELECT n FROM "+past, "55000")
		s.refused("UNDROP TABLE dropped", "42P01")
	})
}

func TestEncryptedBackupsAndMoments(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		source, target := startForBothProtocols(t, ":memory:"), startForBothProtocols(t, ":memory:")
		folder, key := t.TempDir(), filepath.Join(t.TempDir(), "key")
		recipient, _, _ := harness.Command(t, "", "admin", "backup-key", key)
		backup := []string{"backup", folder, "--addr", source.Flight, "--encrypt-to", strings.TrimSpace(recipient)}
		restore := []string{"restore", folder, "--addr", target.Flight, "--identity", key, "--replace"}
		writer, reader := p.open(source), p.open(target)
		writer.exec("CREATE TABLE t AS SELECT 1 AS n", "CREATE TABLE unchanged AS SELECT 1 AS n")
		succeeds(t, "copied 2 files", backup...)
		writer.exec("UPDATE t SET n = 2")
		succeeds(t, "copied 1 file", backup...)
		mustRun(t, harness.Binary, restore...)
		reader.expect("SELECT * FROM t, unchanged", "2,1")

		follower := harness.Start(t, append(backup, "--follow")...)
		follower.AwaitLog("following from")
		writer.exec("UPDATE t SET n = 3")
		moment := writer.value("SELECT now()::text")
		writer.exec("UPDATE t SET n = 4")
		follower.Stop()
		mustRun(t, harness.Binary, append(restore, "--to", moment)...)
		reader.expect("TABLE t", "3")
	})
}

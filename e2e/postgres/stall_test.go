package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

const (
	// wide has more rows than the sockets and a spool's memory hold.
	wideRows = 40_000
	wide     = "SELECT id, repeat(s, 60) FROM wide ORDER BY s, id"
	// boundless has more than a spool's file holds.
	boundless = "SELECT id, repeat('x', 4000) FROM wide, generate_series(1, 1000000)"
)

// TestStalledClients has a user who may run one statement at a time.
func TestStalledClients(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	open := serverOf(harness.StartDev(t, data, "--postgres", "127.0.0.1:0"))
	mustExec(t, open.connect(t), "REVOKE pg_all_access FROM PUBLIC", "CREATE USER root SUPERUSER PASSWORD 'secret'", "CREATE USER ann PASSWORD 'secret'",
		"ALTER ROLE ann SET max_concurrent_queries = 1", "CREATE TABLE wide (id int PRIMARY KEY, s text)",
		fmt.Sprintf("INSERT INTO wide SELECT i, lpad(i::text, 8, '0') FROM generate_series(1, %d) i", wideRows), "GRANT ALL ON wide TO ann")
	open.Stop()
	s := serverOf(harness.StartDev(t, data, "--postgres", "127.0.0.1:0", "--auth", "users", "--max-bytes", "1", "--grace", "10m"))
	login := func(t *testing.T, user string) *pgx.Conn {
		return connectTo(t, "postgresql://"+user+":secret@"+s.Postgres+"/skein?sslmode=disable")
	}
	root := login(t, "root")
	running := func(t *testing.T, text string, want int) {
		t.Helper()
		eventuallyRows(t, root, "SELECT count(*) FROM skein.queries WHERE statement = $$"+text+"$$", strconv.Itoa(want))
	}
	stall := func(t *testing.T, text string) *pgx.Conn {
		conn := login(t, "ann")
		sendLines(t, conn, "Query "+text)
		_, err := conn.PgConn().ReceiveMessage(harness.Context(t))
		harness.NoError(t, err)
		return conn
	}

	t.Run("a result goes to disk", func(t *testing.T) {
		conn := stall(t, wide)
		running(t, wide, 0)
		for ctx, want := harness.Context(t), 1; ; want++ {
			m, err := conn.PgConn().ReceiveMessage(ctx)
			harness.NoError(t, err)
			row, ok := m.(*pgproto3.DataRow)
			if !ok && answerText(m) == fmt.Sprint("SELECT ", wideRows) && want == wideRows+1 {
				break
			}
			if !ok || string(row.Values[0]) != strconv.Itoa(want) || string(row.Values[1]) != strings.Repeat(fmt.Sprintf("%08d", want), 60) {
				t.Fatalf("row %d: %s", want, answerText(m))
			}
		}
	})
	t.Run("others are admitted, and may change the table", func(t *testing.T) {
		conn := stall(t, boundless)
		expectRows(t, login(t, "ann"), "SELECT max(id) FROM wide WHERE s > '0'", strconv.Itoa(wideRows))
		mustExec(t, root, "ALTER TABLE wide ADD c int", "ALTER TABLE wide DROP c")
		running(t, boundless, 1)
		harness.NoError(t, conn.PgConn().Conn().Close())
		running(t, boundless, 0)
	})
	t.Run("a portal admits the next statement", func(t *testing.T) {
		conn := login(t, "ann")
		mustExec(t, conn, "BEGIN", "DECLARE c CURSOR FOR "+boundless)
		expectAnswers(t, conn, "ParseComplete, BindComplete, row(1), PortalSuspended, ready(T)",
			"Parse | SELECT id FROM wide ORDER BY id", "Bind p", "Execute p 1", "Sync")
		expectRows(t, conn, "SELECT max(id) FROM wide WHERE s > '0'", strconv.Itoa(wideRows))
		mustExec(t, conn, "MOVE 10000 c", "COMMIT")
		running(t, boundless, 0)
	})
	t.Run("the time between fetches does not count", func(t *testing.T) {
		testtier.Long(t)
		conn := login(t, "ann")
		mustExec(t, conn, "BEGIN", "SET LOCAL statement_timeout = '3s'", "DECLARE c CURSOR FOR "+boundless, "MOVE c")
		mustExec(t, root, "SELECT pg_sleep(3.1)")
		running(t, boundless, 1)
		expectAnswers(t, conn, "MOVE 1, ready(T)", "Query MOVE c")
		expectAnswers(t, conn, "SAVEPOINT, SET, ERROR 57014, ready(E)", "Query SAVEPOINT s; SET LOCAL statement_timeout = 50; MOVE ALL c")
		expectAnswers(t, conn, "ROLLBACK, ERROR 55000, ready(E)", "Query ROLLBACK TO s; FETCH c")
	})
	t.Run("a client that has gone frees its locks", func(t *testing.T) {
		const slow = "SELECT pg_sleep(3600)"
		conn := login(t, "ann")
		mustExec(t, conn, "BEGIN", "UPDATE wide SET s = 'locked' WHERE id = 1")
		sendLines(t, conn, "Query "+slow)
		running(t, slow, 1)
		harness.NoError(t, conn.PgConn().Conn().Close())
		expectRows(t, root, "UPDATE wide SET s = s WHERE id = 1 RETURNING s", "00000001")
	})
	t.Run("a pipeline is sent before its answers are read", func(t *testing.T) {
		const n = 160
		conn, value := login(t, "root"), strings.Repeat("x", 128<<10)
		lines := slices.Repeat([]string{"Bind | " + value, "Execute"}, n)
		want := "ParseComplete, " + strings.Repeat("BindComplete, row("+value+"), SELECT 1, ", n) + "ready(I)"
		expectAnswers(t, conn, want, slices.Concat([]string{"Parse | SELECT $1"}, lines, []string{"Sync"})...)
	})
	t.Run("privileges are checked at each execution", func(t *testing.T) {
		reader, writer, cursor := login(t, "ann"), login(t, "ann"), login(t, "ann")
		for conn, text := range map[*pgx.Conn]string{reader: "SELECT id FROM wide ORDER BY id", writer: "DELETE FROM wide"} {
			mustExec(t, conn, "BEGIN")
			expectAnswers(t, conn, "ParseComplete, BindComplete, ready(T)", "Parse | "+text, "Bind", "Sync")
		}
		mustExec(t, cursor, "BEGIN; DECLARE c CURSOR FOR SELECT id FROM wide; FETCH c")
		mustExec(t, root, "REVOKE ALL ON wide FROM ann")
		expectAnswers(t, cursor, "ERROR 42501, ready(E)", "Query FETCH c")
		expectAnswers(t, reader, "ERROR 42501 at 16, ready(E)", "Execute", "Sync")
		expectAnswers(t, writer, "ERROR 42501 at 13, ready(E)", "Execute", "Sync")
		mustExec(t, root, "GRANT ALL ON wide TO ann")
	})
	t.Run("the server stops before its grace ends", func(t *testing.T) {
		testtier.Long(t)
		stall(t, boundless)
		s.Stop()
	})
}

func eventuallyRows(t *testing.T, conn *pgx.Conn, text string, want ...string) {
	t.Helper()
	harness.Eventually(t, text, func(context.Context) error {
		if got, err := query(t, conn, text); err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("%q, %v, want %q", got, err, want)
		}
		return nil
	})
}

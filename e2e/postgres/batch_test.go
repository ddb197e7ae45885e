package postgres

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/e2e/internal/harness"
)

// executions returns the lines of TestMessages that execute a statement with each key of a range.
func executions(statement string, from, to int) []string {
	lines := []string{"Parse | " + statement}
	for key := from; key <= to; key++ {
		lines = append(lines, fmt.Sprint("Bind | ", key), "Execute")
	}
	return lines
}

// succeeded returns the answers to executions, if the first n have a tag.
func succeeded(n int, tag string) string {
	return "ParseComplete, " + strings.Repeat("BindComplete, "+tag+", ", n)
}

// sendBatch runs a statement for each key of a range as a pgx batch.
func sendBatch(t *testing.T, conn *pgx.Conn, statement string, from, to int, more ...any) error {
	batch := new(pgx.Batch)
	for key := from; key <= to; key++ {
		batch.Queue(statement, append([]any{key}, more...)...)
	}
	return conn.SendBatch(harness.Context(t), batch).Close()
}

// awaitStatements waits until a server has finished a total of n statements.
func awaitStatements(t *testing.T, s *server, n int) {
	t.Helper()
	harness.Eventually(t, "statements finish", func(context.Context) error {
		if got := finishedStatements(t, s); got < n {
			return fmt.Errorf("%d of %d have finished", got, n)
		}
		return nil
	})
}

func TestBatches(t *testing.T) {
	t.Parallel()
	s := start(t)
	for _, c := range []struct {
		name  string
		check func(*testing.T, *server, *pgx.Conn)
	}{
		{"bounds", checkBatchBounds}, {"other messages", checkMessagesInBatches}, {"pauses", checkPausedBatches},
		{"order", checkOrderInBatches}, {"locks", checkLocksOfBatches}, {"types", checkTypesInBatches},
		{"flight", checkRepeatedKeysInFlight}, {"sequence limit", checkSequenceLimitInBatches}, {"clock", checkClockInBatches},
		{"parts", checkUpsertsInParts},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn := s.connect(t)
			mustExec(t, conn, "DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, n bigint DEFAULT 0, s text)")
			c.check(t, s, conn)
		})
	}
}

func checkBatchBounds(t *testing.T, s *server, conn *pgx.Conn) {
	for _, c := range []struct {
		statement string
		rows      int
		text      string
	}{
		{"INSERT INTO t VALUES ($1, 1, $2)", 20_000, "a"},
		{"UPDATE t SET n = n + 1, s = $2 WHERE id = $1", 20_000, "b"},
		{"INSERT INTO t VALUES ($1, 1, $2) ON CONFLICT (id) DO UPDATE SET n = t.n + 1, s = $2", 1000, strings.Repeat("c", 10_000)},
		// The versions of this row do not fit in memory together.
		{"INSERT INTO t VALUES ($1 * 0, 1, $2) ON CONFLICT (id) DO UPDATE SET n = t.n + 1, s = t.s || excluded.s", 2000, strings.Repeat("d", 40)},
	} {
		before := finishedStatements(t, s)
		harness.NoError(t, sendBatch(t, conn, c.statement, 1, c.rows, c.text))
		if n := finishedStatements(t, s) - before; n < 3 || n > c.rows/10 {
			t.Errorf("%s: %d executions took %d statements", c.statement, c.rows, n)
		}
	}
	expectRows(t, conn, "SELECT n, length(s), count(*) FROM t GROUP BY 1, 2 ORDER BY 1", "2|1|19000", "3|10000|1000", "2000|80000|1")
}

func checkMessagesInBatches(t *testing.T, s *server, conn *pgx.Conn) {
	const insert = "INSERT INTO t VALUES ($1)"
	// A query sees the executions before it.
	expectAnswers(t, conn, succeeded(10, "INSERT 0 1")+"ParseComplete, BindComplete, row(10), SELECT 1, ready(I)",
		append(executions(insert, 1, 10), "Parse | SELECT count(*) FROM t", "Bind", "Execute", "Sync")...)
	// A row limit applies only to a result.
	expectAnswers(t, conn, succeeded(10, "INSERT 0 1")+"BindComplete, INSERT 0 1, ERROR 55000, ready(I)",
		append(executions(insert, 11, 20), "Bind | 21", "Execute - 1", "Execute", "Sync")...)
	expectAnswers(t, conn, "ParseComplete, "+strings.Repeat("BindComplete, row(0), UPDATE 1, ", 9)+"BindComplete, row(0), PortalSuspended, UPDATE 0, ready(I)",
		append(executions("UPDATE t SET s = '' WHERE id = $1 RETURNING n", 1, 9), "Bind | 10", "Execute - 1", "Execute", "Sync")...)
	// The messages after a failed execution have no effect, and no error of their own.
	expectAnswers(t, conn, succeeded(6, "INSERT 0 1")+"BindComplete, ERROR 23505 of t_pkey, ready(I)",
		append(executions(insert, -5, 5), "Parse | "+insert+" | 20", "Bind | one", "Parse skipped | "+insert, "Sync")...)
	expectAnswers(t, conn, "parameters(23), NoData, ERROR 26000, ready(I)", "Describe S", "Describe S skipped", "Sync")
	// A savepoint outlasts a failed batch.
	mustExec(t, conn, "BEGIN; INSERT INTO t VALUES (150); SAVEPOINT a")
	harness.NoError(t, sendBatch(t, conn, insert, 50, 99))
	before := finishedStatements(t, s)
	harness.NoError(t, sendBatch(t, conn, insert, 100, 149))
	if n := finishedStatements(t, s) - before; n != 1 {
		t.Errorf("a pipeline that goes on after Sync took %d statements", n)
	}
	expectAnswers(t, conn, succeeded(0, "")+"BindComplete, ERROR 23505 of t_pkey, ready(E)", append(executions(insert, 150, 200), "Sync")...)
	mustExec(t, conn, "ROLLBACK TO a; COMMIT")
	expectRows(t, conn, "SELECT count(*), max(id) FROM t", "11|150")
}

func checkPausedBatches(t *testing.T, s *server, conn *pgx.Conn) {
	awaitTags := func(n int) {
		for ctx := harness.Context(t); n > 0; {
			m, err := conn.PgConn().ReceiveMessage(ctx)
			harness.NoError(t, err)
			if _, tag := m.(*pgproto3.CommandComplete); tag {
				n--
			}
		}
	}
	sendLines(t, conn, append(executions("INSERT INTO t VALUES ($1)", 1, 10), "Flush")...)
	awaitTags(10)

	// Executions run although the client has stopped within a message.
	before := finishedStatements(t, s)
	sendLines(t, conn, executions("INSERT INTO t VALUES ($1)", 11, 20)...)
	last, err := messageOf(t, "Bind | 21").Encode(nil)
	harness.NoError(t, err)
	_, err = conn.PgConn().Conn().Write(last[:7])
	harness.NoError(t, err)
	awaitStatements(t, s, before+1) // They continue the pipeline, and so are one batch.
	_, err = conn.PgConn().Conn().Write(last[7:])
	harness.NoError(t, err)
	expectAnswers(t, conn, succeeded(11, "INSERT 0 1")+"ready(I)", "Execute", "Sync")
	expectRows(t, conn, "SELECT count(*) FROM t", "21")
}

// checkOrderInBatches runs pipelines that would succeed as one statement.
func checkOrderInBatches(t *testing.T, _ *server, conn *pgx.Conn) {
	mustExec(t, conn, `CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree);
		CREATE TABLE ranks (id int PRIMARY KEY, rank int UNIQUE); INSERT INTO ranks SELECT g, g FROM generate_series(1, 10) g;
		CREATE ROLE clerk; GRANT ALL ON t TO clerk; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
		CREATE POLICY reads ON t FOR SELECT USING (true); CREATE POLICY small ON t FOR INSERT WITH CHECK (id < 50)`)
	expectAnswers(t, conn, succeeded(4, "INSERT 0 1")+"BindComplete, ERROR 23503 of tree_parent_fkey, ready(I)",
		append(executions("INSERT INTO tree VALUES ($1, CASE $1::int WHEN 5 THEN 6 END)", 1, 10), "Sync")...)
	for _, swap := range [][2]string{
		{"UPDATE ranks SET rank = CASE id WHEN 5 THEN 6 WHEN 6 THEN 5 ELSE rank END WHERE id = $1", "UPDATE 1"},
		{"INSERT INTO ranks VALUES ($1, CASE $1::int WHEN 5 THEN 6 WHEN 6 THEN 5 ELSE $1 END) ON CONFLICT (id) DO UPDATE SET rank = excluded.rank", "INSERT 0 1"},
	} {
		expectAnswers(t, conn, succeeded(4, swap[1])+"BindComplete, ERROR 23505 of ranks_rank_key, ready(I)", append(executions(swap[0], 1, 10), "Sync")...)
	}
	mustExec(t, conn, "SET ROLE clerk")
	expectAnswers(t, conn, succeeded(49, "INSERT 0 1")+"BindComplete, ERROR 42501, ready(I)", append(executions("INSERT INTO t VALUES ($1)", 1, 100), "Sync")...)
	mustExec(t, conn, "RESET ROLE; CREATE POLICY quota ON t AS RESTRICTIVE FOR INSERT WITH CHECK ((SELECT count(*) FROM t) < 7); SET ROLE clerk")
	expectAnswers(t, conn, succeeded(7, "INSERT 0 1")+"BindComplete, ERROR 42501, ready(I)", append(executions("INSERT INTO t VALUES ($1)", 1, 20), "Sync")...)

	// A sequence of the same transaction also gets back the values of a failed batch.
	mustExec(t, conn, "RESET ROLE; BEGIN; CREATE TABLE numbered (no serial, id int CHECK (id <> 70)); SAVEPOINT a")
	expectCode(t, sendBatch(t, conn, "INSERT INTO numbered (id) VALUES ($1)", 1, 100), "23514")
	expectRows(t, conn, "ROLLBACK TO a; SELECT nextval('numbered_no_seq')", "71")
}

// checkSequenceLimitInBatches exhausts a committed sequence, and one of the same transaction.
func checkSequenceLimitInBatches(t *testing.T, _ *server, conn *pgx.Conn) {
	for _, end := range []string{"COMMIT; BEGIN", "SAVEPOINT a"} {
		mustExec(t, conn, "BEGIN; DROP SEQUENCE IF EXISTS few; CREATE SEQUENCE few MAXVALUE 30; "+end)
		expectAnswers(t, conn, succeeded(30, "INSERT 0 1")+"BindComplete, ERROR 2200H, ready(E)",
			append(executions("INSERT INTO t VALUES ($1, nextval('few'))", 1, 40), "Sync")...)
		mustExec(t, conn, "ROLLBACK")
	}
}

// checkUpsertsInParts sends upserts with a Sync after each part, as pgJDBC does. Some parts meet the rows of earlier ones,
// and their sizes lie on both sides of the longest list of keys.
func checkUpsertsInParts(t *testing.T, _ *server, conn *pgx.Conn) {
	mustExec(t, conn, "INSERT INTO t SELECT generate_series(1, 100); BEGIN")
	for _, part := range [][2]int{{1, 256}, {257, 512}, {401, 912}, {901, 1413}, {1, 256}} {
		harness.NoError(t, sendBatch(t, conn, "INSERT INTO t VALUES ($1, 1) ON CONFLICT (id) DO UPDATE SET n = t.n + 1", part[0], part[1]))
	}
	mustExec(t, conn, "COMMIT")
	expectRows(t, conn, "SELECT n, count(*) FROM t GROUP BY 1 ORDER BY 1", "1|1033", "2|380")
}

// checkClockInBatches expects each execution to get its own clock_timestamp().
func checkClockInBatches(t *testing.T, _ *server, conn *pgx.Conn) {
	mustExec(t, conn, "CREATE TABLE events (id int, at timestamptz DEFAULT clock_timestamp())")
	harness.NoError(t, sendBatch(t, conn, "INSERT INTO events VALUES ($1)", 1, 100))
	expectRows(t, conn, "SELECT count(DISTINCT at) FROM events", "100")
}

// checkLocksOfBatches lets the execution for key 30 meet another transaction.
func checkLocksOfBatches(t *testing.T, s *server, conn *pgx.Conn) {
	other, observer := s.connect(t), s.connect(t)
	mustExec(t, conn, "INSERT INTO t SELECT generate_series(1, 50)")
	lines := append(executions("UPDATE t SET n = n + 1 WHERE id = $1", 1, 50), "Sync")
	stopped := succeeded(29, "UPDATE 1") + "BindComplete, ERROR "

	mustExec(t, conn, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t")
	mustExec(t, other, "UPDATE t SET n = 100 WHERE id = 30")
	expectAnswers(t, conn, stopped+"40001, ready(E)", lines...)
	mustExec(t, conn, "ROLLBACK; SET lock_timeout = '700ms'")

	mustExec(t, other, "BEGIN; UPDATE t SET n = n + 100 WHERE id = 30")
	expectAnswers(t, conn, stopped+"55P03, ready(I)", lines...)
	mustExec(t, conn, "RESET lock_timeout")

	// The pipeline waits with the locks of the earlier executions, and without those of the later ones.
	awaitTurn := func() {
		before := finishedStatements(t, s)
		sendLines(t, conn, lines...)
		awaitStatements(t, s, before+30) // with the batch that has given up
		awaitRows(t, observer, "SELECT count(*) FROM pg_locks WHERE NOT granted AND pid = "+pidOf(conn), "1")
	}
	awaitTurn()
	mustExec(t, observer, "SELECT pg_cancel_backend("+pidOf(conn)+")")
	expectAnswers(t, conn, stopped+"57014, ready(I)")

	awaitTurn()
	expectCode(t, errorOf(t, observer, "SELECT id FROM t WHERE id = 29 FOR UPDATE NOWAIT"), "55P03")
	mustExec(t, other, "UPDATE t SET n = n + 100 WHERE id = 31; COMMIT")
	expectAnswers(t, conn, succeeded(50, "UPDATE 1")+"ready(I)")
	expectRows(t, conn, "SELECT n, count(*) FROM t GROUP BY 1 ORDER BY 1", "1|48", "101|1", "201|1")
}

func checkTypesInBatches(t *testing.T, s *server, conn *pgx.Conn) {
	mustExec(t, conn, "CREATE TYPE mood AS ENUM ('calm', 'cross')")
	for _, c := range [][3]string{
		{"boolean", "t", "f"}, {"smallint", "1", "-2"}, {"real", "1.5", "NaN"}, {"numeric(6,2)", "1.50", "-2.25"}, {"numeric", "1.500", "2"},
		{"char(3)", "abc", "def"}, {"bytea", `\x00`, `\xff01`}, {"date", "2026-01-02", "infinity"}, {"time", "01:02:03", "04:05:06"},
		{"timestamp", "2026-01-02 03:04:05", "2027-01-02 03:04:05"}, {"interval", "1 day", "02:00:00"}, {"jsonb", `{"a": 1}`, "[]"},
		{"uuid", "00000000-0000-0000-0000-000000000001", "00000000-0000-0000-0000-000000000002"},
		{"inet", "10.0.0.1", "::1"}, {"mood", "calm", "cross"}, {"int[]", "{1,2}", "{}"},
	} {
		mustExec(t, conn, "DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, v "+c[0]+")")
		for round, write := range [][2]string{
			{"INSERT INTO t VALUES ($1, $2) RETURNING v", "INSERT 0 1"},
			{"INSERT INTO t VALUES ($1 % 3, $2) ON CONFLICT (id) DO UPDATE SET v = excluded.v RETURNING v", "INSERT 0 1"},
			{"UPDATE t SET v = $2 WHERE id = $1 RETURNING v", "UPDATE 1"},
		} {
			lines, want, before := []string{"Parse | " + write[0]}, "ParseComplete, ", finishedStatements(t, s)
			for key := range 12 {
				value := []string{c[1], c[2], c[1], "NULL"}[(key+round)%4]
				lines = append(lines, fmt.Sprintf("Bind | %d, %s", key, value), "Execute")
				want += fmt.Sprintf("BindComplete, row(%s), %s, ", value, write[1])
			}
			expectAnswers(t, conn, want+"ready(I)", append(lines, "Sync")...)
			if n := finishedStatements(t, s) - before; n >= 12 {
				t.Errorf("%s of %s took %d statements", write[0], c[0], n)
			}
		}
	}
}

// checkRepeatedKeysInFlight compares upserts of many parameter sets with those of one.
func checkRepeatedKeysInFlight(t *testing.T, s *server, conn *pgx.Conn) {
	c, random := harness.Dial(t, s.Flight), rand.New(rand.NewPCG(3, 4))
	number := arrow.Field{Name: "n", Type: arrow.PrimitiveTypes.Int64}
	for _, clause := range []string{
		"SET n = x.n + excluded.n", "SET n = $2 WHERE x.n < $2", "SET no = excluded.no", // The last one changes a unique key.
	} {
		b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{number, number}, nil))
		for range 100 {
			b.Field(0).(*array.Int64Builder).Append(random.Int64N(250))
			b.Field(1).(*array.Int64Builder).Append(random.Int64N(50))
		}
		sets := b.NewRecordBatch()
		var tables [2][]string
		var counts [2]int64
		for i, step := range []int64{sets.NumRows(), 1} {
			mustExec(t, conn, "DROP TABLE IF EXISTS x; CREATE TABLE x (id int PRIMARY KEY, n int, no serial UNIQUE); INSERT INTO x SELECT g * 4, 25 FROM generate_series(1, 99) g")
			for from := int64(0); from < sets.NumRows(); from += step {
				n, err := c.ExecWith(harness.Context(t), "INSERT INTO x VALUES ($1, $2) ON CONFLICT (id) DO UPDATE "+clause, sets.NewSlice(from, from+step))
				harness.NoError(t, err)
				counts[i] += n
			}
			var err error
			tables[i], err = query(t, conn, "TABLE x ORDER BY id")
			harness.NoError(t, err)
		}
		if counts[0] != counts[1] || !slices.Equal(tables[0], tables[1]) {
			t.Errorf("%s: together, %d rows change to %q; apart, %d to %q", clause, counts[0], tables[0], counts[1], tables[1])
		}
	}
}

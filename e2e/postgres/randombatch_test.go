package postgres

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/e2e/internal/harness"
)

const batchTables = `DROP TABLE IF EXISTS t, u, tree, child, parent;
	CREATE TABLE t (id int PRIMARY KEY, n bigint CHECK (n < 5000), s varchar(6), no serial, twice bigint GENERATED ALWAYS AS (n * 2) STORED);
	CREATE TABLE u (id int PRIMARY KEY, n int UNIQUE, s text);
	CREATE TABLE tree (id int PRIMARY KEY, n int REFERENCES tree, s text);
	CREATE TABLE parent (id int PRIMARY KEY);
	CREATE TABLE child (id int UNIQUE, n int REFERENCES parent, s text, d numeric(8, 2));
	INSERT INTO t (id, n) SELECT g * 3, g FROM generate_series(1, 40) g;
	INSERT INTO u SELECT g * 3, g FROM generate_series(1, 40) g;
	INSERT INTO parent SELECT generate_series(0, 99)`

// batchStatements take a key, a number and a text.
var batchStatements = []string{
	"INSERT INTO t (id, n, s) VALUES ($1, $2, $3)",
	"INSERT INTO t (id, n, s) VALUES ($1, $2, $3) RETURNING *",
	"INSERT INTO t (id, n, s) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
	"INSERT INTO t (id, n, s) VALUES ($1, $2, $3) ON CONFLICT (id) DO NOTHING RETURNING no, id",
	"INSERT INTO t (id, n, s) VALUES ($1, $2, $3) ON CONFLICT (id) DO UPDATE SET n = excluded.n, s = excluded.s",
	"INSERT INTO t (id, n, s) VALUES ($1, $2, $3) ON CONFLICT (id) DO UPDATE SET n = t.twice + 1 RETURNING *",
	"INSERT INTO t (id, n, s) VALUES ($1, $2, $3) ON CONFLICT (id) DO UPDATE SET n = excluded.n, no = excluded.no WHERE t.n < excluded.n RETURNING id, n, no",
	"INSERT INTO t (id, n) VALUES ($1, 1) ON CONFLICT (id) DO UPDATE SET n = t.n + $2, s = $3 WHERE $2 > 20",
	"INSERT INTO t (id, n, s) VALUES ($1, $2, $3) ON CONFLICT (id) DO UPDATE SET id = t.id + 1000 + excluded.no",
	"INSERT INTO t (id, n, s) VALUES ($1, $2 + (SELECT count(*) FROM t), $3) ON CONFLICT DO NOTHING",
	"INSERT INTO t (id, n, no, s) VALUES ($1, coalesce($2, 0) + nextval('public.t_no_seq'), nextval('t_no_seq'), $3) ON CONFLICT DO NOTHING RETURNING id",
	"INSERT INTO u VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
	"INSERT INTO u VALUES ($1, $2, $3) ON CONFLICT (id) DO UPDATE SET n = excluded.n",
	"INSERT INTO u VALUES ($1, $1 + 100 + coalesce($2, 0) / 99, $3) ON CONFLICT (id) DO UPDATE SET n = excluded.n, s = excluded.s",
	"INSERT INTO u VALUES ($1, $2, $3) ON CONFLICT (n) DO UPDATE SET s = excluded.s RETURNING id",
	"INSERT INTO tree VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
	"INSERT INTO child VALUES ($1, $2, $3, 1.5) ON CONFLICT (id) DO UPDATE SET n = excluded.n",
	"INSERT INTO child VALUES ($1, $2, $3, 1.5) ON CONFLICT (id) DO UPDATE SET s = excluded.s, d = child.d + excluded.d RETURNING *",
	"UPDATE t SET n = $2, s = $3 WHERE id = $1",
	"UPDATE t SET n = n + $2, s = $3 WHERE id = $1 AND n < 60 RETURNING id, twice",
	"UPDATE t SET no = no + 1, s = $3 WHERE id % 20 = $1 AND n < $2",
	"UPDATE u SET n = $2, s = $3 WHERE id = $1",
	"DELETE FROM t WHERE id = $1 AND (n < $2 OR s = $3)",
	"DELETE FROM t WHERE id = $1 AND (n < $2 OR s = $3) RETURNING *",
}

// A pipeline has the answers and the effects that it has with a Flush after each Execute, which lets no batch form.
func TestBatchesEqualTheirExecutions(t *testing.T) {
	t.Parallel()
	together, apart := start(t), start(t)
	compareBatches(t, together.connect(t), apart.connect(t), func(m *pgproto3.ErrorResponse) string { return m.Message + m.Detail })
	if batched, alone := finishedStatements(t, together), finishedStatements(t, apart); batched > alone*3/4 {
		t.Errorf("the pipelines took %d statements, and their executions %d", batched, alone)
	}
}

func TestBatchesEqualPostgreSQL(t *testing.T) {
	t.Parallel()
	oracle := startPostgreSQL(t)
	compareBatches(t, start(t).connect(t), oracle.connect(t), func(*pgproto3.ErrorResponse) string { return "" })
}

func compareBatches(t *testing.T, tested, oracle *pgx.Conn, wording func(*pgproto3.ErrorResponse) string) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, statement := range batchStatements {
		mustExec(t, tested, batchTables)
		mustExec(t, oracle, batchTables)
		for _, keys := range []int{100_000, 130, 6} {
			lines := randomPipeline(random, statement, keys)
			got, want := answersTo(t, tested, lines, wording), answersTo(t, oracle, withFlushes(lines), wording)
			if !slices.Equal(got, want) {
				at := 0
				for at < min(len(got), len(want))-1 && got[at] == want[at] {
					at++
				}
				t.Fatalf("%s with %d keys: answer %d is %s, want %s\n%s", statement, keys, at, got[at], want[at], strings.Join(lines, "\n"))
			}
			for _, check := range []string{"TABLE t ORDER BY id", "TABLE u ORDER BY id", "TABLE tree ORDER BY id", "SELECT id, n, s, d FROM child ORDER BY 1, 2, length(s)", "SELECT nextval('t_no_seq')"} {
				rows, err := query(t, oracle, check)
				harness.NoError(t, err)
				if expectRows(t, tested, check, rows...); t.Failed() {
					t.Fatalf("after %s with %d keys", statement, keys)
				}
			}
		}
	}
}

// randomPipeline returns the lines of TestMessages for a request that executes a statement many times, in the way of some driver.
func randomPipeline(random *rand.Rand, statement string, keys int) (lines []string) {
	const int2, int4, int8, text = "21", "23", "20", "25"
	named, describes, varies, fails := random.IntN(2) == 0, random.IntN(2) == 0, random.IntN(2) == 0, random.IntN(4) == 0
	executions, parsed := 34+random.IntN(16), map[string]bool{}
	failing := random.IntN(executions)
	for i := range executions {
		values := []string{strconv.Itoa(random.IntN(keys)), strconv.Itoa(random.IntN(100)), strings.Repeat("x", 1+random.IntN(6))}
		types := []string{int4, int4, text}
		if varies {
			types[1] = []string{int2, int4, int8}[random.IntN(3)]
		}
		if at := 1 + random.IntN(20); at < len(values) {
			values[at] = "NULL"
			if varies && at == 2 {
				types[at] = "0"
			}
		}
		if fails && i == failing {
			at := random.IntN(2)
			values[at] = []string{"one", "6000"}[at]               // Bind fails, or else a constraint.
			if at == 1 && strings.HasPrefix(statement, "INSERT") { // PostgreSQL also checks a proposed row that conflicts.
				values[0] = "-1"
			}
		}
		name := "-"
		if named {
			name = "s" + strings.Join(types, "_")
		}
		if !parsed[name] {
			lines = append(lines, fmt.Sprintf("Parse %s | %s | %s", name, statement, strings.Join(types, " ")))
			parsed[name] = named
		}
		lines = append(lines, fmt.Sprintf("Bind - %s | %s", name, strings.Join(values, ", ")))
		if describes {
			lines = append(lines, "Describe P")
		}
		lines = append(lines, "Execute")
	}
	return append(lines, "Sync", "Query DEALLOCATE ALL")
}

func withFlushes(lines []string) (flushed []string) {
	for _, line := range lines {
		if flushed = append(flushed, line); line == "Execute" {
			flushed = append(flushed, "Flush")
		}
	}
	return flushed
}

// answersTo sends the lines of TestMessages, and returns the answers to all their requests. Errors are their code and wording.
func answersTo(t *testing.T, conn *pgx.Conn, lines []string, wording func(*pgproto3.ErrorResponse) string) (answers []string) {
	t.Helper()
	sendLines(t, conn, lines...)
	requests := len(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return line != "Sync" && !strings.HasPrefix(line, "Query") }))
	for ctx := harness.Context(t); requests > 0; {
		m, err := conn.PgConn().ReceiveMessage(ctx)
		harness.NoError(t, err)
		text := answerText(m)
		switch m := m.(type) {
		case *pgproto3.ErrorResponse:
			text = "ERROR " + m.Code + wording(m)
		case *pgproto3.ReadyForQuery:
			requests--
		}
		answers = append(answers, text)
	}
	return answers
}

// finishedStatements returns the number of statements that a server has run.
func finishedStatements(t *testing.T, s *server) (total int) {
	t.Helper()
	for line := range strings.Lines(harness.MetricsText(t, s.HTTP)) {
		if strings.HasPrefix(line, "skein_gateway_statements_total{") {
			n, err := strconv.Atoi(strings.Fields(line)[1])
			harness.NoError(t, err)
			total += n
		}
	}
	return total
}

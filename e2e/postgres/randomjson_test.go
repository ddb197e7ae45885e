package postgres

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

var (
	jsonSeed   = flag.Uint64("json.seed", 1, "the seed of the random tests of jsonb")
	jsonRounds = flag.Int("json.rounds", 1, "multiplies their number of queries")
)

// TestRandomJSON gives Skein and a real PostgreSQL the same documents, writes and queries of paths.
func TestRandomJSON(t *testing.T) {
	t.Parallel()
	besidePostgreSQL(t, startPostgreSQL(t), start(t)).play("", []int{5000, 1500, 600, 3}, 150)
}

// TestRandomJSONOnThreeWorkers does the same with three tablets, and the smallest thresholds.
func TestRandomJSONOnThreeWorkers(t *testing.T) {
	required(t, "E2E_THOROUGH")
	t.Parallel()
	besidePostgreSQL(t, startPostgreSQL(t), startShrunkCluster(t)).play(threeTablets, []int{1500, 900, 3}, 60)
}

func besidePostgreSQL(t *testing.T, postgres, s *server) *jsonWorld {
	w := newJSONWorld(t, s.connect(t), connectTo(t, postgres.url()), postgresJSONForms)
	if w.oracle.PgConn().ParameterStatus("server_version") >= "17" {
		// For a NULL document, PostgreSQL 17 repeats the ON ERROR or ON EMPTY value of the row before it.
		for _, form := range standardJSONForms {
			w.forms = append(slices.Clip(w.forms), strings.Replace(form, "JSON_", "CASE WHEN d IS NOT NULL THEN JSON_", 1)+" END")
		}
	}
	mustExec(t, w.oracle, "SET jit = off", "CREATE TABLE docs (id int PRIMARY KEY, d jsonb)")
	return w
}

// TestRandomJSONAgainstText compares stored paths with the functions on whole documents, including their errors.
func TestRandomJSONAgainstText(t *testing.T) {
	t.Parallel()
	s := start(t)
	w := newJSONWorld(t, s.connect(t), s.connect(t), slices.Concat(postgresJSONForms, standardJSONForms, skeinJSONForms))
	mustExec(t, w.oracle, "CREATE SCHEMA plain", "SET search_path = plain", "CREATE TABLE docs (id int PRIMARY KEY, d jsonb)",
		"CREATE VIEW whole AS SELECT id, CASE WHEN id >= 0 THEN d END AS d FROM docs")
	w.oracleIsSkein = true
	queries := 200
	if testtier.Reduced(t) {
		queries = 40
	}
	w.play("", []int{200, 200, 3}, queries)
}

// TestJSONWithManyKeys stores 100,000 different keys in a server with little memory.
func TestJSONWithManyKeys(t *testing.T) {
	t.Parallel()
	postgres := startPostgreSQL(t)
	s := serverOf(harness.StartDev(t, t.TempDir(), "--postgres", "127.0.0.1:0", "--memory-limit", "256MiB", "--cache", "32MiB"))
	w := besidePostgreSQL(t, postgres, s)
	mustExec(t, w.skein, "CREATE TABLE docs (id int PRIMARY KEY, d jsonb)")
	w.write(`INSERT INTO docs SELECT i, jsonb_build_object('int', i, 'k' || i, i, 'o', jsonb_build_object('k' || i % 5000, 'v' || i))
		FROM generate_series(1, 100000) i`)
	w.write("INSERT INTO docs SELECT 0, jsonb_object_agg('k' || i, -i) FROM generate_series(1, 100000) i")
	for range 2 {
		w.mustAgree("SELECT * FROM docs")
		w.mustAgree("SELECT count(DISTINCT k) FROM docs, jsonb_object_keys(d) k")
		for range 4 {
			key := 1 + w.IntN(100000)
			w.mustAgree(fmt.Sprintf("SELECT id, (d ->> 'k%d')::int FROM docs WHERE d ? 'k%[1]d'", key))
			w.mustAgree(fmt.Sprintf("SELECT d #>> '{o,k%d}', sum((d -> 'int')::int) FROM docs GROUP BY 1", key%5000))
		}
		w.write("VACUUM docs")
	}
	expectPeakMemory(t, s, 768<<20) // A column for each key would take gigabytes.
}

// A path that moves below a join must not exceed the limit on items in a row that the join excludes.
func TestJSONPathOfLongArray(t *testing.T) {
	required(t, "E2E_THOROUGH")
	conn := start(t).connect(t)
	mustExec(t, conn, `CREATE TABLE docs AS SELECT n AS id, ('{"a": [' || repeat('1,', n * 3200000) || '2]}')::jsonb AS d
		FROM generate_series(0, 1) n`, "CREATE TABLE picks AS SELECT 0 AS n")
	expectRows(t, conn, "SELECT d @@ '$.a == 2', d @? '$ ? (@.a > 2)' FROM docs JOIN picks ON id % 9 = n", "t|f")
}

// expectPeakMemory checks the most memory that a server has had resident, where the system reports it.
func expectPeakMemory(t *testing.T, s *server, limit int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Cmd.Process.Pid))
	if _, peak, ok := strings.Cut(string(status), "VmHWM:"); ok && os.Getenv("GORACE") == "" {
		kibibytes, err := strconv.Atoi(strings.Fields(peak)[0])
		if t.Logf("peak memory: %d MiB", kibibytes>>10); err != nil || kibibytes<<10 > limit {
			t.Errorf("the server has exceeded %d MiB: %v", limit>>20, err)
		}
	}
}

// jsonWorld is the table docs in Skein and in an oracle.
type jsonWorld struct {
	jsonGenerator
	t             *testing.T
	skein, oracle *pgx.Conn
	oracleIsSkein bool
	rows, batches int
	outcomes      map[string]int
}

func newJSONWorld(t *testing.T, skein, oracle *pgx.Conn, forms []string) *jsonWorld {
	generator := jsonGenerator{rand.New(rand.NewPCG(*jsonSeed, 0)), forms}
	return &jsonWorld{jsonGenerator: generator, t: t, skein: skein, oracle: oracle, outcomes: map[string]int{}}
}

// play compares so many queries after the inserts, inside a transaction that writes, and after a merge.
func (w *jsonWorld) play(layout string, inserts []int, queries int) {
	mustExec(w.t, w.skein, "CREATE TABLE docs (id int PRIMARY KEY, d jsonb)"+layout)
	for _, rows := range inserts {
		w.insert(rows)
	}
	w.write(fmt.Sprintf("CREATE TABLE picks AS SELECT n FROM generate_series(-1, %d, %d) n", w.rows, w.rows/12))
	w.ask(queries)
	w.write("BEGIN")
	w.insert(300)
	w.write(`UPDATE docs SET d = jsonb_set(d, '{o,a}', coalesce(d -> 'mixed', '0')) WHERE d @> '{"o": {"a": 3}, "flag": true}'`)
	w.write("DELETE FROM docs WHERE (d ->> 'int')::int % 11 = 0 OR d ->> 'mixed' = 'x'")
	w.write("SAVEPOINT written")
	w.ask(queries / 2)
	w.write("COMMIT")
	w.write("VACUUM docs")
	w.ask(queries)
	if w.t.Log(w.outcomes); w.outcomes["rows"] < queries || w.outcomes["errors"] == 0 {
		w.t.Error("the queries do not cover results and errors")
	}
}

func (w *jsonWorld) insert(rows int) {
	values := make([]string, rows)
	for i := range values {
		values[i] = fmt.Sprintf("(%d, %s)", w.rows+i, w.document(w.rows+i, w.batches))
	}
	w.write("INSERT INTO docs VALUES " + strings.Join(values, ", "))
	w.rows, w.batches = w.rows+rows, w.batches+1
}

func (w *jsonWorld) write(text string) {
	mustExec(w.t, w.oracle, text)
	mustExec(w.t, w.skein, text)
}

func (w *jsonWorld) ask(queries int) {
	w.mustAgree("SELECT * FROM docs")
	w.mustAgree("SELECT * FROM docs WHERE d ->> 'text' = 'a' ORDER BY id DESC LIMIT 9")
	for range queries * *jsonRounds {
		w.compare(fillJSONQuery(w.pick(jsonQueries...), w.expression(false), w.expression(true), w.IntN(w.rows)))
	}
}

func (w *jsonWorld) mustAgree(text string) {
	if !w.compare(text) {
		w.t.Errorf("%s has failed", text)
	}
}

// sortedRows runs a query that may only fail with a data error.
func (w *jsonWorld) sortedRows(conn *pgx.Conn, text string) ([]string, *pgconn.PgError) {
	rows, err := query(w.t, conn, text)
	var failure *pgconn.PgError
	if err != nil && (!errors.As(err, &failure) || !strings.HasPrefix(failure.Code, "22")) {
		w.t.Fatalf("%s: %v", text, err)
	}
	if conn.PgConn().TxStatus() == 'E' {
		mustExec(w.t, conn, "ROLLBACK TO written")
	}
	slices.Sort(rows)
	return rows, failure
}

// compare checks a query, and reports whether it has a result on both sides.
func (w *jsonWorld) compare(text string) bool {
	asked := text
	if w.oracleIsSkein {
		asked = strings.ReplaceAll(text, "docs", "whole")
	}
	want, wantErr := w.sortedRows(w.oracle, asked)
	got, err := w.sortedRows(w.skein, text)
	// With several rows, the plan decides which error comes first, and which excluded rows are computed.
	isOneRow, excludesRows := oneRowQuery.MatchString(text), excludingQuery.MatchString(text)
	switch {
	case err == nil && wantErr == nil:
		w.outcomes["rows"] += min(len(want), 1)
		for len(got) > 0 && len(want) > 0 && got[0] == want[0] {
			got, want = got[1:], want[1:]
		}
		if len(got)+len(want) > 0 {
			w.t.Errorf("%s:\ngot  %.300q\nwant %.300q", text, got[:min(len(got), 2)], want[:min(len(want), 2)])
		}
		return true
	case err == nil && excludesRows:
		w.outcomes["spared"]++
	case err == nil, wantErr == nil, isOneRow && err.Code != wantErr.Code, isOneRow && w.oracleIsSkein && err.Message != wantErr.Message:
		w.t.Errorf("%s:\ngot  %v\nwant %v", text, err, wantErr)
	default:
		w.outcomes["errors"]++
	}
	return false
}

var (
	oneRowQuery    = regexp.MustCompile(`WHERE id (\+ 0 )?= \d+$`)
	excludingQuery = regexp.MustCompile(`picks|LIMIT|MATERIALIZED`)
)

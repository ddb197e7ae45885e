package postgres

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
)

// TestJSONPaths checks what the queries of paths read. The members of the documents ascend with their ids, over four blocks.
func TestJSONPaths(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE docs (id int, d jsonb)", "CREATE TABLE picks AS SELECT n FROM generate_series(1, 9) n",
		`INSERT INTO docs SELECT i, jsonb_strip_nulls(jsonb_build_object('int', i, 'price', i + 0.25, 'text', 't' || i / 4096,
			'flag', i < 9, 'o', jsonb_build_object('a', i), 'early', CASE WHEN i < 4000 THEN 1 END,
			'code', CASE WHEN i < 99 THEN i::text ELSE 'secret' END, 'hash', md5(i::text)))
			FROM generate_series(0, 16383) i`, "VACUUM docs")
	t.Run("operators", func(t *testing.T) {
		values := []string{"(d ->> 'int')::int", "(d['o']['a'])", "JSON_VALUE(d, '$.o.a' RETURNING int)", "json_extract_string(d, 'text')"}
		conditions := []string{"((d ->> 'price')::numeric > 2)", "(d ?| '{early,x}')", "JSON_EXISTS(d, '$.early')", "(d @@ '$.int > 1')"}
		for i, text := range jsonQueries {
			rowsReadByPaths(t, conn, fillJSONQuery(text, values[i%len(values)], conditions[i%len(conditions)], 1))
		}
		expectRows(t, conn, "SELECT sum((d ->> 'early')::bigint * -id), avg((d ->> 'early')::int)::int FROM docs", "-7998000|1")
		rowsReadByPaths(t, conn, "SELECT id FROM docs WHERE d ? 'early' LIMIT 3")
		rowsReadByPaths(t, conn, "SELECT d ->> 'text' FROM picks ASOF JOIN docs ON n >= id AND n <> (d ->> 'int')::int")
	})
	t.Run("skipping", func(t *testing.T) {
		for _, condition := range []string{
			"d ->> 'text' = 't1'", "d ->> 'text' LIKE 't2%'", "d #>> '{text}' IN ('t0', 'x')", "json_extract_string(d, '$.text') = 't1'",
			"(d ->> 'int')::int BETWEEN 5000 AND 5001", "(d -> 'o' -> 'a')::bigint = 9", "(d ->> 'int')::numeric < 9.5",
			"(d ->> 'price')::numeric > 16000", "(d ->> 'price')::float8 < 9", "(d ->> 'flag')::boolean", "d -> 'int' = '7.0'",
			"d ? 'early'", "d ->> 'early' IS NOT NULL", "jsonb_typeof(d -> 'early') = 'number'", `d @> '{"text": "t3"}'`,
			`d @> '{"o": {"a": 5}}'`,
			"d @@ '$.int < 5 || $.price < 7.5'", "d @? '$.o ? (@.a == 5)'", "JSON_EXISTS(d, '$.early')",
			"JSON_VALUE(d, '$.int' RETURNING int) = 5",
		} {
			if rows := rowsReadByPaths(t, conn, "SELECT id FROM docs WHERE "+condition); rows != 4096 {
				t.Errorf("%s reads %d rows, want one block", condition, rows)
			}
		}
		if rows := rowsReadByPaths(t, conn, "SELECT id FROM docs WHERE (d ->> $1::text)::int = $2", "int", 5); rows != 4096 {
			t.Errorf("a query with parameters reads %d rows, want one block", rows)
		}
	})
	t.Run("excluded rows raise no error", func(t *testing.T) {
		const sum = "SELECT sum((d ->> 'code')::int) FROM "
		mustExec(t, conn, "CREATE ROLE ann", "CREATE POLICY few ON docs USING (d @@ '$.int <= 9')",
			"ALTER TABLE docs ENABLE ROW LEVEL SECURITY",
			"CREATE VIEW picked WITH (security_barrier) AS SELECT * FROM docs WHERE id + 0 IN (SELECT n FROM picks)")
		for _, from := range []string{"docs WHERE id + 0 <= 9", "docs JOIN picks ON id + 0 = n", "picked WHERE (d ->> 'code')::int > 0"} {
			expectRows(t, conn, sum+from, "45")
			rowsReadByPaths(t, conn, sum+from)
		}
		_, err := query(t, conn, sum+"docs JOIN picks ON id = n + 90")
		expectCode(t, err, "22P02")
		mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "GRANT SELECT (id) ON docs TO ann", "SET ROLE ann")
		_, err = query(t, conn, sum+"docs")
		expectCode(t, err, "42501")
		mustExec(t, conn, "RESET ROLE", "GRANT SELECT (d) ON docs TO ann", "SET ROLE ann")
		expectRows(t, conn, sum+"docs WHERE (d ->> 'code')::int > 0", "45")
		mustExec(t, conn, "RESET ROLE")
	})
	t.Run("expression index", func(t *testing.T) {
		mustExec(t, conn, "CREATE INDEX ON docs ((d ->> 'hash'))", "VACUUM docs")
		const text = "SELECT d ->> 'int' FROM docs WHERE d ->> 'hash' = md5('77')"
		harness.Eventually(t, "the index finds the row", func(context.Context) error {
			if rows := rowsReadByPaths(t, conn, text); rows != 1 {
				return fmt.Errorf("the scan reads %d rows", rows)
			}
			return nil
		})
		expectRows(t, conn, text, "77")
	})
	t.Run("added column", func(t *testing.T) {
		mustExec(t, conn, `ALTER TABLE docs ADD e jsonb DEFAULT '{"a": 2}'`, `UPDATE docs SET e = d -> 'o' WHERE d @> '{"int": 7}'`)
		expectRows(t, conn, "SELECT (e ->> 'a')::int, count(*) FROM docs WHERE e ? 'a' AND d ? 'early' GROUP BY 1 ORDER BY 1",
			"2|3999", "7|1")
	})
	t.Run("more paths than a scan reads", func(t *testing.T) {
		var members []string
		for i := range 1100 {
			members = append(members, "d ->> 'k"+strconv.Itoa(i)+"'")
		}
		expectRows(t, conn, "SELECT coalesce("+strings.Join(members, ", ")+", d ->> 'int') FROM docs WHERE id = 5", "5")
	})
}

var pathScan = regexp.MustCompile(`read (\d+) rows.*\n\s*jsonb read as paths\n`)

// rowsReadByPaths checks that a query reads no whole document, and returns the number of rows that its scans of docs read.
func rowsReadByPaths(t *testing.T, conn *pgx.Conn, text string, args ...any) (read int) {
	t.Helper()
	rows, _ := conn.Query(harness.Context(t), "EXPLAIN ANALYZE "+text, args...) // CollectRows returns the error.
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	plan := strings.Join(lines, "\n") + "\n"
	scans := pathScan.FindAllStringSubmatch(plan, -1)
	if err != nil || len(scans) == 0 || strings.Contains(plan, "paths and documents") {
		t.Errorf("%s does not read only paths: %v\n%s", text, err, plan)
	}
	for _, scan := range scans {
		n, _ := strconv.Atoi(scan[1])
		read += n
	}
	return read
}

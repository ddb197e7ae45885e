package e2e

import (
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestViewsOfAChangingLakeTable(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	q := fileQueries{t, harness.Dial(t, harness.StartDev(t, ":memory:", "--file-roots", root).Flight)}
	replace := func(query string) {
		harness.NoError(t, os.RemoveAll(filepath.Join(root, "t")))
		harness.MustExec(t, q.c, "COPY ("+query+") TO 't' (FORMAT iceberg)")
	}
	value := func(statement string) string {
		fields, err := csv.NewReader(strings.NewReader(q.rows(statement))).Read()
		harness.NoError(t, err)
		return fields[0]
	}
	replace(`SELECT 1 AS id, 'a' AS "Note" FROM generate_series(1, 2)`)
	harness.MustExec(t, q.c, "CREATE TABLE own AS SELECT 1 AS id, 7 AS added; CREATE FUNCTION twice(n bigint) RETURNS bigint RETURN 2 * n")
	const plain = "SELECT id, count(*) AS n FROM read_iceberg('t') GROUP BY id ORDER BY n"
	queries := []string{
		plain,
		"SELECT DISTINCT * FROM read_iceberg('t')",
		"FROM iceberg_scan('t') AS OF SYSTEM TIME '-0s'",
		"SELECT twice(x.a) FROM read_iceberg('t') AS x(a) JOIN own ON x.a = own.id",
		"SELECT x::text FROM read_iceberg('t') x AS OF SYSTEM TIME '-0s'",
		"SELECT count(*) FROM own NATURAL JOIN read_iceberg('t')",
		"SELECT id FROM own WHERE EXISTS (SELECT 1 FROM read_iceberg('t') WHERE added = 7)",
		"SELECT id + 1 AS added, count(*) FROM read_iceberg('t') GROUP BY added",
		"SELECT added, a.id FROM read_iceberg('t') a JOIN read_iceberg('t') b USING (\"Note\"), own",
	}
	for i, query := range queries {
		harness.MustExec(t, q.c, fmt.Sprintf("CREATE VIEW v%d AS %s", i, query))
	}
	harness.MustExec(t, q.c, "CREATE VIEW above AS SELECT id FROM v1; ALTER FUNCTION twice RENAME TO doubled")

	replace(`SELECT g AS added, 1::bigint AS id, 'a' AS "Note" FROM generate_series(1, 2) g`)
	for i := range queries {
		name := fmt.Sprint("v", i)
		_, text, _ := strings.Cut(value("SHOW CREATE VIEW "+name), " AS ")
		harness.MustExec(t, q.c, "CREATE VIEW replayed AS "+text)
		q.expect("TABLE replayed", q.rows("TABLE "+name))
		for _, statement := range []string{"SHOW CREATE VIEW replayed", "SELECT pg_get_viewdef('" + name + "')"} {
			if again := value(statement); !strings.Contains(again, text) {
				t.Errorf("%s:\n got %s\nwant %s", statement, again, text)
			}
		}
		harness.MustExec(t, q.c, "DROP VIEW replayed")
	}
	q.shows("SHOW CREATE VIEW v0", plain)

	const listed = "SELECT data_type FROM information_schema.columns WHERE table_name = 'above'"
	q.expect(listed, "bigint")
	q.expect("SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'v1'::regclass AND attname = 'id'", "bigint")
	q.shows("DESCRIBE above", "id,bigint")
	harness.NoError(t, os.RemoveAll(filepath.Join(root, "t")))
	q.expect(listed, "integer")
}

func TestAReadOnlyTransactionChangesNoLakeTable(t *testing.T) {
	t.Parallel()
	q := fileQueries{t, harness.Dial(t, harness.StartDev(t, ":memory:", "--file-roots", t.TempDir()).Flight)}
	q.changes("COPY (SELECT 1 AS id) TO 't' (FORMAT iceberg)", 1)
	harness.MustExec(t, q.c, "BEGIN READ ONLY")
	for _, target := range []string{"'t' (FORMAT iceberg)", "'t' (FORMAT iceberg, OVERWRITE)", "'new' (FORMAT iceberg)", "'t/data/' (OVERWRITE)", "'t/metadata/v2.metadata.json'"} {
		q.fails("COPY (SELECT 2 AS id) TO "+target, "25006", "read-only")
	}
	q.changes("COPY (SELECT 2 AS id) TO 'export/' (FORMAT parquet)", 1)
	harness.MustExec(t, q.c, "COMMIT")
	q.expect("FROM read_iceberg('t')", "1")
}

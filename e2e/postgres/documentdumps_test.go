package postgres

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const documentRows = `{"id":1,"lists":[[1,2],[3]],"empty":[],"mixed":[1,"a"],"inner":[{"a":[[1]]}],"times":[["2024-01-02T03:04:05"]],"shape":{"kind":"line","at":[[1],[2,3]]}}
{"id":2,"lists":[[],null],"empty":[],"mixed":[{"k":null}],"inner":[],"times":[[]]}
{"id":3}
`

// A PostgreSQL client gets the nested arrays of a JSON file as JSON, although their columns are lists.
func TestTableOfJSONFileSurvivesDumpAndCopy(t *testing.T) {
	folder := t.TempDir()
	harness.NoError(t, os.WriteFile(filepath.Join(folder, "rows.json"), []byte(documentRows), 0o600))
	source := start(t, "--file-roots", folder)
	conn := source.connect(t)
	mustExec(t, conn, "SET skein.profile = duckdb", "CREATE TABLE t AS FROM 'rows.json'",
		"ALTER TABLE t ADD COLUMN tags map(text, text)", `UPDATE t SET tags = map(['k'], ['a":b'])`, "RESET skein.profile")
	const all = "SELECT * FROM t ORDER BY id"
	want, err := query(t, conn, all)
	harness.NoError(t, err)
	if !strings.HasPrefix(want[0], "1|[[1,2],[3]]|[]|") {
		t.Fatalf("the rows are %q", want)
	}
	for _, flags := range [][]string{nil, {"--inserts"}} {
		target := start(t)
		target.restore(t, source.dump(t, flags...))
		expectRows(t, target.connect(t), all, want...)
	}
	for _, format := range []string{"text", "csv", "binary"} {
		var data bytes.Buffer
		_, err = conn.PgConn().CopyTo(harness.Context(t), &data, "COPY t TO STDOUT (FORMAT "+format+")")
		harness.NoError(t, err)
		mustExec(t, conn, "DELETE FROM t")
		_, err = conn.PgConn().CopyFrom(harness.Context(t), &data, "COPY t FROM STDIN (FORMAT "+format+")")
		harness.NoError(t, err)
		expectRows(t, conn, all, want...)
	}
	_, err = conn.PgConn().CopyFrom(harness.Context(t), strings.NewReader("[[1],\n"), "COPY t (lists) FROM STDIN")
	expectCode(t, err, "22P02")
}

func TestInsertsOfADumpHaveRaggedArrays(t *testing.T) {
	source := start(t)
	conn := source.connect(t)
	mustExec(t, conn, "SET skein.profile = duckdb",
		`CREATE TABLE t AS SELECT [[1, 2], [3], NULL] AS lists, {'a': [['x y'], []]} AS fields, map {'a': [[1], [2, 3]], 'b":': []} AS entries`,
		"RESET skein.profile")
	want, err := query(t, conn, "SELECT * FROM t")
	harness.NoError(t, err)
	target := start(t)
	target.restore(t, source.dump(t, "--inserts"))
	expectRows(t, target.connect(t), "SELECT * FROM t", want...)
	_, err = query(t, conn, "INSERT INTO t (lists) VALUES ('{{1},{x,3}}')")
	expectCode(t, err, "22P02")
}

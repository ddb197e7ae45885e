package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const moods = `CREATE TYPE mood AS ENUM ('sad', 'happy'); ALTER TYPE mood ADD VALUE 'ok' BEFORE 'happy'; ALTER TYPE mood ADD VALUE 'manic';
	CREATE TABLE t (m mood PRIMARY KEY CHECK (m < 'manic'::mood), a mood[] DEFAULT '{ok,sad}') PARTITION BY RANGE (m) WITH (splits = 'ok');
	INSERT INTO t VALUES ('happy'), ('sad'), ('ok')`

const moodsInOrder = "SELECT string_agg(m::text, ' ' ORDER BY m), max(a[2]) FROM "

func TestEnumsInBackups(t *testing.T) {
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	harness.MustExec(t, source, moods+`; CREATE FUNCTION good(m mood) RETURNS boolean LANGUAGE sql RETURN m >= 'ok';
		CREATE VIEW v AS SELECT m FROM t WHERE good(m) AND m <> 'manic'::mood; CREATE MATERIALIZED VIEW worst AS SELECT min(m) FROM v`)
	backup, restore := []string{"backup", folder, "--addr", from.Flight}, []string{"restore", folder, "--addr", to.Flight}
	exitsWith(t, 0, backup)

	// A running backup keeps the labels of its snapshot, and the next one reuses no file that has them.
	running := harness.Dial(t, from.Flight)
	harness.MustExec(t, running, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t")
	id, err := harness.Query(t.Context(), running, "SELECT table_id FROM skein.tables WHERE table_name = 't'")
	harness.NoError(t, err)
	harness.MustExec(t, source, "ALTER TYPE mood RENAME VALUE 'sad' TO 'woeful'")
	harness.ExpectRows(t, running, "SELECT min(c1) FROM skein.stored_rows("+id[0]+")", "sad")
	harness.MustExec(t, running, "ROLLBACK")
	exitsWith(t, 0, backup)

	// The target's own type has other keys for the same labels.
	harness.MustExec(t, target, "CREATE TYPE mood AS ENUM ('numb', 'woeful', 'ok', 'happy', 'manic')")
	exitsWith(t, 0, append(restore, "--table", "t", "--into", "beside"))
	harness.ExpectRows(t, target, moodsInOrder+"beside.t WHERE m > 'numb'::mood", "woeful ok happy,woeful")
	harness.MustExec(t, target, "DROP SCHEMA beside CASCADE")

	exitsWith(t, 0, append(restore, "--replace"))
	harness.MustExec(t, target, "ALTER TYPE mood ADD VALUE 'fine' AFTER 'ok'; INSERT INTO t VALUES ('fine'); ALTER TABLE t ADD n int; REFRESH MATERIALIZED VIEW worst")
	harness.ExpectRows(t, target, moodsInOrder+"t", "woeful ok fine happy,woeful")
	harness.ExpectRows(t, target, "SELECT m FROM v WHERE m > (TABLE worst) ORDER BY m", "fine", "happy")
	harness.Refused(t, target, "INSERT INTO t VALUES ('manic')", "23514")
	harness.Refused(t, target, "INSERT INTO t VALUES ('numb')", "22P02")
}

func TestEnumsInFiles(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	s := harness.StartDev(t, ":memory:", "--file-roots", folder)
	c := harness.Dial(t, s.Flight)
	harness.MustExec(t, c, moods)
	for _, name := range []string{"t.parquet", "t.jsonl", "t.arrow"} {
		path := filepath.Join(folder, name)
		harness.MustExec(t, c, fmt.Sprintf("COPY t TO '%s'; DELETE FROM t; COPY t FROM '%[1]s'", path))
		harness.ExpectRows(t, c, moodsInOrder+"t WHERE a[1] = 'ok'", "sad ok happy,sad")
	}
	harness.MustExec(t, c, "DELETE FROM t")
	bad := filepath.Join(folder, "bad.jsonl")
	for _, row := range []string{`{"m": "angry", "a": ["ok"]}`, `{"m": "ok", "a": ["angry"]}`} {
		harness.NoError(t, os.WriteFile(bad, []byte(row), 0o600))
		harness.Refused(t, c, "COPY t FROM '"+bad+"'", "22P02")
		exitsWith(t, 1, []string{"load", bad, "--table", "t", "--addr", s.Flight}, "22P02", "angry")
	}
	exitsWith(t, 0, []string{"load", filepath.Join(folder, "t.parquet"), "--table", "t", "--addr", s.Flight})
	harness.ExpectRows(t, c, moodsInOrder+"t", "sad ok happy,sad")
}

// A plan does not repeat the labels for each constant.
func TestTheLargestEnum(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	labels := make([]string, 1024)
	for i := range labels {
		labels[i] = fmt.Sprintf("'%063d'", i)
	}
	all := strings.Join(labels, ", ")
	harness.MustExec(t, c, "CREATE TYPE wide AS ENUM ("+all+"); CREATE TABLE w AS SELECT unnest(enum_range(NULL::wide)) AS e")
	harness.ExpectRows(t, c, "SELECT count(*) FROM w WHERE e IN ("+all+")", "1024")
	harness.Refused(t, c, "ALTER TYPE wide ADD VALUE 'more'", "54000")
}

package e2e

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/xlsx/xlsxtest"
)

// loader runs skein load against one server, with files in a folder of its own.
type loader struct {
	*testing.T
	addr, dir string
	client    *client.Client
}

func newLoader(t *testing.T) loader {
	server := harness.StartDev(t, ":memory:")
	return loader{t, server.Flight, t.TempDir(), harness.Dial(t, server.Flight)}
}

func (l loader) file(name, content string) string {
	l.Helper()
	path := filepath.Join(l.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		l.Fatal(err)
	}
	return path
}

// load checks the exit code and that the output has a text. It returns standard output.
func (l loader) load(stdin string, code int, want string, args ...string) string {
	l.Helper()
	out, stderr, got := harness.Command(l.T, stdin, append([]string{"load", "--addr", l.addr}, args...)...)
	if got != code || !strings.Contains(out+stderr, want) {
		l.Errorf("%q: code %d, %s%s; want %d with %q", args, got, out, stderr, code, want)
	}
	return out
}

// rows checks the rows of a query, as lines of CSV with spaces between them.
func (l loader) rows(statement, want string) {
	l.Helper()
	rows, err := harness.Query(harness.Context(l.T), l.client, statement)
	if got := strings.Join(rows, " "); err != nil || got != want {
		l.Errorf("%s: %s, %v; want %s", statement, got, err, want)
	}
}

func (l loader) columns(table, want string) {
	l.Helper()
	l.rows("SELECT column_name || ':' || udt_name FROM information_schema.columns WHERE table_name = '"+table+"' ORDER BY ordinal_position", want)
}

func gzipText(t *testing.T, text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write([]byte(text)); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	return b.String()
}

// Each flag that overrides detection changes what a file gives.
func TestLoadReadingFlags(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	tested := map[string]bool{}
	for i, tc := range []struct {
		flags         []string
		content, want string
	}{
		{[]string{"--format", "json"}, `{"a":1,"b":"x"}`, "1,x"},
		{[]string{"--format", "json", "--records=false", "--array=false"}, "[1, 2]", `"{1,2}"`},
		{[]string{"--delimiter", "none"}, "a,b\n", `"a,b"`},
		{[]string{"--format=csv", "--compression", "gzip"}, gzipText(t, "a,b\n1,x\n"), "1,x"},
		{[]string{"--member", "b.*", "--max-expansion", "500"}, zipText(t, "a.csv", "a\n1\n", "b.csv", "b\n2\n"), "2"},
		{[]string{"--skip-footer"}, string(xlsxtest.Workbook("a|b\n1|2\n\nSource: the ledger")), "1,2"},
		{[]string{"--sheet", "B", "--range", "B1", "--stop-at-empty"}, string(xlsxtest.Workbook("a\n0\n!sheet B\nx|a|b\nx|1|2\n\nx|3|4")), "1,2"},
		{[]string{"--fill-merged=false", "--errors-as-null"}, string(xlsxtest.Workbook("a|b|c\n1|2|3\n4||#REF!\n!merge B2:B3")), "1,2,3 4,,"},
		{[]string{"--encoding", "windows-1251"}, "a,b\n1,\xec\xe8\xf0\n", "1,мир"},
		{[]string{"--delimiter", ":"}, "a:b\n1:x\n", "1,x"},
		{[]string{"--delimiter", `\t`, "--quote", "none"}, "a\tb\n1\t\"x\"\n", `1,"""x"""`},
		{[]string{"--quote", "'", "--escape", "~"}, "a,b\n1,'x~'y'\n", "1,x'y"},
		{[]string{"--comment", "#"}, "a,b\n#2,y\n1,x\n", "1,x"},
		{[]string{"--line-end", "cr"}, "a\n1\r2\n", "1 2"},
		{[]string{"--skip", "2", "--header=false", "--names", "a,b"}, "a,b\n0,w\nv,x\n", "v,x"},
		{[]string{"--header"}, "1,2\n3,4\n", "3,4"},
		{[]string{"--skip-space"}, "a,b\n1, x\n", "1,x"},
		{[]string{"--skip-empty=false"}, "a,b\n1,x\n,\n", "1,x ,"},
		{[]string{"--index=false"}, ",a,b\n0,1,x\n", "1,x"},
		{[]string{"--types", "a int, b numeric(4,2)"}, "a,b\n007,1.5\n", "7,1.50"},
		{[]string{"--all-text"}, "a,b\n1.50,TRUE\n", "1.50,TRUE"},
		{[]string{"--null", "-", "--null", "?"}, "a,b\n1,-\n2,?\n3,\n", `1, 2, 3,""`},
		{[]string{"--true", "ja", "--false", "nein"}, "a,b\n1,ja\n2,nein\n", "1,true 2,false"},
		{[]string{"--decimal", ","}, "a;b\n1;1,234\n", "1,1.234"},
		{[]string{"--thousands", ","}, "a;b\n1;1,234\n", "1,1234"},
		{[]string{"--date-format", "dmy"}, "a,b\n1,03/04/2024\n", "1,2024-04-03"},
		{[]string{"--hive"}, "a\n1\n", "1,7"},
		{[]string{"--max-row-size", "20MiB", "--delimiter", ",", "--header", "--skip-space=false", "--all-text", "--types", "b jsonb", "--quiet"}, "a,b\n1," + strings.Repeat(" ", 17<<20) + "2\n", "1,2"},
	} {
		table := fmt.Sprint("t", i)
		l.load("", 0, "rows into", append(tc.flags, "--table", table, "--create", l.file("k=7/"+table+".csv", tc.content))...)
		l.rows("SELECT * FROM "+table+" ORDER BY 1", tc.want)
		for _, flag := range tc.flags {
			name, _, _ := strings.Cut(flag, "=")
			tested[name] = true
		}
	}
	extra := l.file("extra.csv", "a,c\n2,y\n")
	l.load("", 1, "--ignore-unknown", extra, "--table", "t0")
	l.load("", 0, "1 rows into", extra, "--table", "t0", "--ignore-unknown")
	l.load("", 1, `--date-format is "iso"`, extra, "--table", "t0", "--date-format", "iso")

	// The manual has every flag. Those that are not about reading have tests of their own.
	manual, err := os.ReadFile("../docs/clients/loading.md")
	if err != nil {
		t.Fatal(err)
	}
	help, _, _ := strings.Cut(l.load("", 0, "", "--help"), "--addr")
	elsewhere := strings.Fields("--table --create --mode --primary-key --sort-key --on-conflict --rejects --dry-run --ignore-unknown --filename --workers --batch-rows --retry --journal --snapshot")
	for _, m := range regexp.MustCompile(`(?m)^ +(?:-., )?(--[a-z-]+)`).FindAllStringSubmatch(help, -1) {
		if flag := m[1]; !bytes.Contains(manual, []byte("`"+flag)) || !tested[flag] && !slices.Contains(elsewhere, flag) {
			t.Errorf("%s is not documented or not tested", flag)
		}
	}
}

func TestLoadKeepsValues(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	file := l.file("export.txt", "Bericht\r\n\r\nzip;iccid;seen;day;gr\xf6\xdfe\r\n00501;89014103211118510721;2024-03-01T00:30:00+02:00;03/04/2024;1,5\r\n")
	l.load("", 0, `column "day" stays text: "03/04/2024" in line 4 is ambiguous`, file, "--table", "t", "--create")
	l.columns("t", "zip:text iccid:numeric seen:timestamptz day:text größe:float8")
	l.load("", 0, "1 rows into t", file, "--table", "t")
	l.rows("SELECT *, count(*) FROM t GROUP BY 1, 2, 3, 4, 5", "00501,89014103211118510721,2024-02-29 22:30:00+00,03/04/2024,1.5,2")

	const events = `{"id":1,"tags":["a"],"body":{"k":[1]}}` + "\n"
	l.load(gzipText(t, events), 0, "1 rows into events", "-", "--table", "events", "--create")
	l.load(events, 0, "1 rows into events", "--table", "events")
	l.columns("events", "id:int8 tags:text[] body:json")
	l.rows("SELECT tags[1], body -> 'k' ->> 0 FROM events", "a,1 a,1")
	l.load(events, 1, "a stream cannot be read again", "-", "--table", "events", "--journal", filepath.Join(l.dir, "journal"))
}

// A large load starts with the types of its first rows, and starts again if they do not hold.
func TestLoadWithALateTypeChange(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	head := "id,v,note\n" + strings.Repeat("1,2,"+strings.Repeat("x", 200)+"\n", 30_000)
	for _, tc := range []struct{ mode, last, typ, notice string }{
		{"create", "007", "text", `"007" in line 30002`}, {"replace", "1.5", "float8", "from text to double"}, {"replace", "3", "int8", "to bigint"},
	} {
		l.load("", 0, tc.notice, l.file("late.csv", head+"2,"+tc.last+",y\n"), "--table", "t", "--mode", tc.mode)
		l.columns("t", "id:int8 v:"+tc.typ+" note:text")
		l.rows("SELECT count(*), max(v) FILTER (WHERE id = 2) FROM t", "30001,"+tc.last)
	}
}

func TestLoadSeveralFiles(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	first := l.file("sales [1]/year=2024/a.csv", "id,v\n1,1\n")
	second := l.file("sales [1]/year=2025/b.csv.gz", gzipText(t, "v;id\n2.5;2\n"))
	l.file("sales [1]/_SUCCESS", "junk")
	l.file("sales [1]/_temporary/c.csv", "id,v\n9,9\n")
	l.file("sales [1]/year=2025/.b.csv.crc", "junk")
	folder, pattern := filepath.Join(l.dir, "sales [1]"), filepath.Join(l.dir, "s*", "**", "*.{csv,gz}")
	for _, args := range [][]string{{folder}, {pattern}, {first, second, first}} {
		l.load("", 0, "2 rows into", append(args, "--table", "sales", "--mode", "replace")...)
		l.rows("SELECT * FROM sales ORDER BY id", "1,1,2024 2,2.5,2025")
	}
	l.load("", 1, "58P01", filepath.Join(l.dir, "*.parquet"), "--table", "sales")
	l.file("sales [1]/year=2026/c.csv", "id,v\n3,x\n")
	for _, workers := range []string{"0", "2"} {
		l.load("", 1, `c.csv, line 2, column "v"`, folder, "--table", "sales", "--workers", workers, "--batch-rows", "1")
		l.rows("SELECT count(*) FROM sales", "2")
	}
}

func TestLoadPrimaryKey(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	unique, repeated := l.file("unique.csv", "n,Id\n1,a\n1,b\n"), l.file("repeated.csv", "n,id\n1,a\n1,a\n")
	const key = "SELECT column_name FROM information_schema.key_column_usage WHERE table_name = 't' ORDER BY ordinal_position"
	l.load("", 1, "23505", repeated, "--table", "t", "--create", "--primary-key", "id")
	l.load("", 1, `no column "nope"`, unique, "--table", "t", "--create", "--primary-key", "nope")
	l.load("", 1, `line 2, column "id": the value is NULL`, l.file("null.csv", "n,id\n1,\n2,b\n"), "--table", "t", "--create", "--primary-key", "id")
	l.load("", 0, "1 rows into", repeated, "--table", "t", "--create", "--primary-key", "ID,n", "--on-conflict", "ignore")
	l.rows(key, "id n")
	l.load("", 1, "its primary key is (id, n)", unique, "--table", "t", "--create", "--primary-key", "n")

	harness.MustExec(t, l.client, "ALTER TABLE t ADD note text DEFAULT 'none'")
	l.load("", 1, "23505", repeated, "--table", "t", "--mode", "replace")
	l.load("", 1, "key of the table that is replaced", l.file("other.csv", "x\n1\n"), "--table", "t", "--mode", "replace")
	l.rows("SELECT * FROM t", "1,a,none")
	l.load("", 0, `"note" is dropped, defaults`, unique, "--table", "t", "--mode", "replace")
	l.rows(key, "id n")
	l.load("", 0, "2 rows into", repeated, "--table", "t", "--mode", "replace", "--primary-key", "")
	l.rows(key, "")
}

func TestLoadSortKey(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	file := l.file("a.csv", "n,Id\n2,a\n1,b\n")
	const key = "SELECT coalesce(replace(sort_key, ',', ';'), 'none') FROM skein.tables"
	l.load("", 1, "42703", file, "--table", "t", "--create", "--sort-key", "nope")
	l.load("", 1, "22023", file, "--table", "t", "--create", "--sort-key", "n,")
	l.load("", 0, "WITH (sort_key = 'n');", file, "--table", "t", "--create", "--sort-key", "n", "--dry-run")
	for range 2 {
		l.load("", 0, "2 rows into", file, "--table", "t", "--create", "--sort-key", "Id desc,n", "--workers", "2")
		l.rows(key, "id DESC; n")
	}
	l.load("", 1, "its sort key is (id DESC, n)", file, "--table", "t", "--sort-key", "n")
	l.load("", 0, "keeps (n) of the sort key", l.file("b.csv", "n\n1\n"), "--table", "t", "--mode", "replace")
	l.rows(key, "n")
	l.load("", 0, "2 rows into", file, "--table", "t", "--mode", "replace", "--sort-key", "")
	l.rows(key, "none")
}

func TestLoadRejects(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	harness.MustExec(t, l.client, "CREATE TABLE t (id int NOT NULL, amount decimal(12,2), code varchar(2))")
	file := l.file("t.csv", "id,amount,code\n1,1.5,é\n2,inf,a\n3\n,4,a\n5,5,abc\n6,6,\"b\"\n")
	l.load("", 1, `line 3, column "amount": "inf" is not a valid decimal(12,2) (SQLSTATE 22P02)`, file, "--table", "t")
	l.load("", 1, "would overwrite", file, "--table", "t", "--rejects", file)
	l.rows("SELECT count(*) FROM t", "0")
	rejects := filepath.Join(l.dir, "rejects.csv")
	for _, workers := range []string{"0", "2"} {
		l.load("", 0, "4 rejected", file, "--table", "t", "--rejects", rejects, "--workers", workers, "--batch-rows", "1", "--retry", "1m")
		text, err := os.ReadFile(rejects)
		if err != nil {
			t.Fatal(err)
		}
		rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
		var got []string
		for _, row := range rows {
			got = append(got, strings.Join([]string{row[1], row[2], row[3], row[5]}, "|"))
		}
		if want := []string{"line|column|sqlstate|row", "3|amount|22P02|2,inf,a", "4||22P04|3", "5|id|23502|,4,a", "6|code|22001|5,5,abc"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	l.rows("SELECT * FROM t ORDER BY id", "1,1.50,é 1,1.50,é 6,6.00,b 6,6.00,b")
}

func TestLoadDryRun(t *testing.T) {
	t.Parallel()
	l := newLoader(t)
	file := l.file("odd\nname.csv", "id;order;\"a\"\"; DROP\x1b\"\n1;1,5;x\n")
	script := l.load("", 0, "--delimiter ';'", file, "--dry-run", "--table", "t", "--create", "--primary-key", "id")
	if strings.Contains(script, "\x1b") {
		t.Errorf("the script has a control character: %q", script)
	}
	l.columns("t", "")
	if _, stderr, code := harness.Command(t, script, "sql", "--addr", l.addr); code != 0 {
		t.Fatalf("%s: %s", script, stderr)
	}
	l.load("", 0, "Table t exists", file, "--dry-run", "--table", "t")
	l.rows("SELECT count(*) FROM t", "0")
	l.load("", 0, "1 rows into", file, "--table", "t")
	l.rows(`SELECT "order" FROM t WHERE id = 1`, "1.5")
	l.load("", 1, "line 3", l.file("bad.csv", "id\n1\nx\n"), "--dry-run", "--table", "t")

	l.addr = harness.FreePorts(t, 1)[0] // a dry run needs no server
	l.load("", 0, "CREATE TABLE bad (", filepath.Join(l.dir, "bad.csv"), "--dry-run")
}

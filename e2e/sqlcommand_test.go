package e2e

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"skein/e2e/internal/harness"
)

// sqlRunner runs `skein sql` against one server. In its arguments and standard input, DIR
// stands for a scratch directory.
type sqlRunner struct {
	t         *testing.T
	addr, dir string
}

func newSQLRunner(t *testing.T) sqlRunner {
	return sqlRunner{t, harness.StartDev(t, ":memory:").Flight, t.TempDir()}
}

func (r sqlRunner) run(stdin string, args ...string) (stdout, stderr string, code int) {
	r.t.Helper()
	all := []string{"sql", "--addr", r.addr}
	for _, a := range args {
		all = append(all, strings.ReplaceAll(a, "DIR", r.dir))
	}
	return harness.Command(r.t, strings.ReplaceAll(stdin, "DIR", r.dir), all...)
}

// ok returns the standard output of a run that must succeed.
func (r sqlRunner) ok(stdin string, args ...string) string {
	r.t.Helper()
	out, stderr, code := r.run(stdin, args...)
	if code != 0 {
		r.t.Fatalf("%q %q: exit code %d: %s", stdin, args, code, stderr)
	}
	return out
}

func (r sqlRunner) fails(want, stdin string, args ...string) {
	r.t.Helper()
	if _, stderr, code := r.run(stdin, args...); code != harness.ExitFailure || !strings.Contains(stderr, want) {
		r.t.Errorf("%q %q: exit code %d, %q; want %q", stdin, args, code, stderr, want)
	}
}

func (r sqlRunner) read(name string) string {
	r.t.Helper()
	data, err := os.ReadFile(filepath.Join(r.dir, name))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(data)
}

func (r sqlRunner) write(name, text string) {
	r.t.Helper()
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r sqlRunner) equal(what, got, want string) {
	r.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		r.t.Errorf("%s: %s", what, diff)
	}
}

func (r sqlRunner) files() []string {
	names, _ := fs.Glob(os.DirFS(r.dir), "*") // the pattern is well formed
	return names
}

// decoded returns compressed text as plain text, and the kind of a binary file with two rows.
func decoded(t *testing.T, name, data string) string {
	t.Helper()
	var in io.Reader = strings.NewReader(data)
	var err error
	switch filepath.Ext(name) {
	case ".gz":
		in, err = gzip.NewReader(in)
	case ".zst":
		in, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
	}
	if err != nil {
		t.Fatal(name, err)
	}
	plain, err := io.ReadAll(in)
	if err != nil {
		t.Fatal(name, err)
	}
	switch {
	case bytes.HasPrefix(plain, []byte("PAR1")):
		if r, err := file.NewParquetReader(bytes.NewReader(plain)); err == nil && r.NumRows() == 2 {
			return "Parquet"
		}
	case bytes.HasPrefix(plain, []byte("ARROW1")):
		if r, err := ipc.NewFileReader(bytes.NewReader(plain)); err == nil {
			if b, err := r.RecordBatch(0); err == nil && b.NumRows() == 2 {
				return "Arrow file"
			}
		}
	case bytes.HasPrefix(plain, []byte("\xff\xff\xff\xff")):
		if r, err := ipc.NewReader(bytes.NewReader(plain)); err == nil && r.Next() && r.RecordBatch().NumRows() == 2 && !r.Next() && r.Err() == nil {
			return "Arrow stream"
		}
	}
	return string(plain)
}

const twoRows = "SELECT * FROM (VALUES (-1, '=1+1'), (NULL, '')) v(n, s);"

func TestSQLFormats(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	for _, c := range []struct{ format, extensions, want string }{
		{"csv", "csv CSV csv.gz csv.zst", "n,s\n-1,=1+1\n,\"\"\n"},
		{"tsv", "tsv tab", "n\ts\n-1\t=1+1\n\t\"\"\n"},
		{"json", "json jsonl ndjson jsonl.gz", `{"n":-1,"s":"=1+1"}` + "\n" + `{"n":null,"s":""}` + "\n"},
		{"spreadsheet", "", "\ufeffn,s\r\n-1,\"'=1+1\"\r\n,\"\"\r\n"},
		{"parquet", "parquet pq", "Parquet"},
		{"arrow", "arrows arrows.zst arrow.gz", "Arrow stream"},
		{"feather", "arrow feather ipc", "Arrow file"},
		{"markdown", "md", "| n | s |\n| ---:|:--- |\n| -1 | =1+1 |\n| NULL |  |\n"},
		{"expanded", "", "─[ 1 ]─\nn │ -1\ns │ =1+1\n─[ 2 ]─\nn │ NULL\ns │ \n"},
		{"table", "txt txt.gz", "┌──────┬──────┐\n│    n │ s    │\n├──────┼──────┤\n│   -1 │ =1+1 │\n│ NULL │      │\n└──────┴──────┘\n"},
	} {
		out, _, _ := strings.Cut(r.ok("", "-c", twoRows, "--format", c.format), "2 rows (")
		r.equal("--format "+c.format, decoded(t, "", out), c.want)
		// A chosen format wins over the extension, and messages stay out of the file.
		r.ok("\\timing on\nSET TimeZone = 'UTC';"+twoRows, "--format", c.format, "--output", "DIR/flag.arrow")
		r.equal("-o with --format "+c.format, decoded(t, "", r.read("flag.arrow")), c.want)
		r.ok("\\format " + c.format + "\n\\o DIR/command.csv\n" + twoRows)
		r.equal(`\o with \format `+c.format, decoded(t, "", r.read("command.csv")), c.want)
		for extension := range strings.FieldsSeq(c.extensions) {
			r.ok("", "--command", twoRows, "-o", "DIR/a."+extension)
			r.ok("\\o 'DIR/b c." + extension + "'\n" + twoRows)
			for _, name := range []string{"a." + extension, "b c." + extension} {
				r.equal(name, decoded(t, name, r.read(name)), c.want)
			}
		}
	}
	for _, name := range []string{"-", "/dev/stdout"} {
		r.equal("-o "+name, decoded(t, "", r.ok("\\timing on\n"+twoRows, "--format", "parquet", "-o", name)), "Parquet")
	}
}

func TestSQLOutputFiles(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	r.ok("SELECT 1 AS a;\n\\o DIR/side.json\nSELECT 2 AS b;\n\\o\nSELECT 3 AS c", "-o", "DIR/main.csv.gz")
	r.equal("several results", decoded(t, ".gz", r.read("main.csv.gz")), "a\n1\nc\n3\n")
	r.equal(`\o within -o`, r.read("side.json"), "{\"b\":2}\n")

	names := []string{"old.arrows", "old.csv", "old.parquet"}
	for _, name := range names {
		r.write(name, "old")
		r.fails("22012", "SELECT 1 / (100000 - n) FROM generate_series(1, 100000) n", "-o", "DIR/"+name)
		r.fails("42703", "\\o DIR/"+name+"\nSELECT 1; SELECT nope")
		r.fails("no such file", "", "-f", "DIR/missing.sql", "-o", "DIR/"+name)
	}
	r.fails("format parquet holds only one", "SELECT 1; SELECT 2", "-o", "DIR/old.parquet")
	r.fails("format arrow holds only one", "SELECT 1; SELECT 2", "--format", "arrow")
	r.fails("already has text", "SELECT 1;\n\\format parquet\nSELECT 2", "-o", "DIR/old.csv")
	r.fails("no such file", "CREATE TABLE never (a int)", "-o", "DIR/missing/x.csv")
	r.fails("42P01", "TABLE never")
	r.fails("does not write .xls files", "SELECT 1", "-o", "DIR/x.xls")
	if _, stderr, code := r.run("SET TimeZone = 'UTC'", "-o", "DIR/old.parquet"); code != 0 || !strings.Contains(stderr, "was not written") {
		t.Errorf("without a result: exit code %d, %q", code, stderr)
	}
	for _, name := range names {
		r.equal(name, r.read(name), "old")
	}
	if want := slices.Concat([]string{"main.csv.gz"}, names, []string{"side.json"}); !slices.Equal(r.files(), want) {
		t.Errorf("files %q, want %q", r.files(), want)
	}
}

func TestSQLListsRoutines(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	r.ok(`CREATE SCHEMA marsh;
CREATE FUNCTION date_ringed(ring int) RETURNS date LANGUAGE sql AS 'SELECT current_date';
CREATE FUNCTION date_ringed(tag text) RETURNS date LANGUAGE sql AS 'SELECT current_date';
COMMENT ON FUNCTION date_ringed(int) IS 'By ring.';
CREATE PROCEDURE marsh.drain(days int) LANGUAGE sql AS 'SELECT 1'`)
	const (
		header    = "name,signatures,description\n"
		functions = "date_ringed,date_ringed(ring integer) -> date,By ring.\ndate_ringed,date_ringed(tag text) -> date,\n"
		procedure = "marsh.drain,CALL drain(IN days integer),\n"
	)
	for pattern, want := range map[string]string{"date_ri*": functions, "drain": procedure, "marsh.*": procedure} {
		if got := r.ok(`\df `+pattern, "--format", "csv"); got != header+want {
			t.Errorf(`\df %s printed %q`, pattern, got)
		}
	}
	all := r.ok(`\df`, "--format", "csv")
	for _, want := range []string{functions, procedure, "\ndate_trunc,"} {
		if !strings.Contains(all, want) {
			t.Errorf(`\df lacks %q`, want)
		}
	}
}

func TestSQLBackslashCommands(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	r.ok("CREATE SCHEMA marsh; CREATE TABLE geese (ring int PRIMARY KEY); CREATE VIEW flock AS TABLE geese;" +
		"CREATE TABLE \"e\x1b[2J\" (\"c\u202e\" int); COMMENT ON TABLE \"e\x1b[2J\" IS 'bell\a'")
	r.write("inner.sql", "SELECT 'included';\n\\q\nSELECT nope")
	for script, want := range map[string]string{
		`\d`:                         "geese",
		`\d geese`:                   "Primary key: (ring)",
		`\dt g??se`:                  "geese",
		`\dv`:                        "flock",
		`\dn m*`:                     "marsh",
		`\df date_trunc`:             "date_trunc",
		`\du`:                        "superuser",
		`\l`:                         "skein",
		`\?`:                         `\pager [on|off]`,
		`\format`:                    "format is table",
		"\\timing\toff\nSELECT 1":    "1 row\n",
		"\\x\nSELECT 1 AS one":       "one │ 1",
		`\i DIR/inner.sql`:           "included",
		"SELECT 7;\n\\q\nSELECT bad": "7",
		`\d e*`:                      `Table public.e\x1B[2J`,
		`\d  e*`:                     `Comment: bell\x07`,
		`\d   e*`:                    `c\u202E`,
		"TABLE \"e\x1b[2J\"":         `c\u202E`,
	} {
		if out := r.ok(script); !strings.Contains(out, want) || strings.ContainsAny(out, "\x1b\a\u202e") {
			t.Errorf("%q printed %q, want %q", script, out, want)
		}
	}
	r.ok("\\o DIR/geese.txt\n\\d geese")
	if got := r.read("geese.txt"); !strings.HasPrefix(got, "Table public.geese\n┌") || !strings.Contains(got, "Primary key") {
		t.Errorf(`\d wrote %q`, got)
	}
	r.fails("is not one of", `\format xml`)
	r.fails("needs an argument", `\i`)
}

func TestSQLScriptEncodings(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	const script, want = "\\format csv\n-- don't stop;\nSELECT 'é€' -- here\nAS \"größe\";\n\\x on\n", "format is csv\ngröße\né€\nexpanded is on\n"
	for name, e := range map[string]encoding.Encoding{
		"UTF-8 with BOM":    unicode.UTF8BOM,
		"UTF-16LE with BOM": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":          unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
		"Windows-1252":      charmap.Windows1252,
	} {
		for _, lineEnd := range []string{"\n", "\r\n", "\r"} {
			data, err := e.NewEncoder().String(strings.ReplaceAll(script, "\n", lineEnd))
			if err != nil {
				t.Fatal(err)
			}
			r.write("script.sql", data)
			r.equal(name+" by -f", r.ok("", "--file", "DIR/script.sql"), want)
			r.equal(name+" by standard input", r.ok(data, "-f", "-"), want)
			r.equal(name+` by \i`, r.ok(`\i DIR/script.sql`), want)
		}
	}
	r.equal("joined files", r.ok("\ufeffSELECT 1 a;\r\n\ufeffSELECT 2 b;\r\n\x1a", "--format", "csv"), "a\n1\nb\n2\n")
	r.equal("line ends in a string", r.ok("SELECT 'a\r\nb' s;\r\n", "--format", "csv"), "s\n\"a\r\nb\"\n")
	r.fails("LINE 3: nope", "SELECT\r1,\r\nnope\r")
	r.fails("Character 23 is U+00A0", "SELECT '\u00a0' AS \"\u00a0\" FROM\u00a0t t2")
	r.fails("standard input: line 1", "SELECT 'é'; SELECT '\xe9\x00'")
}

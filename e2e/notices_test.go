package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/base/notice"
)

// notices checks that a statement's notices have each text. Without texts it must have none.
func (q fileQueries) notices(statement string, texts ...string) {
	q.Helper()
	r, err := q.c.Run(harness.Context(q.T), statement)
	if err != nil {
		q.Fatalf("%s: %v", statement, err)
	}
	defer r.Close()
	got := strings.Join(r.Notices(), "\n")
	if len(texts) == 0 && got != "" {
		q.Errorf("%s has the notices:\n%s", statement, got)
	}
	for _, text := range texts {
		if !strings.Contains(got, text) {
			q.Errorf("the notices of %s lack %q:\n%s", statement, text, got)
		}
	}
}

// workerNotices checks the notices that only the reading workers can find.
func (q fileQueries) workerNotices(put func(string, []byte)) {
	for i := range 3 {
		put(fmt.Sprintf("gaps/%d.csv", i), []byte("id,n\n1,2\n2,NA\n"))
	}
	harness.MustExec(q.T, q.c, "CREATE TABLE gaps (id int, n int)")
	q.notices("COPY gaps FROM 'gaps'", `0.csv: column "n": 1 value`, `1.csv: column "n": 1 value`, `2.csv: column "n": 1 value`)
	q.expect("SELECT count(*), count(n) FROM gaps", "6,3")
}

func TestNotices(t *testing.T) {
	t.Parallel()
	root, ctx := t.TempDir(), harness.Context(t)
	put, server := putIn(t, root), harness.StartDev(t, ":memory:", "--file-roots", root)
	q := fileQueries{t, harness.Dial(t, server.Flight)}
	const ambiguous, plain, told = "day,n\n03/04/2024,1\n", "day,n\nsoon,1\n", "date_format => 'dmy'"
	put("a.csv", []byte(ambiguous))
	for _, statement := range []string{
		"SELECT n FROM read_csv('a.csv')", "SELECT * FROM read_csv('a.csv') WHERE false", "CREATE TABLE t AS SELECT * FROM read_csv('a.csv')",
		"INSERT INTO t SELECT * FROM read_csv('a.csv')", "INSERT INTO t SELECT * FROM read_csv('a.csv') RETURNING n", "CREATE VIEW v AS SELECT * FROM read_csv('a.csv')", "TABLE v", "TABLE v",
		"CREATE MATERIALIZED VIEW m AS TABLE v", "REFRESH MATERIALIZED VIEW m", "COPY (TABLE v) TO 'out.parquet'", "INSERT INTO t TABLE v; SELECT 1",
	} {
		q.notices(statement, told)
	}
	q.notices("TABLE m")
	q.workerNotices(put)
	q.notices("BEGIN")
	q.notices("COPY gaps FROM 'gaps'", "0.csv")
	q.notices("COMMIT")
	put("days.csv", []byte("day\n13/04/2024\n"))
	harness.MustExec(t, q.c, "CREATE TABLE days (day date)")
	q.notices("COPY days FROM 'days.csv'", "date_format")

	c, err := flightsql.NewClient(server.Flight, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	has := func(what string, schema *arrow.Schema, want bool) {
		t.Helper()
		if got := notice.Of(schema); (len(got) > 0) != want {
			t.Errorf("%s has the notices %q", what, got)
		}
	}
	answers := func(info *flight.FlightInfo, err error) func(string, bool) {
		return func(what string, want bool) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			schema, err := flight.DeserializeSchema(info.Schema, memory.DefaultAllocator)
			if err != nil {
				t.Fatal(err)
			}
			has("the info of "+what, schema, want)
			r, err := c.DoGet(ctx, info.Endpoint[0].Ticket)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Release()
			has("the stream of "+what, r.Schema(), want)
		}
	}
	prepared, err := c.Prepare(ctx, "TABLE v")
	if err != nil {
		t.Fatal(err)
	}
	has("the prepared statement", prepared.DatasetSchema(), true)
	for _, content := range []string{plain, ambiguous} {
		put("a.csv", []byte(content))
		answers(prepared.Execute(ctx))("the execution", content == ambiguous)
		answers(c.Execute(ctx, "TABLE v; INSERT INTO t TABLE v; DELETE FROM t"))("the script", content == ambiguous)
	}

	// Text of a file reaches the terminal as text, and only so many notices do.
	var header, row []string
	for i := range 2 * notice.MaxCount {
		header, row = append(header, fmt.Sprint("day", i)), append(row, "03/04/2024")
	}
	put("wide/\x1b[2J.csv", []byte(strings.Join(header, ",")+"\n"+strings.Join(row, ",")+"\n"))
	put("wide/b.csv", []byte("other\n1\n"))
	out, printed, code := harness.Command(t, "", "sql", "--addr", server.Flight, "--format", "csv", "-c", "SELECT count(*) FROM read_csv('wide')")
	if code != 0 || out != "count\n2\n" || strings.Count(printed, "skein: notice: ") != notice.MaxCount+1 || strings.Contains(printed, "\x1b") || !strings.Contains(printed, `\x1b[2J.csv`) {
		t.Errorf("exit code %d, output %q, and on standard error:\n%s", code, out, printed)
	}
}

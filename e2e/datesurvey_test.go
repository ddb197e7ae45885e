package e2e

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// A statement that surveys a column is planned for each execution. So a cached plan shows that there was no survey.
func TestISODatesNeedNoSurvey(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "SET skein.dialect = duckdb")
	harness.MustExec(t, c, "CREATE TABLE t (id int PRIMARY KEY, day text)")
	harness.MustExec(t, c, "INSERT INTO t VALUES (1, '2024-03-02'), (2, '03/04/2024'), (3, '25/04/2024')")
	hits := func() int64 {
		n, err := devMetric(t.Context(), server.HTTP, `skein_gateway_plan_cache_requests_total{result="hit"}`)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	before := hits()
	for range 10 {
		harness.ExpectRows(t, c, "SELECT month(day::date) FROM t WHERE id = 1", "3")
	}
	if hits() == before {
		t.Error("no lookup of an ISO date has used a cached plan")
	}
	for range 2 {
		harness.ExpectRows(t, c, "SELECT month(day::date) FROM t WHERE id = 2", "4")
	}
}

// The notice of a survey is only in the row stream, because the query runs when it is fetched.
func TestShellAndConsoleShowTheNoticeOfASurvey(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "SET skein.dialect = duckdb")
	harness.MustExec(t, c, "CREATE TABLE t AS FROM (VALUES ('03/04/2024'), ('25/04/2024')) v (day)")
	harness.MustExec(t, c, "CREATE VIEW v AS SELECT min(day::date) AS first FROM t")

	out, printed, code := harness.Command(t, "", "sql", "--addr", server.Flight, "--format", "csv", "-c", "TABLE v")
	if code != 0 || out != "first\n2024-04-03\n" || strings.Count(printed, "day first") != 1 {
		t.Errorf("exit code %d, output %q, and on standard error:\n%s", code, out, printed)
	}
	reply := newConsoleTab(t, server.HTTP).run("TABLE v", "").Result
	if len(reply.Notices) != 1 || !strings.Contains(reply.Notices[0], "day first") {
		t.Errorf("the console shows the notices %q", reply.Notices)
	}
}

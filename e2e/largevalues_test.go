package e2e

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// largeValueStatements would take gigabytes if their values were not charged. They read a table t of the numbers n from
// 1 to 8. A statement without an answer must be refused.
func largeValueStatements() map[string]struct{ sql, answer string } {
	const long = "(SELECT repeat('x', 2000000 + n) s FROM t)"
	return map[string]struct{ sql, answer string }{
		"constant lambda":   {sql: "SELECT len([range(30000) FOR x IN range(30000)])"},
		"lambda in a scan":  {sql: "SELECT count(*) FROM t WHERE len([range(30000 + x) FOR x IN range(30000 + n)]) > 0"},
		"nested lambdas":    {sql: "SELECT len([[x + y FOR y IN range(30000)] FOR x IN range(30000)])"},
		"captured value":    {sql: "SELECT len([s FOR x IN range(30000)]) FROM " + long},
		"constructor":       {sql: "SELECT len([" + repeatedSQL("s", ", ", 1000) + "]) FROM " + long},
		"row":               {sql: "SELECT length(ROW(" + repeatedSQL("s", ", ", 1000) + ")::text) FROM " + long},
		"cast":              {sql: "SELECT len(list_resize([true], 50000000 + n, true)::int[]::decimal(30, 2)[]) FROM t"},
		"escapes":           {sql: "SELECT length(to_json(repeat(chr(1), 60000000))::text)"},
		"many columns":      {sql: "SELECT " + repeatedSQL("len(range(3000000 + n + #))", ", ", 100) + " FROM t"},
		"many constants":    {sql: "SELECT " + repeatedSQL("repeat('x', 1000000 + #)", ", ", 2000)},
		"aggregate":         {sql: "SELECT len(array_agg(range(30000 + i))) FROM generate_series(1, 30000) g(i)"},
		"constant of LIMIT": {sql: "SELECT 1 LIMIT len([range(30000) FOR x IN range(30000)])"},

		"a list for each element": {"SELECT list_sum([len(range(30000 + x % 2)) FOR x IN range(5000)])", "150002500"},
		"reading a capture":       {"SELECT sum(list_sum([strlen(s) + x FOR x IN range(1000)])) FROM " + long, "16004032000"},
		"a constant in each row":  {"SELECT sum(length(greatest(repeat('x', 500000), i::text))) FROM generate_series(1, 2000) g(i)", "1000000000"},
		"constants in many rows":  {"SELECT count(*), min(length(s)) FROM (VALUES " + repeatedSQL("(repeat('x', 1000000 + #))", ", ", 1000) + ") v(s)", "1000,1000001"},
	}
}

// peakMiB returns the largest resident size that a process has had, or 0 if that is unknown or includes a race detector.
func peakMiB(p *harness.Process) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	kib := 0
	if os.Getenv("GORACE") == "" {
		_, _ = fmt.Sscan(peak, &kib)
	}
	return kib >> 10
}

func TestLargeValues(t *testing.T) {
	const limitMiB = 600
	limit := []string{"--memory-limit", fmt.Sprint(limitMiB, "MiB")}
	run := func(t *testing.T, address string, processes ...*harness.Process) {
		dial := func() *client.Client {
			c := harness.Dial(t, address)
			harness.MustExec(t, c, "SET skein.profile = duckdb")
			return c
		}
		ask := func(c *client.Client, name, sql, answer string) {
			rows, err := harness.Query(harness.Context(t), c, sql)
			refused := err != nil && (sqlstate.CodeOf(err) == sqlstate.ProgramLimitExceeded || sqlstate.CodeOf(err) == sqlstate.OutOfMemory)
			if got := strings.Join(rows, " "); got != answer || refused != (answer == "") {
				t.Errorf("%s: got %.40q, error %v; want %q", name, got, err, answer)
			}
		}
		c := dial()
		harness.MustCreate(t, c, "CREATE TABLE t (n int)")
		harness.MustExec(t, c, "INSERT INTO t SELECT * FROM generate_series(1, 8)")
		statements := largeValueStatements()
		for name, s := range statements {
			ask(c, name, s.sql, s.answer)
		}

		// The branches run at once. It depends on their order whether they fit.
		branches := repeatedSQL("SELECT repeat('x', 1000000 + #) s", " UNION ALL ", 2000)
		if rows, err := harness.Query(harness.Context(t), c, "SELECT max(length(s)) FROM ("+branches+")"); err == nil && rows[0] != "1002000" ||
			err != nil && sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
			t.Errorf("many branches: got %q, error %v", rows, err)
		}

		const large = "len([range(30000) FOR x IN range(30000)])"
		const drawn = "len([range(30000) FOR x IN range(30000 + random(0, 1))])" // CREATE TABLE would compute a constant.
		for i, column := range []string{"DEFAULT " + drawn, "CHECK (n < " + large + ")", "GENERATED ALWAYS AS (n + " + large + ") STORED"} {
			harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE rule%d (n int, m bigint %s)", i, column))
			harness.Refused(t, c, fmt.Sprintf("INSERT INTO rule%d (n) SELECT n FROM t", i), "54000")
		}

		harness.MustExec(t, c, "CREATE TABLE padded (n int, s text DEFAULT repeat('x', 200000 + (random() * 0)::int))")
		_, err := c.Ingest(harness.Context(t), client.Table{Name: "padded"}, client.Append, csvInput(t, "n\n"+repeatedSQL("#", "\n", 2000)))
		harness.NoError(t, err)
		ask(c, "ingested defaults", "SELECT count(*), sum(n) FROM padded", "2000,2001000")

		var sessions sync.WaitGroup
		for range 4 {
			c := dial()
			sessions.Go(func() { ask(c, "sessions at once", statements["lambda in a scan"].sql, "") })
		}
		sessions.Wait()

		harness.MustExec(t, c, "SET statement_timeout = '100ms'")
		const slow = "list_sum([len(range(300000 + x)) FOR x IN range(3000000)])"
		harness.Refused(t, c, "SELECT "+slow, "57014")
		harness.Refused(t, c, "SELECT 1 LIMIT "+slow, "57014")
		harness.ExpectAnswer(t, dial(), "SELECT sum(n) FROM t", "36")
		for _, p := range processes {
			// The limit is soft, and the resident size includes the program.
			if peak := peakMiB(p); peak > limitMiB*3/2 {
				t.Errorf("%s has taken %d MiB", p.Cmd.Args[1], peak)
			}
			t.Logf("%s: %d MiB", p.Cmd.Args[1], peakMiB(p))
		}
	}
	t.Run("one node", func(t *testing.T) {
		server := harness.StartDev(t, t.TempDir(), limit...)
		run(t, server.Flight, server.Process)
	})
	t.Run("cluster", func(t *testing.T) {
		testtier.Long(t)
		cluster := harness.StartCluster(t, limit...)
		cluster.AwaitAll()
		run(t, cluster.Flight, append(cluster.Gateways, cluster.Workers...)...)
	})
}

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/internal/cli/client"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
	"skein/planner"
)

// spreadRows is the size of the larger table of spread tests, of which a half has
// one key.
const spreadRows = 4000

// spreadTables makes f (facts), s (the same rows, cut by another column) and d
// (dimensions), in two schemas: whole has them in one tablet each, cut spreads
// them over tablets on all workers.
func spreadTables(t *testing.T, c *client.Client) {
	t.Helper()
	var facts, dims []string
	for i := range spreadRows {
		k, g, name := fmt.Sprint(7), fmt.Sprint(i%13), fmt.Sprintf("'n%d'", i%101)
		if i%2 == 1 {
			k = fmt.Sprint(i % 997)
		}
		if i%29 == 0 {
			k = "NULL"
		}
		if i%31 == 0 {
			g, name = "NULL", "NULL"
		}
		facts = append(facts, fmt.Sprintf("(%d, %s, %s, %s, %d.%02d)", i, k, g, name, i%500, i%100))
	}
	for i := range 700 {
		label := fmt.Sprintf("'d%d'", i%17)
		k := fmt.Sprint(i * 2)
		if i%50 == 0 {
			k, label = "NULL", "NULL"
		}
		dims = append(dims, fmt.Sprintf("(%d, %s, %s)", i, k, label))
	}
	for prefix, options := range map[string][3]string{
		"whole": {},
		"cut": {" PARTITION BY HASH (id) WITH (tablets = 5, replicas = 1)", " PARTITION BY HASH (k) WITH (tablets = 3, replicas = 1)",
			" PARTITION BY HASH (did) WITH (tablets = 4, replicas = 1)"},
	} {
		key := [2]string{"id BIGINT PRIMARY KEY, k BIGINT", "id BIGINT, k BIGINT"}
		for i, table := range []string{"f", "s", "d"} {
			columns, rows := key[min(i, 1)]+", g INTEGER, name TEXT, v DECIMAL(12, 2)", facts
			if table == "d" {
				columns, rows = "did BIGINT, dk BIGINT, label TEXT", dims
			}
			statement := fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s_%s (%s)%s", prefix, table, columns, options[i])
			harness.Eventually(t, "creating a table", func(ctx context.Context) error {
				_, err := c.Exec(ctx, statement)
				return err
			})
			harness.MustExec(t, c, fmt.Sprintf("INSERT INTO %s_%s VALUES %s", prefix, table, strings.Join(rows, ",")))
		}
	}
}

// spreadQueries have one answer, whatever order rows are read in. F, S and D are
// the tables.
var spreadQueries = []string{
	// Joins of every kind: colocated or not, with a half of the rows on one key.
	"SELECT count(*), sum(F.v) FROM F JOIN S ON F.id = S.id",
	"SELECT count(*), sum(S.id) FROM F JOIN S ON F.k = S.k WHERE F.id < 40",
	"SELECT F.id, D.label FROM F LEFT JOIN D ON F.k = D.dk",
	"SELECT F.id, D.did FROM F RIGHT JOIN D ON F.k = D.dk AND F.g > 5",
	"SELECT F.id, D.did FROM F FULL JOIN D ON F.id = D.dk",
	"SELECT F.id, S.id FROM F FULL JOIN S ON F.id = S.id + 3500",
	"SELECT id FROM F WHERE EXISTS (SELECT 1 FROM D WHERE dk = F.k)",
	"SELECT id FROM F WHERE NOT EXISTS (SELECT 1 FROM S WHERE S.k = F.id)",
	"SELECT id FROM F WHERE k IN (SELECT dk FROM D WHERE label = 'd3')",
	"SELECT id FROM F WHERE id NOT IN (SELECT dk FROM D WHERE dk IS NOT NULL)",
	"SELECT count(*) FROM F WHERE id NOT IN (SELECT dk FROM D)",
	"SELECT id, k IN (SELECT dk FROM D WHERE label <> 'd2') OR g = 3 FROM F",
	"SELECT id, (SELECT max(label) FROM D WHERE dk = F.k) FROM F",
	"SELECT count(*) FROM F JOIN D ON F.k < D.dk AND D.did < 30",
	// Aggregates of few and of many groups.
	"SELECT k, count(*), sum(v), min(name), avg(g) FROM F GROUP BY k",
	"SELECT id, k, count(*) FROM S GROUP BY id, k",
	"SELECT count(DISTINCT k), count(DISTINCT name), sum(DISTINCT g), count(*) FROM F",
	"SELECT g, count(DISTINCT id), count(DISTINCT k) FROM S GROUP BY g",
	"SELECT DISTINCT k, name FROM S",
	"SELECT DISTINCT F.id % 3000 FROM F",
	"SELECT g, percentile_cont(0.5) WITHIN GROUP (ORDER BY v) FROM F GROUP BY g",
	"SELECT g, name, count(*) FROM F GROUP BY GROUPING SETS ((g, name), (g), ())",
	// Set operations, whose rows must meet.
	"SELECT k FROM F INTERSECT SELECT dk FROM D",
	"SELECT k FROM S EXCEPT SELECT dk FROM D",
	"SELECT k, g FROM F INTERSECT ALL SELECT k, g FROM S WHERE id % 3 = 0",
	"SELECT k FROM F EXCEPT ALL SELECT k FROM S WHERE id > 1000",
	"SELECT k FROM F UNION SELECT dk FROM D",
	"SELECT count(*), sum(k) FROM (SELECT k FROM F UNION ALL SELECT dk FROM D) AS u",
	// Windows.
	"SELECT id, row_number() OVER (PARTITION BY k ORDER BY id) FROM F",
	"SELECT id, sum(v) OVER (PARTITION BY g ORDER BY id ROWS BETWEEN 3 PRECEDING AND CURRENT ROW) FROM S",
	"SELECT id, rank() OVER (ORDER BY k NULLS FIRST, id), lag(id, 2) OVER (ORDER BY k NULLS FIRST, id) FROM F",
	// Orders and limits.
	"SELECT id, k FROM F ORDER BY k DESC NULLS LAST, id",
	"SELECT id, k FROM S ORDER BY k, id LIMIT 25 OFFSET 1990",
	"SELECT count(*) FROM (SELECT id FROM F LIMIT 777) AS few",
	"SELECT count(*) FROM (SELECT F.id FROM F JOIN S ON F.k = S.k LIMIT 5000) AS few",
	"SELECT count(*) FROM (SELECT k FROM S OFFSET 3990) AS few",
	"SELECT F.id, S.id FROM F JOIN S ON F.k = S.k ORDER BY F.id, S.id LIMIT 40",
	"WITH x AS MATERIALIZED (SELECT k, count(*) AS n FROM F GROUP BY k) SELECT a.k, b.n FROM x AS a JOIN x AS b ON a.n = b.n WHERE a.k < 50",
	// The same among others, which meet their rows on workers if these are many.
	"SELECT F.id, t.c FROM F JOIN (SELECT id, count(*) AS c FROM F GROUP BY id ORDER BY c, id LIMIT 100) AS t ON F.k = t.id",
	"SELECT F.id, t.v FROM F LEFT JOIN (SELECT id, v FROM S ORDER BY v, id LIMIT 90 OFFSET 7) AS t ON F.id = t.id",
	"SELECT id FROM (SELECT id FROM F UNION ALL SELECT id FROM (SELECT id, count(*) AS c FROM F GROUP BY id ORDER BY c, id DESC LIMIT 100) AS t) AS u",
	"SELECT D.did, w.r FROM D LEFT JOIN (SELECT id, k, rank() OVER (PARTITION BY g ORDER BY id) AS r FROM F WHERE id >= 0) AS w ON D.dk = w.k AND D.did = w.r",
	"SELECT F.id FROM F WHERE k IN (SELECT k FROM S GROUP BY k HAVING count(*) > 2 ORDER BY k LIMIT 40)",
}

// spread writes a query for one of the schemas.
func spread(query, prefix string) string {
	words := strings.FieldsFunc(query, func(r rune) bool { return r == ' ' })
	for i, w := range words {
		switch w {
		case "F", "S", "D":
			words[i] = prefix + "_" + strings.ToLower(w) + " AS " + strings.ToLower(w)
		}
	}
	return strings.NewReplacer("F.", "f.", "S.", "s.", "D.", "d.", "D)", prefix+"_d AS d)").Replace(strings.Join(words, " "))
}

// sortedRows are the rows of a query in an order of their own, unless it has one.
func sortedRows(ctx context.Context, c *client.Client, text string) ([]string, error) {
	rows, err := harness.Query(ctx, c, text)
	if !strings.Contains(text[strings.LastIndex(text, ")")+1:], " ORDER BY ") {
		slices.Sort(rows)
	}
	return rows, err
}

// TestSpreadTablesAnswerAsWholeOnes runs queries over tables on three workers and
// over the same tables in one tablet.
func TestSpreadTablesAnswerAsWholeOnes(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for name, settings := range map[string][]string{"as planned": nil, "with nothing gathered": {"--broadcast-threshold", "1"}} {
		t.Run(name, func(t *testing.T) {
			cluster, _ := harness.StartFaultyCluster(t, settings...)
			c := harness.Dial(t, cluster.Flight)
			spreadTables(t, c)
			for _, q := range spreadQueries {
				want, err := sortedRows(harness.Context(t), c, spread(q, "whole"))
				if err != nil {
					t.Errorf("%s: %v", spread(q, "whole"), err)
					continue
				}
				got, err := sortedRows(harness.Context(t), c, spread(q, "cut"))
				if err != nil || !slices.Equal(got, want) {
					t.Errorf("%s: %d rows instead of %d, error %v", spread(q, "cut"), len(got), len(want), err)
				}
			}
		})
	}
}

// manyGroups are queries whose groups, or rows to compare, are too many for the
// gateway.
var manyGroups = []string{
	"SELECT k, count(*), sum(v), min(name), avg(g) FROM cut_m GROUP BY k",
	"SELECT name, v, count(*) FROM cut_m GROUP BY name, v HAVING count(*) > 1",
	"SELECT DISTINCT name FROM cut_m",
	"SELECT count(*), sum(k), count(k) FROM (SELECT DISTINCT k, v FROM cut_m) AS u",
	"SELECT k, sum(v) AS total FROM cut_m GROUP BY k ORDER BY total DESC, k LIMIT 50",
	"SELECT g, count(DISTINCT k) FROM cut_m GROUP BY g",
	"SELECT a.n, b.n, count(*) FROM (SELECT k, count(*) AS n FROM cut_m GROUP BY k) AS a " +
		"LEFT JOIN (SELECT k, count(*) AS n FROM cut_n GROUP BY k) AS b ON a.k = b.k GROUP BY a.n, b.n",
	"SELECT k, v FROM cut_m INTERSECT SELECT k, v FROM cut_n",
	"SELECT k, name FROM cut_m EXCEPT SELECT k, name FROM cut_n",
	"SELECT k FROM cut_m EXCEPT ALL SELECT k FROM cut_n",
	"SELECT k FROM cut_m UNION SELECT k FROM cut_n UNION SELECT -1",
}

// TestManyGroupsMeetOnWorkers compares queries whose rows meet on three workers
// with those over the same rows in one tablet.
func TestManyGroupsMeetOnWorkers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.Dial(t, harness.StartCluster(t).Flight)
	for prefix, option := range map[string]string{"whole": "", "cut": " PARTITION BY HASH (id) WITH (tablets = 3, replicas = 1)"} {
		for _, table := range []string{"m", "n"} {
			statement := fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s_%s (id BIGINT PRIMARY KEY, k BIGINT, g INTEGER, name TEXT, v DECIMAL(12, 2))%s", prefix, table, option)
			harness.Eventually(t, "creating a table", func(ctx context.Context) error {
				_, err := c.Exec(ctx, statement)
				return err
			})
			step := map[string]int{"m": 1, "n": 2}[table]
			harness.MustExec(t, c, fmt.Sprintf("INSERT INTO %s_%s SELECT i, CASE WHEN i %% 100 = 0 THEN NULL ELSE i * %d %% 90001 END, i %% 13, "+
				"CASE WHEN i %% 70 > 0 THEN 'n' || (i %% 80021)::text END, (i %% 90001) / 100.0 FROM generate_series(1, 120000) AS s(i)", prefix, table, step))
		}
	}
	harness.Eventually(t, "the tables' statistics", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, c, "SELECT min(row_count) FROM skein.tables")
		if err == nil && !slices.Equal(rows, []string{"120000"}) {
			err = fmt.Errorf("the least table has %v rows", rows)
		}
		return err
	})
	for _, cut := range manyGroups {
		whole := strings.ReplaceAll(cut, "cut_", "whole_")
		plan, err := harness.Query(harness.Context(t), c, "EXPLAIN "+cut)
		if err != nil || !slices.ContainsFunc(plan, meetsOnWorkers) {
			t.Errorf("%s finishes its groups on the gateway: %v\n%s", cut, err, strings.Join(plan, "\n"))
		}
		want, err := sortedRows(harness.Context(t), c, whole)
		if err != nil {
			t.Errorf("%s: %v", whole, err)
			continue
		}
		got, err := sortedRows(harness.Context(t), c, cut)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %d rows instead of %d, error %v", cut, len(got), len(want), err)
		}
	}
}

// meetsOnWorkers reports whether a line of a plan is a repartition that another
// stage than the first reads.
func meetsOnWorkers(line string) bool {
	return strings.Contains(line, "-> stage") && !strings.Contains(line, "-> stage 1:") && strings.Contains(line, "hash-repartition")
}

// spoiledQuery is a query whose streams are spoiled. What it survives does not depend
// on how fast anything is.
type spoiledQuery struct {
	text string
	// apart says that the gateway gathers fragments of which each reads one tablet: one
	// that breaks before it has brought anything is started again.
	apart bool
	// last says that no row is there before all have been read: until then the
	// whole query is run again.
	last bool
}

// survives reports whether the answer must be exact in spite of a fault.
func (q spoiledQuery) survives(f *clusterFault) bool {
	broken := f.Kind == faultproxy.Reset || f.Kind == faultproxy.Finish
	switch {
	case f.Kind == faultproxy.Delay:
		return true
	case f.action != "": // nothing is read before all fragments are started
		return f.Kind == faultproxy.Reset
	case f.Place == faultproxy.Response: // the schema, or the first rows in its place
		return broken && (q.apart || q.last)
	}
	return f.Place == faultproxy.End && q.last
}

// clusterFault is one of a pull, or of an action if that is named.
type clusterFault struct {
	faultproxy.Fault
	action string
}

func clusterFaults() []*clusterFault {
	const short = 30 * time.Millisecond
	list := []*clusterFault{
		{faultproxy.Fault{Kind: faultproxy.Delay, Place: faultproxy.Request, For: short}, flightproto.ActionStart},
		{faultproxy.Fault{Kind: faultproxy.Reset, Place: faultproxy.Request}, flightproto.ActionStart},
		{faultproxy.Fault{Kind: faultproxy.Duplicate, Place: faultproxy.Request}, flightproto.ActionStart},
		{faultproxy.Fault{Kind: faultproxy.Drop, Place: faultproxy.Response}, flightproto.ActionStart},
		{faultproxy.Fault{Kind: faultproxy.Duplicate, Place: faultproxy.Request}, ""},
		{faultproxy.Fault{Kind: faultproxy.Delay, Place: faultproxy.Response, For: short}, ""},
		{faultproxy.Fault{Kind: faultproxy.Drop, Place: faultproxy.End}, ""},
		{faultproxy.Fault{Kind: faultproxy.Reset, Place: faultproxy.End}, ""},
	}
	for n := range 2 {
		for _, kind := range []faultproxy.Kind{faultproxy.Drop, faultproxy.Truncate, faultproxy.Duplicate, faultproxy.Reset, faultproxy.Finish} {
			list = append(list, &clusterFault{faultproxy.Fault{Kind: kind, Place: faultproxy.Response, Message: n}, ""})
		}
	}
	for _, f := range list {
		f.Match = isPull
		if f.action != "" {
			f.Match = isAction(f.action)
		}
	}
	return list
}

// TestClusterFaults spoils the streams of three worker processes while queries
// that gather, forward, join and sort run: the answer is exact, as it must be where the
// gateway can try again, or an error with a SQLSTATE, and the workers keep nothing.
func TestClusterFaults(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster, proxies := harness.StartFaultyCluster(t)
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, 3) // or all tablets would be on those that there are
	spreadTables(t, c)
	// Short queries and those with one fragment per worker would use pull sessions, which have a test of their own.
	harness.MustExec(t, c, "SET disabled_rules = 'worker_fragments,few_workers'")
	faults := clusterFaults()
	for _, q := range []spoiledQuery{
		{text: "SELECT id, k FROM F", apart: true},
		{text: "SELECT k, count(*), sum(v) FROM F GROUP BY k", apart: true, last: true},
		{text: "SELECT F.id, S.id FROM F FULL JOIN S ON F.id = S.id + 3500"},
		{text: "SELECT id, k FROM F ORDER BY k DESC NULLS LAST, id", apart: true},
	} {
		text := spread(q.text, "cut")
		want, err := sortedRows(harness.Context(t), c, text)
		if err != nil {
			t.Fatal(err)
		}
		fired := 0
		for i, f := range faults {
			at := proxies[i%len(proxies)]
			before := at.Fired()
			at.Arm(&f.Fault)
			got, err := sortedRows(harness.Context(t), c, text)
			at.Arm(nil)
			fired += at.Fired() - before
			what := fmt.Sprintf("%s of %s %d (%s): %s", f.Kind, f.Place, f.Message, f.action, text)
			switch {
			case err == nil && !slices.Equal(got, want):
				t.Errorf("%s: %d rows instead of %d", what, len(got), len(want))
			case err != nil && q.survives(f):
				t.Errorf("%s is not survived: %v", what, err)
			case err != nil && !sqlstateText.MatchString(err.Error()):
				t.Errorf("%s: an error without SQLSTATE: %v", what, err)
			}
		}
		if fired < len(faults)*2/3 {
			t.Errorf("only %d of %d faults happened: %s", fired, len(faults), text)
		}
		loseCancels(t, proxies, func() {
			if got, err := sortedRows(harness.Context(t), c, text); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s with a start and cancels lost: %d rows instead of %d, error %v", text, len(got), len(want), err)
			}
		})
	}
	harness.Watch(t, cluster).Await(harness.Context(t), "the workers keep nothing", func(busy, _ int, memory int64) bool {
		return busy == 0 && memory == 0
	})
}

// loseCancels runs a query of which one worker does not get its fragments. The others may
// have theirs, which nobody will pull, and do not hear the first time that they are to
// drop them.
func loseCancels(t *testing.T, proxies []*faultproxy.Proxy, query func()) {
	t.Helper()
	fired := make([]int, len(proxies))
	for i, p := range proxies {
		f := &faultproxy.Fault{Kind: faultproxy.Reset, Place: faultproxy.Request, Match: isAction(flightproto.ActionCancel)}
		if i == 0 {
			f.Match = isAction(flightproto.ActionStart)
		}
		fired[i] = p.Fired()
		p.Arm(f)
	}
	query()
	harness.Eventually(t, "losing a start and the cancels that follow", func(context.Context) error {
		for i, p := range proxies {
			if p.Fired() == fired[i] {
				return fmt.Errorf("worker %d was not asked", i+1)
			}
		}
		return nil
	})
}

// scannedRows is how many rows the scans of a measured plan have read.
func scannedRows(p *explainPlan) uint64 {
	total := uint64(0)
	var visit func(op *planner.ExplainedOperator)
	visit = func(op *planner.ExplainedOperator) {
		if op.Actual != nil && op.Actual.Scan != nil {
			total += uint64(op.Actual.Scan.Rows)
		}
		for _, input := range op.Inputs {
			visit(input)
		}
	}
	for _, s := range p.Stages {
		visit(s.Root)
	}
	return total
}

// TestLimitsStopTheWorkers asks for few rows of many: the workers do not read the
// rest.
func TestLimitsStopTheWorkers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	c := harness.Dial(t, cluster.Flight)
	const rows = 3_000_000
	harness.Eventually(t, "creating a table", func(ctx context.Context) error {
		_, err := c.Exec(ctx, "CREATE TABLE IF NOT EXISTS wide (id BIGINT, word TEXT) PARTITION BY HASH (id) WITH (tablets = 3, replicas = 1)")
		return err
	})
	longCtx, cancel := context.WithTimeout(t.Context(), 3*harness.Timeout)
	defer cancel()
	if _, err := c.Exec(longCtx, fmt.Sprintf("INSERT INTO wide SELECT n, repeat('x', 40) || n FROM generate_series(1, %d) AS t(n)", rows)); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"SELECT * FROM wide LIMIT 5", "SELECT a.word FROM wide AS a WHERE a.id > 0 LIMIT 1000 OFFSET 10"} {
		x, err := explainJSON(harness.Context(t), c, "EXPLAIN (ANALYZE, FORMAT JSON) "+text)
		if err != nil {
			t.Fatal(err)
		}
		if read := scannedRows(x.Plans[0]); read == 0 || read > rows/4 {
			t.Errorf("%s read %d of %d rows", text, read, rows)
		}
	}
}

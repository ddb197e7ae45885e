package e2e

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/e2e/internal/harness"
	"skein/internal/base/rules"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// hiddenRowsSetup makes tables whose rows of other tenants fail each expression of leakQueries. The table
// visible has only ann's rows.
const hiddenRowsSetup = `CREATE ROLE ann; REVOKE pg_all_access FROM PUBLIC;
	CREATE TABLE all_rows AS SELECT i AS id, 'ann' AS who, i % 5 AS grp, 1 + i % 7 AS amount, (i % 9)::text AS code, 1 AS times,
			'[0-9]' AS pattern, '{"a": 1}' AS doc, i::bigint AS big, repeat('w', 60) || i AS wide FROM generate_series(2, 80, 2) i
		UNION ALL SELECT i, 'bob', i % 5, 0, 'SECRET', 2000000000, '(', '{SECRET', 9223372036854775807, 'SECRET' FROM generate_series(1, 81, 2) i;
	CREATE TABLE visible AS SELECT * FROM all_rows WHERE who = 'ann';
	CREATE TABLE members AS VALUES ('ann', 'ann'), ('bob', 'bob'); ALTER TABLE members RENAME column1 TO login; ALTER TABLE members RENAME column2 TO tenant;
	CREATE TABLE numbers AS SELECT i AS n, 'n' || i % 3 AS label FROM generate_series(0, 40) i;
	CREATE FUNCTION inverse(n int) RETURNS int LANGUAGE sql RETURN 100 / n;
	CREATE VIEW filtered WITH (security_barrier) AS SELECT * FROM all_rows WHERE who = current_user;
	CREATE VIEW joined WITH (security_barrier) AS SELECT r.* FROM all_rows r JOIN members m ON m.tenant = r.who WHERE m.login = current_user`

// leakPolicies are the conditions of the tables that show ann her rows in different ways.
var leakPolicies = map[string]string{
	"by_user":   "who = current_user",
	"by_cast":   "who::bytea = current_user::bytea AND 1 / (1 + id) = 0",
	"by_list":   "who IN (SELECT tenant FROM members WHERE login = current_user)",
	"by_exists": "id < 0 OR EXISTS (SELECT FROM members WHERE login = current_user AND tenant = who)",
	"by_absent": "NOT EXISTS (SELECT FROM members WHERE login <> current_user AND tenant = who)",
	"by_random": "who = current_user OR random() < 0",
}

// leakQueries read the relation @.
var leakQueries = []string{
	"SELECT count(*), min(id), max(big), sum(big) FROM @",
	"SELECT id FROM @ WHERE 35 / amount > 9",
	"SELECT id FROM @ WHERE code::int = 3 AND grp = 2",
	"SELECT id FROM @ WHERE id = 3 AND 1 / amount = 0",
	"SELECT id FROM @ WHERE id = 3 AND grp = 1 / (SELECT min(n) FROM numbers WHERE n > 0)",
	"SELECT id FROM @ WHERE code = 'SECRET' AND CASE WHEN id > 0 THEN grp = 1 / 0 END",
	"SELECT count(*) FROM @ WHERE length(repeat(code, times)) = 1",
	"SELECT count(*) FROM @ WHERE length(repeat(code, times)) = 1 OR grp = 9",
	"SELECT count(*) FROM @ WHERE code ~ pattern AND doc::jsonb ->> 'a' = '1' AND big + 1 > 0 AND inverse(amount) > 0",
	"SELECT count(*) FROM @ t JOIN numbers ON n = t.code::int",
	"SELECT count(*) FROM @ t JOIN numbers ON n = length(repeat(code, times))",
	"SELECT count(*) FROM @ t JOIN numbers ON n = grp AND n < 100 / amount AND length(repeat(code, times)) = 1",
	"SELECT count(*) FROM @ t JOIN numbers ON n = code::int OR n = 100 / amount",
	"SELECT count(*) FROM @ t JOIN numbers ON n = grp WHERE label = 'n1' AND length(repeat(code, times)) = 1 OR label = 'n2' AND code::int = 2",
	"SELECT count(id) FROM numbers LEFT JOIN @ t ON n = code::int AND length(repeat(code, times)) = 1",
	"SELECT count(*) FROM @ t FULL JOIN numbers ON n = 100 / amount",
	"SELECT count(*) FROM @ t LEFT JOIN numbers a ON a.n = code::int JOIN numbers b ON b.n = t.id AND b.n < 9",
	"SELECT count(*) FROM @ a JOIN @ b ON a.code::int = b.code::int AND a.id < b.id",
	"SELECT count(*) FROM @ WHERE code::int IN (SELECT n FROM numbers WHERE n < 3)",
	"SELECT n FROM numbers WHERE n NOT IN (SELECT code::int FROM @)",
	"SELECT n FROM numbers WHERE EXISTS (SELECT FROM @ WHERE code::int = n AND length(repeat(code, times)) = 1)",
	"SELECT n FROM numbers WHERE n > ALL (SELECT 100 / amount FROM @ WHERE amount > -1 AND id = 2 + n)",
	"SELECT n, (SELECT sum(big) FROM @ WHERE grp = n), (SELECT code::int FROM @ WHERE id IN (1, 2, 3) AND grp = n) FROM numbers WHERE n < 5",
	"SELECT n, c FROM numbers, LATERAL (SELECT code::int c FROM @ WHERE id < n ORDER BY id DESC LIMIT 1) l WHERE n < 9",
	"SELECT label, sum(big), max(length(repeat(code, times))) FROM @ JOIN numbers ON n = grp GROUP BY label",
	"SELECT grp, count(DISTINCT code::int) FROM @ GROUP BY grp HAVING 100 / min(amount) > 0",
	"SELECT * FROM (SELECT amount, count(*) FROM @ GROUP BY amount) g WHERE 7 / amount = 1",
	"SELECT id, 100 / amount FROM @ ORDER BY 2, id LIMIT 3",
	"SELECT id, wide FROM @ JOIN numbers ON n = grp WHERE replace(code, '1', '2') <> '' ORDER BY id DESC LIMIT 3",
	"SELECT id FROM (SELECT id, amount, sum(big) OVER (PARTITION BY amount) s FROM @) w WHERE 7 / amount = 1 AND s > 0",
	"WITH c AS (SELECT id, code, amount, grp FROM @ JOIN numbers ON n = grp) SELECT count(*) FROM c a, c b WHERE a.id = b.id AND a.code::int = 1 AND 9 / b.amount > 0",
	"SELECT (SELECT sum(code::int) FROM @), (SELECT count(*) FROM @), (SELECT max(100 / amount) FROM @)",
	"SELECT count(*) FROM (SELECT code FROM @ UNION ALL SELECT n::text FROM numbers) u WHERE code::int = 1",
	"SELECT count(*) FROM @, generate_series(1, 3 / amount)",
	"WITH RECURSIVE r (n) AS (SELECT 2 UNION SELECT n + 2 + 0 * code::int FROM r JOIN @ ON id <= n + 1 AND id >= n) SELECT max(n) FROM r",
}

// checkNoLeaks compares each query on each guarded relation with that on the visible rows. Without each of some
// rules, it repeats one in so many of those comparisons.
func checkNoLeaks(t *testing.T, address string, without []rules.Rule, oneIn int) {
	c := harness.Dial(t, address)
	harness.MustExec(t, c, hiddenRowsSetup)
	relations := []string{"filtered", "joined"}
	for _, table := range slices.Sorted(maps.Keys(leakPolicies)) {
		harness.MustExec(t, c, fmt.Sprintf(`CREATE TABLE %[1]s (LIKE all_rows, PRIMARY KEY (id)) WITH (tablets = 3); INSERT INTO %[1]s TABLE all_rows;
			CREATE INDEX ON %[1]s (grp); ALTER TABLE %[1]s ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON %[1]s USING (%[2]s)`, table, leakPolicies[table]))
		relations = append(relations, table)
	}
	harness.MustExec(t, c, "GRANT SELECT ON visible, members, numbers, "+strings.Join(relations, ", ")+" TO ann; ANALYZE")
	harness.MustExec(t, c, "SET ROLE ann")
	rows := func(query, relation string) ([]string, error) {
		got, err := harness.Query(harness.Context(t), c, strings.ReplaceAll(query, "@", relation))
		slices.Sort(got)
		return got, err
	}
	for i, query := range leakQueries {
		want, err := rows(query, "visible")
		if err != nil {
			t.Fatalf("%s: %v", query, err)
		}
		compare := func(relation, plan string) {
			if got, err := rows(query, relation); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s\non %s %s: %v, error %v, want %v", query, relation, plan, got, err, want)
			}
		}
		for at, relation := range relations {
			compare(relation, "with all rules")
			for k, rule := range without {
				if (i*len(relations)+at+i+k)%oneIn == 0 {
					harness.MustExec(t, c, "SET disabled_rules = "+rule.String())
					compare(relation, "without "+rule.String())
				}
			}
			harness.MustExec(t, c, "RESET disabled_rules")
		}
	}
}

func TestNoExpressionSeesAHiddenRow(t *testing.T) {
	t.Parallel()
	checkNoLeaks(t, startSuiteDev(t), nil, 1)
}

func TestNoExpressionSeesAHiddenRowInAnyPlan(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	harness.ShrinkThresholds(t)
	t.Run("node", func(t *testing.T) { checkNoLeaks(t, startSuiteDev(t), rules.All(), 4) })
	t.Run("cluster", func(t *testing.T) { checkNoLeaks(t, startSuiteCluster(t), rules.All(), 64) })
}

func TestAPolicyPlansLikeItsCondition(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, startSuiteDev(t))
	harness.MustExec(t, c, `CREATE ROLE ann; CREATE SCHEMA guarded; CREATE SCHEMA open;
		CREATE TABLE guarded.t (tenant text, id int, v int, PRIMARY KEY (tenant, id)) PARTITION BY HASH (tenant) WITH (tablets = 4);
		CREATE TABLE open.t (tenant text, id int, v int, PRIMARY KEY (tenant, id)) PARTITION BY HASH (tenant) WITH (tablets = 4);
		CREATE TABLE u (tenant text, w int) PARTITION BY HASH (tenant) WITH (tablets = 4);
		ALTER TABLE guarded.t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON guarded.t USING (tenant = current_user)`)
	harness.MustExec(t, c, "SET ROLE ann")
	places := regexp.MustCompile(`(guarded|open)\.|(on tablet) \d+`) // "on tablets" stays, and differs.
	plan := func(query string) string {
		lines, err := harness.Query(harness.Context(t), c, "EXPLAIN (COSTS off) "+query)
		harness.NoError(t, err)
		return places.ReplaceAllString(strings.Join(lines, "\n"), "$2")
	}
	for _, query := range []string{
		"SELECT v FROM %s.t WHERE %s id = 7",
		"SELECT id %% 10, sum(v) FROM %s.t WHERE %s 100 / v > 1 GROUP BY 1",
		"SELECT sum(w) FROM %s.t JOIN u USING (tenant) WHERE %s v > 0",
		"SELECT sum(w) FROM %s.t LEFT JOIN u USING (tenant) WHERE %s v > 0",
	} {
		got, want := plan(fmt.Sprintf(query, "guarded", "")), plan(fmt.Sprintf(query, "open", "t.tenant = current_user AND"))
		if got != want || strings.Contains(got, "on tablets") {
			t.Errorf("%s under a policy:\n%s\nwritten out:\n%s", query, got, want)
		}
	}
}

func TestPlannedQueriesFollowThePolicies(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "CREATE ROLE team; GRANT USAGE ON SCHEMA s TO bob; GRANT SELECT ON s.t TO bob")
	prepared, err := g.flight.Prepare(g.ctx, "SELECT id FROM s.t")
	harness.NoError(t, err)
	ways := map[string]func() (*flight.FlightInfo, error){
		"statement": func() (*flight.FlightInfo, error) { return g.flight.Execute(g.ctx, "SELECT id FROM s.t") },
		"prepared":  func() (*flight.FlightInfo, error) { return prepared.Execute(g.ctx) },
		"path": func() (*flight.FlightInfo, error) {
			return g.flight.Client.GetFlightInfo(g.ctx, &flight.FlightDescriptor{Type: flight.DescriptorPATH, Path: []string{"s", "t"}})
		},
	}
	for _, step := range []struct {
		change string
		rows   int64
	}{
		{"ALTER TABLE s.t ENABLE ROW LEVEL SECURITY", 0},
		{"CREATE POLICY p ON s.t USING (id <= 10); CREATE POLICY q ON s.t AS RESTRICTIVE TO team USING (id <= 3)", 10},
		{"ALTER POLICY p ON s.t USING (id <= 5)", 5},
		{"GRANT team TO bob", 3},
		{"ALTER ROLE bob BYPASSRLS", 50},
		{"ALTER ROLE bob NOBYPASSRLS", 3},
	} {
		planned := map[string]*flight.FlightInfo{}
		for way, plan := range ways {
			planned[way], err = plan()
			harness.NoError(t, err)
		}
		var direct *flight.FlightInfo
		if step.rows != 10 { // A query that the default denies has nothing for a worker.
			direct, err = g.planDirect()
			harness.NoError(t, err)
		}
		harness.MustExec(t, g.ann, step.change)
		for way, info := range planned {
			if rows, err := fetched(g.ctx, g.flight, info); err != nil || rows != step.rows {
				t.Errorf("%s, fetched after %s: %d rows, error %v", way, step.change, rows, err)
			}
		}
		if direct == nil {
			continue
		}
		if _, err := fetchAllDirect(g.ctx, t, direct); !isDenied(err) {
			t.Errorf("direct endpoints, fetched after %s: %v", step.change, err)
		}
	}
	direct, err := g.planDirect()
	harness.NoError(t, err)
	if rows, err := fetchAllDirect(g.ctx, t, direct); err != nil || fmt.Sprint(rows) != "[1 2 3]" {
		t.Errorf("direct endpoints: %v, error %v", rows, err)
	}

	harness.MustExec(t, g.ann, "CREATE VIEW v AS TABLE s.t; GRANT SELECT ON v TO bob")
	info, err := g.flight.Execute(g.ctx, "TABLE v")
	harness.NoError(t, err)
	harness.MustExec(t, g.ann, "ALTER VIEW v SET (security_invoker)")
	if rows, err := fetched(g.ctx, g.flight, info); err != nil || rows != 3 {
		t.Errorf("a view, fetched after it has become an invoker view: %d rows, error %v", rows, err)
	}
}

func TestFeedObeysPolicies(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, `GRANT USAGE ON SCHEMA s TO bob; GRANT SELECT ON s.t TO bob; UPDATE s.t SET v = 'bob' WHERE id <= 3;
		ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON s.t USING (v = current_user)`)
	copied, r := mustFollow(t, g.bob, client.Feed{Table: "s.t", Copy: true})
	harness.MustExec(t, g.ann, "UPDATE s.t SET v = CASE v WHEN 'bob' THEN 'gone' ELSE 'bob' END WHERE id IN (3, 4); DELETE FROM s.t WHERE id IN (1, 9)")
	for rows, _, _ := copied.state(); fmt.Sprint(rows) != "[2,bob 4,bob]"; rows, _, _ = copied.state() {
		if slices.ContainsFunc(rows, func(row string) bool { return !strings.HasSuffix(row, ",bob") }) {
			t.Fatalf("the copy has %v", rows)
		}
		harness.NoError(t, copied.apply(r))
	}
	harness.MustExec(t, g.ann, "ALTER POLICY own ON s.t USING (id = 2)")
	copied.expectEnd(t, r, "55000", "row-level security")
}

// Storage fills the place of a NULL with the value of the row before it.
func TestNoHiddenValueLiesUnderANull(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, `CREATE TABLE pay AS SELECT i AS id, CASE WHEN i % 2 = 0 THEN 1000000 + i END::bigint AS amount FROM generate_series(1, 40000) i;
		GRANT SELECT ON pay TO bob; ALTER TABLE pay ENABLE ROW LEVEL SECURITY; CREATE POLICY odd ON pay USING (id % 2 = 1)`)
	for _, query := range []string{"SELECT amount FROM pay", "SELECT amount FROM pay WHERE id = 7", "SELECT amount + 1 FROM pay ORDER BY id"} {
		info, err := g.flight.Execute(g.ctx, query)
		harness.NoError(t, err)
		r, err := g.flight.DoGet(g.ctx, info.Endpoint[0].Ticket)
		harness.NoError(t, err)
		for r.Next() {
			if values := r.RecordBatch().Column(0).(*array.Int64).Int64Values(); slices.Max(values) != 0 {
				t.Fatalf("%s sends %d under a NULL", query, slices.Max(values))
			}
		}
		harness.NoError(t, r.Err())
		r.Release()
	}
}

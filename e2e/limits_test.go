package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// nestedSQL puts inner in place of the @ of a pattern, depth times.
func nestedSQL(pattern, inner string, depth int) string {
	for range depth {
		inner = strings.ReplaceAll(pattern, "@", inner)
	}
	return inner
}

// repeatedSQL joins n copies of a pattern, with # counting from 1 and ~ from 0.
func repeatedSQL(pattern, separator string, n int) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.ReplaceAll(strings.ReplaceAll(pattern, "#", strconv.Itoa(i+1)), "~", strconv.Itoa(i))
	}
	return strings.Join(parts, separator)
}

// The nested statements here would not finish if each level doubled the work.
func TestLargeStatements(t *testing.T) {
	testtier.Long(t)
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	harness.MustExec(t, c, "CREATE TABLE t (a bigint PRIMARY KEY) PARTITION BY HASH (a) WITH (tablets = 2)")
	harness.MustExec(t, c, "INSERT INTO t SELECT * FROM generate_series(1, 10)")
	const depth = 40
	const step = "CASE WHEN a > 5 THEN a - 1 ELSE a END a"
	chain := func(body string) string {
		return fmt.Sprintf("WITH c0 AS (SELECT a FROM t), %s SELECT sum(a) FROM c%d WHERE a > 3", repeatedSQL("c# AS ("+body+")", ", ", depth), depth)
	}
	sum := func(pattern string) string { return "SELECT sum(" + nestedSQL(pattern, "a", depth) + ") FROM t" }
	from := func(pattern, inner string) string {
		return "SELECT sum(a) FROM (" + nestedSQL(pattern, inner, depth) + ") x"
	}
	correlated := func(inner string) string {
		return "SELECT sum((" + from("SELECT "+step+" FROM (@) x", inner) + ")) FROM t o"
	}
	list := func(pattern string, n int) string { return repeatedSQL(pattern, ", ", n) }
	between := nestedSQL("(@ BETWEEN 1 AND 3)::int", "a", depth)
	var pivot []string
	for i := range 24 {
		pivot = append(pivot, "SELECT "+strings.Repeat("NULL, ", i)+"a"+strings.Repeat(", NULL", 23-i)+" FROM t")
	}
	for name, test := range map[string]struct{ sql, want string }{
		"chained CASE":         {chain("SELECT " + step + " FROM c~"), "34"},
		"chained filters":      {chain("SELECT " + step + " FROM c~ WHERE a <> -#"), "34"},
		"chained long sums":    {chain("SELECT a" + strings.Repeat(" + 1", 150) + " a FROM c~"), "60055"},
		"CTE joined to itself": {chain("SELECT x.a FROM c~ x JOIN c~ y USING (a)"), "49"},
		"CTE in two branches":  {chain("SELECT a FROM c~ WHERE a % # = 0 UNION ALL SELECT a FROM c~ WHERE a % # <> 0"), "49"},
		"NULLIF":               {sum("coalesce(nullif(@, 1::bigint), 2)"), "56"},
		"NULLIF of two types":  {sum("coalesce(nullif(@, 1), 2)"), "56"},
		"simple CASE":          {sum("CASE @ WHEN 1 THEN 2 WHEN 2 THEN 1 WHEN 0 THEN a / 0 END"), "3"},
		"SYMMETRIC":            {sum("(1 BETWEEN SYMMETRIC @ AND 0)::int"), "10"},
		"IN":                   {sum("(@ IN (1, a - 20, 2))::int"), "2"},
		"ANY":                  {sum("(@ > ANY (ARRAY[0, a]))::int"), "10"},
		"row order":            {sum("((@, a) > (1, 4))::int"), "6"},
		"row IN":               {sum("((@, a) IN ((1, 1), (2, 2), (1, 2)))::int"), "2"},
		"subquery operand":     {sum("((SELECT @) BETWEEN 1 AND 3)::int"), "3"},
		"BETWEEN as a key":     {"SELECT " + between + ", count(*) FROM t GROUP BY " + between + " ORDER BY 1", "0,7 1,3"},
		"BETWEEN over keys":    {"SELECT " + between + " FROM t WHERE a = 2 GROUP BY a, 0 + 0", "1"},
		"constant operand":     {"SELECT " + nestedSQL("CASE @ WHEN 1 THEN 2 WHEN 2 THEN 1 END", "1", depth), "1"},
		"wide rows":            {"SELECT count(v), sum(v::int) FROM (SELECT (" + list("a", 3000) + ", nullif(a, 1), 0) <= (" + list("a", 3000) + ", 4, 0) v FROM t) x", "9,3"},
		"nested ROLLUP":        {from("SELECT a FROM (@) x GROUP BY ROLLUP (a)", "SELECT a FROM t"), "55"},
		"nested ALL":           {from("SELECT a FROM t WHERE a >= ALL (SELECT nullif(a, 0) FROM (@) x)", "SELECT a FROM t"), "10"},
		"correlated filter":    {correlated("SELECT a FROM t WHERE a = o.a"), "40"},
		"correlated output":    {correlated("SELECT o.a"), "40"},
		"sibling subqueries":   {"SELECT sum((SELECT " + repeatedSQL("(SELECT count(*) FROM t WHERE a < x.a)", " + ", 20) + " FROM t x WHERE x.a = o.a)) FROM t o", "900"},
		"sibling conditions":   {"SELECT sum((SELECT count(*) FROM t x WHERE x.a <= o.a AND " + repeatedSQL("22 - # > (SELECT count(*) FROM t WHERE a < x.a)", " AND ", 20) + ")) FROM t o", "19"},
		"untyped NULLs":        {"SELECT count(*) FROM (" + strings.Join(pivot, " UNION ALL ") + ") x", "240"},
		"CUBE":                 {"SELECT count(*), sum(g) FROM (SELECT grouping(" + list("a + #", 12) + ") g FROM t GROUP BY CUBE (" + list("a + #", 12) + ")) x", "40951,83828745"},
		"empty sets":           {"SELECT sum(n) FROM (SELECT count(*) n FROM t GROUP BY GROUPING SETS (" + list("()", 4096) + ")) x", "40960"},
		"chain join":           {"SELECT count(*) FROM t t0 " + repeatedSQL("JOIN t t# ON t#.a = t~.a", " ", 70), "10"},
		"star join":            {"SELECT count(*) FROM " + list("t t#", 70) + ", t t0 WHERE " + repeatedSQL("t#.a = t0.a", " AND ", 70), "10"},
		"comma join":           {"SELECT count(*) FROM t x0, " + list("t x#", 65) + ", " + list("t y#", 65) + " WHERE " + repeatedSQL("x~.a = y#.a AND y#.a = x#.a AND x~.a + x#.a > 2", " AND ", 65), "9"},
	} {
		t.Run(name, func(t *testing.T) {
			rows, err := harness.Query(harness.Context(t), c, test.sql)
			if got := strings.Join(rows, " "); err != nil || got != test.want {
				t.Errorf("got %q, %v; want %q", got, err, test.want)
			}
		})
	}
	wide := func(doublings int) string { return nestedSQL("(SELECT *, * FROM @) x", "t", doublings) }
	for message, sql := range map[string]string{
		"bytes":              "SELECT 1" + strings.Repeat(" ", 64<<20),
		"nested too deeply":  "SELECT " + strings.Repeat("(", 100_000),
		"65535":              "SELECT " + list("?", 65_536),
		"512 times":          "SELECT 1 FROM " + list("t t#", 513),
		"65536 columns":      "SELECT 1 FROM " + wide(depth),
		"different windows":  "SELECT " + list("rank() OVER (ORDER BY a + #)", 2049) + " FROM t",
		"12 elements":        "SELECT 1 FROM t GROUP BY CUBE (" + list("a", 13) + ")",
		"4096 grouping sets": "SELECT 1 FROM t GROUP BY GROUPING SETS (" + list("CUBE ("+list("a", 12)+")", 1000) + ")",
		"sets times":         "SELECT 1 FROM t GROUP BY ROLLUP (" + list("a + #", 4000) + ")",
		"31 arguments":       "SELECT grouping(" + list("a", 32) + ") FROM t GROUP BY a",
		"2^40":               "SELECT * FROM generate_series(0, 2000000000000)",
		"32768 operators":    "SELECT (" + from("SELECT a FROM (@) x GROUP BY ROLLUP (a) HAVING mode() WITHIN GROUP (ORDER BY a) > 0", "SELECT o.a") + ") FROM t o",
		"operators deep":     "SELECT " + nestedSQL("(("+list("a", 31)+", @) < ("+list("1", 32)+"))::int", "a", 70) + " FROM t",
		"limit is 1600":      "CREATE TABLE w (" + list("c# int", 1601) + ")",
	} {
		t.Run(message, func(t *testing.T) {
			_, err := harness.Query(harness.Context(t), c, sql)
			if sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded || !strings.Contains(err.Error(), message) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestWriteRefusedForItsHandleIsNotStored(t *testing.T) {
	testtier.LongSequential(t) // It opens 10,000 results.
	address := harness.StartDev(t, t.TempDir()).Flight
	c, ctx := harness.Dial(t, address), harness.Context(t)
	harness.MustExec(t, c, "CREATE TABLE t (a int); CREATE SEQUENCE s")
	raw, err := flightsql.NewClient(address, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	var last *flight.FlightInfo
	for range 10_000 { // Only a ticket that is not self-contained takes a place.
		if last, err = raw.Execute(ctx, "SELECT currval('s')"); err != nil {
			t.Fatal(err)
		}
	}
	prepared, err := raw.Prepare(ctx, "INSERT INTO t VALUES (1) RETURNING a")
	if err != nil {
		t.Fatal(err)
	}
	_, first := prepared.Execute(ctx)
	_, second := raw.Execute(ctx, "INSERT INTO t VALUES (2)")
	for _, err := range []error{first, second} {
		if sqlstate.CodeOf(flightproto.FromStatus(err)) != sqlstate.TooManyRequests {
			t.Fatalf("got %v, want 53400", err)
		}
	}
	if _, err := raw.CancelFlightInfo(ctx, &flight.CancelFlightInfoRequest{Info: last}); err != nil {
		t.Fatal(err)
	}
	// A failed write gives the one free place back.
	if _, err := raw.Execute(ctx, "INSERT INTO t VALUES (1 / 0)"); err == nil {
		t.Fatal("the division by zero succeeded")
	}
	if rows, err := harness.Query(ctx, c, "SELECT count(*) FROM t"); err != nil || rows[0] != "0" {
		t.Errorf("stored rows: %v, %v", rows, err)
	}
}

package parse

import "testing"

// FormatExpr compares the trees itself, so success means that the meaning is kept.
func TestFormatExprKeepsTheMeaning(t *testing.T) {
	for _, expr := range []string{
		`now()`, `(a + b) * -c`, `-(-a)`, `a - -1`, `(-1)::text`, `(a IS NULL) <> (b IS NULL)`, `(a AND b) IS TRUE`, `(a OR b) IS NULL`,
		`a AND (b AND c)`, `NOT (a OR b)`, `(a > 0) IN (b, c)`, `(a OR b) IS DISTINCT FROM (c OR d)`, `a NOT BETWEEN SYMMETRIC 1 AND b + 1`,
		`(a + b) AT TIME ZONE 'utc'`, `(a AT TIME ZONE 'utc')::date`, `(a IS NULL)::int + (b IS NULL)::int = 1`, `a ~* '^\w+''$'`,
		`a LIKE 'x!%' ESCAPE '!'`, `a SIMILAR TO 'x%'`, `a NOT ILIKE ANY (ARRAY['a'])`, `a::text = ANY ((ARRAY['x'::character varying])::text[])`,
		`(ARRAY[1, 2])[a]`, `(s).f`, `a[1:2]`, `(a, b) < (1, 2)`, `(j ->> 'a')::numeric(8,2)`, `j ? 'a'`, `j IS JSON`, `"Select" || "order"`,
		`CASE a WHEN 1 THEN coalesce(b, 0) ELSE nullif(c, 0) END`, `greatest(a, 1e3)`, `extract(year FROM a)`, `trim(a)`, `trim(leading 'x' FROM a)`,
		`substring(a FROM 1 FOR 2)`, `substring(a FOR 2)`, `substring(a, 1, 2)`, `position('@' IN a)`, `overlay(a PLACING 'x' FROM 2)`, `left(a, 1)`,
		`now() + interval '1 day'`, `interval '1' day`, `date '2020-01-01'`, `timestamp '2020-01-01'`, `a::timestamptz`, `a::float`, `a::float8`,
		`'t'::boolean`, `'x'::char(2)`, `a::double`, `current_timestamp(0)`, `make_interval(days => a)`, `TRY_CAST(a AS int)`, `(a, b) OVERLAPS (c, d)`,
	} {
		statements, err := Parse("SELECT " + expr)
		if err == nil {
			_, err = FormatExpr(statements[0].Tree.GetSelectStmt().TargetList[0].GetResTarget().Val)
		}
		if err != nil {
			t.Errorf("%s: %v", expr, err)
		}
	}
}

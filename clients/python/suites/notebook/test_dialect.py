"""The edge cases of skein.dialect = duckdb, with DuckDB as the oracle."""

import pytest
from oracle import check_query_and_view

import skein

SETUP = r"""
CREATE TABLE t (id int, n int, x float8, s text, l int[], ll int[][], ts timestamp, doc json, b boolean);
INSERT INTO t VALUES
    (1, -2, 2.5, 'héllo', [1, 2, 3], [[1, 2], [3]], '2024-01-31 10:20:30.7', '{"a":{"b":[1,2]}}', true),
    (2, 0, -3, '2.5', [], [[4]], '1969-03-03 23:00:00', '{"a":"x"}', false),
    (3, 15, 1e20, 'a\b', [NULL, 7], [], '2000-02-29', '[5]', true),
    (4, -6, -0.5, '$.a', [-1], [[5], NULL], '2000-01-01', '{"a":1}', true),
    (5, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)
"""

EXPRESSIONS = r"""
rank() OVER (ORDER BY x DESC); rank() OVER (ORDER BY x DESC NULLS FIRST); (SELECT list(n ORDER BY n DESC) FROM t)
l[-1]; l[n]; l[0]; l[:-2]; l[-2:]; l[2:n]; ll[-1][-1]; ll[1][2:]; ll[1:1][1]; ([s, s])[1][-1]
substr(s, n); substr(s, n, 2); substr(s, 4, n); substring(s FROM -2 FOR -2); substr(s, length(s) - 1)
s LIKE 'a\b'; s NOT ILIKE s; s LIKE '2\.%' ESCAPE '\'; s SIMILAR TO 'h.*'; s NOT SIMILAR TO '[0-9.]+'
regexp_matches(s, 'l+'); regexp_matches(s, 'H', 'i'); string_split_regex(s, 'l+'); sha256(s); hex(n)
format('{} {} {}%', s, x, b); format('{1}{0}{{}}', n, s); format('{:,.2f}', x); format('{:,}', n * 1000)
format('{:03d}|{:>7}|{:<4}|{:7}|{:4}', n, s, n, s, n); format('{}', 1.50); format('plain'); format('{:x}', id * 9)
x::text; x || '%'; n || n; concat(s, x, b); concat_ws('-', x, b); b::double; '-inf'::double::text
TRY_CAST(s AS int); TRY_CAST('1e2' AS int); TRY_CAST('99999.0' AS smallint); TRY_CAST(NULL AS int)
round(x); round(n); round(n, -1); trunc(n); sign(x); round(x::real)::double; round(n) // 2
date_part('year', ts); extract(second FROM ts); extract(epoch FROM ts); date_part('millisecond', ts)
date_part('hour', ts::date); date_add(ts::date, n); date_add(ts, INTERVAL 1 MONTH); date_part('year', 'infinity'::date)
doc->>'$.a.b[1]'; doc->'$.a'; doc->>'/a/b/0'; doc->>s; doc->'a'->>'b'; doc->>0; doc::text->>'a'; '{"a":1}'->>'a'
typeof(l); typeof(ts); typeof(doc); typeof({'a': x, 'B c': s}); typeof(1.5); typeof('a')
generate_series(1, n); generate_series(2); generate_series(1, n, -3); generate_series(ts, ts + INTERVAL 1 DAY, INTERVAL 1 DAY)
[v + n FOR v IN l]; [v FOR v IN l IF v > id]; [s FOR v IN l]; [1 FOR v IN l]; [n * 2 FOR n IN l][-1]
[[w + len(v) + id FOR w IN v] FOR v IN ll]; [[v + 1 FOR v IN v] FOR v IN ll]; [v.a FOR v IN [{'a': n}]]
list_filter(l, lambda v: v IN (1, 7)); list_transform(l, lambda V: CASE WHEN n <> 0 THEN v // n END)
l.list_transform(lambda v: list_contains(l, v + 1)); list_transform([1, 2], lambda v: v + n); [range(v) FOR v IN l]
[abs(v * 2) + 1 FOR v IN l] || [abs(v * 2) + 2 FOR v IN ll[1]]; [substr(s, v - 3) FOR v IN l]
(SELECT list_sum([v * t.id FOR v IN u.l]) FROM t u WHERE u.id = 1)::int; [upper(v) || upper(v) FOR v IN [s, 'a']]
"""

QUERIES = [
    *(
        f"SELECT id, {e} AS result FROM t"
        for line in EXPRESSIONS.strip().splitlines()
        for e in line.split("; ")
    ),
    "SELECT id, ts + INTERVAL '7' DAYS FROM t",
    "SELECT id, unnest(ll) AS v FROM t",
    "SELECT id, unnest(ll, recursive := true) AS v FROM t",
    "SELECT id, unnest({'a': n, 'b': {'c': s}}) FROM t",
    "SELECT id, unnest([{'a': n, 'b': {'c': s}}], recursive := true) FROM t",
    "SELECT unnest(generate_series(1, 3)) AS v",
    "SELECT id, v FROM t, unnest(ll) u(v)",
    "FROM generate_series(2)",
    "SELECT b, [v + b::int FOR v IN list(id ORDER BY id)] AS v FROM t GROUP BY b",
    "SELECT [v + id FOR v IN l] AS w, count(*) AS n FROM t GROUP BY ALL",
    "SELECT substr(s, -1) AS c, date_part('year', ts) AS y FROM t GROUP BY substr(s, -1), date_part('year', ts)",
    "SELECT sum(list_sum([v + range FOR v IN range(range % 9) IF v <> 2]))::bigint AS n FROM range(100000)",
    "SELECT t.id FROM t JOIN t u ON len([v FOR v IN t.l IF v > u.id]) > 0",
    "SELECT col1 FROM (VALUES (1, 2))",
    *(
        f"FROM (SELECT s, n FROM t) {kind} JOIN (VALUES (1, 0), (2, 9)) u(k, n) USING (n)"
        for kind in ("", "RIGHT", "FULL")
    ),
    "FROM (DESCRIBE t)",
]


@pytest.mark.parametrize("query", QUERIES)
def test_query_and_its_view_agree(engines, query):
    check_query_and_view(engines, query)


@pytest.mark.parametrize(
    ("statement", "advice"),
    [
        ("SELECT rowid FROM t", "row_number"),
        ("FROM 'df'", "write FROM df"),
        ("INSTALL spatial", "built in"),
        ("EXPORT DATABASE 'copy'", "skein backup"),
        ('FROM "a.csv"', "single quotes"),
        ("SELECT histogram(n, [0, 10]) FROM t", "GROUP BY"),
        ("SELECT format(s, 1) FROM t", "printf"),
        ("SELECT format('{:^9}', 1)", "printf"),
        ("SELECT list_transform(l, v -> v + 1) FROM t", "lambda x:"),
        ("SELECT [random() FOR v IN l] FROM t", "subquery"),
    ],
)
def test_refusal_says_what_to_write(engines, statement, advice):
    _, con = engines
    with pytest.raises(skein.Error, match=advice):
        con.execute(statement).fetchall()

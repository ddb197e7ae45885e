"""A query means the same after SQLGlot has parsed and written it."""

import pytest
import sqlglot
from sqlglot.optimizer.scope import traverse_scope

from skein.sqlglot import Skein

TABLE = "WITH t (n, s, v) AS (VALUES (1, 'a', 10), (2, '7', NULL), (3, 'a', 30)) "


@pytest.mark.parametrize(
    "query",
    [
        "SELECT lag(v IGNORE NULLS) OVER w, lead(v) IGNORE NULLS OVER w FROM t WINDOW w AS (ORDER BY n)",
        "SELECT a.n, b.n FROM t a ASOF LEFT JOIN t b ON a.s = b.s AND a.n > b.n",
        "SELECT n FROM t QUALIFY row_number() OVER (PARTITION BY s ORDER BY n) = 1",
        "SELECT * EXCLUDE (s) REPLACE (n + 1 AS n) FROM t",
        "SELECT * FROM t PIVOT (sum(v) FOR s IN ('a', '7'))",
        "SELECT * FROM t UNPIVOT (x FOR k IN (n, v))",
        "SELECT n FROM t UNION ALL BY NAME SELECT s, n FROM t",
        "FROM t",
        "SELECT [n, v], {'A b': n}, struct_pack(a := n), string_to_array(s, ',')[1] FROM t",
        "SELECT try_cast(s AS int), n / 2, log2(n), round(n / 3e0::float8, 12) FROM t",
        "SELECT s, median(n), arg_max(n, v), count_if(v > 10), count() FROM t GROUP BY ALL",
        "SELECT string_agg(DISTINCT s, ',' ORDER BY s), first(n ORDER BY v DESC) FROM t",
        "SELECT date_diff('month', DATE '2024-01-31', DATE '2024-01-31' + INTERVAL 7 DAY)",
        "SELECT strftime(DATE '2024-01-31', '%d %b'), to_char(1234.5, '9G999D0')",
        "SELECT s NOT LIKE ALL (ARRAY['a', 'b']), s NOT ILIKE ANY (ARRAY['a', 'b']) FROM t",
        "SELECT (n, v) IS NOT NULL, NOT (n, v) IS NULL FROM t",
        "SELECT j -> n, j ->> -1, j -> 0, json_extract(j, '$[1]') FROM t, to_jsonb(ARRAY[4, 5]) j",
        "SELECT * FROM range(1, 4)",
        "SELECT [n, v][-1], [1, 2, 3][:-2], (ARRAY[n])[-1], [[n], []], ARRAY[[n]] FROM t",
        "SELECT list[2] FROM (SELECT ARRAY[4, 5] AS list) AS l",
        "SELECT ARRAY(SELECT n FROM t UNION SELECT 7 ORDER BY 1)",
        """SELECT j ->> '', j ->> n::text, j #>> '{1}'::text[], j -> 'a' ->> '0' || 'x'
            FROM t, (SELECT '{"": 0, "1": 5, "a": {"0": 6}}'::jsonb AS j) AS d""",
        "SELECT j @? '$[1]', j @@ '$[0] > 1', s ^@ 'a' FROM t, jsonb_build_array(n) j",
        """SELECT json_value(j, '$[$i]' PASSING n - 1 AS i, s AS "S" RETURNING int DEFAULT -v ON EMPTY),
            json_query(j, '$[*]' WITH CONDITIONAL WRAPPER), json_exists(j, 'strict $.a' TRUE ON ERROR)
            FROM t, to_jsonb(ARRAY[4, 5]) j""",
        """SELECT INTERVAL (n + 1) MONTH, INTERVAL '1.5' DAY, INTERVAL '1.5 day',
            INTERVAL '1 2' DAY TO HOUR, INTERVAL '1 day' + 2 * INTERVAL '1 hour' FROM t""",
        "SELECT DATE '2024-1-31'::text, TIMESTAMP '2024-01-31 10:00'::date",
        "SELECT sum(n) OVER (ORDER BY s GROUPS 1 PRECEDING) FROM t",
    ],
)
def test_round_trip(connection, query):
    def rows(sql):
        with connection.execute(sql) as cursor:
            return sorted(map(repr, cursor.fetchall()))

    (written,) = sqlglot.transpile(TABLE + query, read=Skein)
    assert rows(written) == rows(TABLE + query), written


def test_operands_stay_visible_to_the_checks_of_superset():
    query = """SELECT INTERVAL (SELECT n FROM a) DAY, j -> (SELECT n FROM b), j @? (SELECT n FROM c),
        json_value(j, '$' DEFAULT (SELECT n FROM d) ON EMPTY)"""
    tables = sqlglot.parse_one(query, read=Skein).find_all(sqlglot.exp.Table)
    assert sorted(table.name for table in tables) == ["a", "b", "c", "d"]


@pytest.mark.parametrize(
    "query",
    [
        "PIVOT w ON k USING sum(v)",
        "PIVOT w AS x ON x.k USING sum(v) GROUP BY n ORDER BY n DESC LIMIT 5",
        "WITH u AS (FROM w) PIVOT u ON k",
        "FROM (PIVOT (FROM w) ON k IN (0, 1) USING sum(v)) AS p",
        "UNPIVOT w ON k, v INTO NAME a VALUE b",
        "SUMMARIZE w",
        "SUMMARIZE SELECT *, 1 AS summarize FROM w LIMIT 4",
        "FROM (SUMMARIZE TABLE w) AS s",
        "FROM w SELECT n",
        "TABLE w ORDER BY n",
        "TABLE w UNION ALL TABLE w",
    ],
)
def test_superset_can_limit_a_query_and_find_its_tables(connection, query):
    connection.execute("CREATE TABLE w AS SELECT range n, n % 2 k, 1 v FROM range(9)")
    parsed = sqlglot.parse_one(query, read=Skein)
    sources = (s for scope in traverse_scope(parsed) for s in scope.sources.values())
    assert {s.name for s in sources if isinstance(s, sqlglot.exp.Table)} == {"w"}
    parsed.args["limit"] = sqlglot.exp.Limit(expression=sqlglot.exp.Literal.number(2))
    (again,) = sqlglot.transpile(parsed.sql(Skein), read=Skein)
    found = set(connection.execute(again).fetchall())
    assert connection.execute(f"SELECT count(*) FROM ({again})").fetchone() == (2,)
    assert found < set(connection.execute(query).fetchall())

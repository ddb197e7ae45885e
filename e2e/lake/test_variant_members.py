"""The members of a variant in DuckDB's dialect, compared with DuckDB."""

import adbc_driver_flightsql.dbapi as flightsql
import duckdb

VALUE = """{city: 'Ely', zip: '12', k: 3, n: NULL, tags: ['a', 'b'],
    rows: [{x: [7, 8]}], d: DATE '2024-01-02'}::VARIANT"""
EXPRESSIONS = [
    "v.tags[1]::varchar",
    "v['tags'][2]::varchar",
    "v.tags[3] IS NULL",
    "v.rows[1].x[2]::int",
    "variant_extract(v, 'city')::varchar",
    "v.city = 'Ely'",
    "v.zip = '12'",
    "v.city IN ('Ely', 'York')",
    "v.city LIKE 'E%'",
    "upper(v.city)",
    "v.k > 2",
    "v.d = DATE '2024-01-02'",
    "v.n IS NULL",
    "v.absent IS NULL",
    "v.city::json",
    "(v::json).tags[1]",
]
# DuckDB refuses these, or applies the operators of JSON to another text.
OTHERS = "v.tags[i]::text, v.tags[0], v.tags[-1]::text, v->'tags'->>0, v.rows[1]->>'x'"


def test_members_agree_with_duckdb(lake):
    path = f"'{lake.root / 'members.parquet'}'"
    with (
        duckdb.connect() as duck,
        flightsql.connect(lake.uri, autocommit=True) as connection,
        connection.cursor() as cursor,
    ):

        def rows(sql):
            cursor.execute(sql)
            return cursor.fetchall()

        duck.execute("SET autoinstall_known_extensions = false")
        duck.execute(f"COPY (SELECT 2 AS i, {VALUE} AS v) TO {path}")
        rows("SET skein.dialect = duckdb")
        rows(f"CREATE TABLE variant_table AS FROM {path}")
        rows(f"CREATE VIEW variant_view AS FROM {path}")
        for source in path, "variant_table", "variant_view":
            for expression in EXPRESSIONS:
                want = duck.execute(f"SELECT {expression} FROM {path}").fetchall()
                assert rows(f"SELECT {expression} FROM {source}") == want, expression
            want = [("b", None, "b", "a", "[7,8]")]
            assert rows(f"SELECT {OTHERS} FROM {source}") == want
        rows("DROP VIEW variant_view")
        rows("DROP TABLE variant_table")

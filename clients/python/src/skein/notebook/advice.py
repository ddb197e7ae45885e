"""Says what to write in place of the parts of DuckDB's API that Skein lacks."""

_SQL = {
    "filter where": "FROM result WHERE x > 0",
    "project select select_types select_dtypes": "SELECT x, y FROM result",
    "with_columns": "SELECT *, x + 1 AS y FROM result",
    "drop": "SELECT * EXCLUDE (x) FROM result",
    "rename": "SELECT * RENAME (x AS y) FROM result",
    "aggregate group_by apply": "SELECT k, sum(x) FROM result GROUP BY k",
    "value_counts": "SELECT x, count(*) FROM result GROUP BY x",
    "order sort": "FROM result ORDER BY x",
    "limit head offset preview": "FROM result LIMIT 5",
    "sample": "FROM result USING SAMPLE 5",
    "join cross": "FROM result JOIN other USING (id)",
    "alias set_alias query query_df": "SELECT r.x FROM result AS r",
    "union": "FROM result UNION ALL FROM other",
    "union_by_name": "FROM result UNION ALL BY NAME FROM other",
    "intersect": "FROM result INTERSECT FROM other",
    "except_": "FROM result EXCEPT FROM other",
    "distinct unique": "SELECT DISTINCT x FROM result",
    "describe": "SUMMARIZE result",
    "pivot": "PIVOT result ON k USING sum(x)",
    "unpivot": "UNPIVOT result ON x, y",
    "insert": "INSERT INTO t VALUES (1, 2)",
    "update": "UPDATE t SET x = 1",
    "values": "VALUES (1, 2)",
    "table_function": "FROM range(5)",
    "materialize": "CREATE TEMP TABLE t AS FROM result",
    "mean favg": "SELECT avg(x) FROM result",
    "std": "SELECT stddev(x) FROM result",
    "count sum avg min max median mode stddev variance unnest": "SELECT {}(x) FROM result",
    "row_number rank dense_rank": "SELECT {}() OVER (ORDER BY x) FROM result",
    "lag lead": "SELECT {}(x) OVER (ORDER BY t) FROM result",
    "col lit ColumnExpression ConstantExpression FunctionExpression CaseExpression "
    "StarExpression SQLExpression": "SELECT x + 1 FROM result",
}
_OTHERS = {
    "create_function remove_function map": "SQL cannot call Python functions. Write "
    "CREATE FUNCTION f(x int) RETURNS int RETURN x + 1, apply the function to a column "
    "of .df(), or build the expression with Ibis",
    "install_extension load_extension": "Remove the call. Parquet, JSON, Excel, S3, "
    "Delta Lake and Iceberg are built in",
    "register_filesystem": "Use a local or s3:// path, or query a pyarrow dataset",
    "appender": "Use append(table, frame) or executemany()",
    "checkpoint": "Remove the call. Each commit is durable",
    "torch tf": "Convert the arrays of fetchnumpy()",
}


def in_sql(example: str = "SELECT x FROM result") -> str:
    """Return the advice for a relational method."""
    return (
        f'Write SQL, as in sql("{example}"). It finds a result or a frame by the name of '
        "its variable. For chains of methods, use Ibis: ibis.skein.connect()"
    )


_HINTS = {n: in_sql(s.format(n)) for names, s in _SQL.items() for n in names.split()}
_HINTS |= {name: hint for names, hint in _OTHERS.items() for name in names.split()}


def missing(owner: str, name: str, default: str = "") -> AttributeError:
    """Return the error of an attribute, with advice if there is some."""
    message, hint = f"{owner} has no attribute {name!r}", _HINTS.get(name, default)
    return AttributeError(f"{message}. Hint: {hint}." if hint else message)

"""What users of DuckDB's Python package commonly write. Each function runs on both engines.

A snippet names what it needs: `db` is the module, `connect` is duckdb.connect or skein.open, and `con` is a connection
to an empty database. The current directory has the files of sample_data.py. A query either promises the order of its
rows, or has only one.

Add a snippet because it is common, and keep it if Skein refuses it. test_snippets.py lists the refusals.
"""

# Queries read variables by name.
# ruff: noqa: F841

import datetime
import decimal
from pathlib import Path

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.dataset
import pyarrow.parquet
import sample_data

orders, customers = sample_data.orders(), sample_data.customers()

# Connections and results


def first_query(db):
    return db.sql("SELECT 42").df()


def result_as_source(db):
    first = db.sql("SELECT 21 AS n")
    return db.sql("SELECT n * 2 AS twice FROM first").fetchall()


def module_keeps_tables(db):
    db.sql("CREATE OR REPLACE TABLE kept AS SELECT 1 AS n")
    return db.execute("SELECT * FROM kept").fetchall()


def module_query(db):
    return db.query("SELECT max(qty) AS most FROM orders").to_df()


def module_reads_files(db):
    return db.read_csv("orders.csv").df(), db.read_parquet("orders.parquet").df()


def reopened_database(connect):
    with connect("shop.db") as con:
        con.sql("CREATE TABLE t (n INTEGER)")
        con.sql("INSERT INTO t VALUES (7)")
    with connect("shop.db", read_only=True) as con:
        return con.table("t").fetchall()


def database_keyword(connect):
    with connect(database=":memory:") as con:
        return con.execute("SELECT 'hello'").fetchone()


def fetch_in_steps(con):
    con.execute("SELECT id FROM orders")
    return con.fetchone(), con.fetchmany(2), con.fetchall(), con.fetchone()


def fetchdf(con):
    return con.execute("SELECT * FROM orders LIMIT 5").fetchdf()


def fetchnumpy(con):
    return con.sql("SELECT id, price, product FROM orders").fetchnumpy()


def to_polars(con):
    return con.sql("SELECT * FROM orders").pl()


def to_arrow(con):
    return pa.table(con.sql("SELECT id, product, price FROM orders").arrow())


def arrow_batches(con):
    return con.execute("SELECT * FROM range(2500)").to_arrow_reader(1000).read_all()


def description(con):
    return [
        column[0]
        for column in con.execute("SELECT id, qty AS Units FROM orders").description
    ]


def shape_and_columns(con):
    result = con.sql("FROM customers")
    return result.columns, result.shape, len(result)


def cursor(con):
    con.execute("CREATE TABLE t AS SELECT 3 AS n")
    with con.cursor() as other:
        return other.execute("FROM t").fetchall()


def script(con):
    return con.sql(
        "CREATE TABLE t (n INT); INSERT INTO t VALUES (1), (2); SELECT sum(n) FROM t;"
    ).fetchall()


def rollback(con):
    con.execute("CREATE TABLE t (n INT)")
    con.begin()
    con.execute("INSERT INTO t VALUES (1)")
    con.rollback()
    return con.execute("SELECT count(*) FROM t").fetchone()


def caught_error(db, con):
    try:
        con.sql("SELECT * FROM missing")
    except db.Error:
        return con.sql("SELECT 'still usable'").fetchall()


def python_values(con):
    return con.sql(
        "SELECT 1.50, true, NULL, DATE '2024-02-29', TIME '10:30:00', INTERVAL 2 DAY, [1, 2], {'a': 'b'}"
    ).fetchall()


def pandas_types(con):
    return con.sql(
        "SELECT * FROM (VALUES (1, 1.25, DATE '2024-01-01', true, INTERVAL 1 HOUR), (NULL, NULL, NULL, NULL, NULL)) t(a, b, c, d, e)"
    ).df()


def empty_result(con):
    return con.sql("SELECT id, price, placed FROM orders WHERE qty < 0").df()


def relational_methods(con):
    return con.sql("FROM orders").filter("qty > 2").project("id").order("id").fetchall()


def python_function(con):
    con.create_function("twice", lambda n: n * 2, ["BIGINT"], "BIGINT")
    return con.sql("SELECT twice(4)").fetchall()


# Parameters


def question_marks(con):
    return con.execute(
        "SELECT id FROM orders WHERE product = ? AND qty > ?", ["tea", 1]
    ).fetchall()


def numbered_parameters(con):
    return con.execute("SELECT $1, $2, $1", ["a", 2]).fetchall()


def named_parameters(con):
    return con.sql(
        "SELECT id FROM orders WHERE placed >= $since LIMIT $n",
        params={"since": datetime.date(2024, 2, 1), "n": 3},
    ).df()


def list_parameter(con):
    return con.execute(
        "SELECT id FROM orders WHERE product IN ? ORDER BY id", [["tea", "milk"]]
    ).fetchall()


def executemany(con):
    con.execute("CREATE TABLE stock (item VARCHAR, cost DECIMAL(10, 2), n INTEGER)")
    con.executemany(
        "INSERT INTO stock VALUES (?, ?, ?)",
        [["saw", decimal.Decimal("19.90"), 1], ["nail", 0.25, 500]],
    )
    return con.execute("FROM stock").fetchall()


def path_parameter(con):
    return con.execute(
        "SELECT count(*) FROM read_parquet(?)", ["orders.parquet"]
    ).fetchall()


# Frames


def local_frame(con):
    df = pd.DataFrame({"Name": ["a", "b"], "Unit Price": [1.5, np.nan]})
    return con.sql('SELECT name, "unit price" FROM df').df()


def changed_frame(con):
    df = pd.DataFrame({"n": [1, 2]})
    before = con.sql("SELECT sum(n) FROM df").fetchall()
    df.loc[0, "n"] = 10
    return before, con.sql("SELECT sum(n) FROM df").fetchall()


def polars_frames(con):
    eager = pl.DataFrame({"n": [1, 2, 3], "s": ["a", None, "c"]})
    lazy = eager.lazy().filter(pl.col("n") > 1)
    return con.sql("FROM eager").pl(), con.sql("FROM lazy").pl()


def arrow_table(con):
    readings = pa.table({"n": [1, 2], "tags": [["a"], []]})
    return con.sql("FROM readings").to_arrow_table()


def arrow_dataset(con):
    dataset = pyarrow.dataset.dataset("orders.parquet")
    return con.sql("SELECT id FROM dataset WHERE qty = 2").fetchall()


def register(con):
    con.register("people", customers)
    found = con.sql("FROM people").df()
    con.unregister("people")
    return found


def table_from_frame(con):
    con.sql("CREATE TABLE t AS SELECT * FROM orders")
    con.sql("INSERT INTO t BY NAME SELECT qty, id FROM orders")
    return con.sql("FROM t").df()


def append(con):
    con.sql("CREATE TABLE t AS FROM customers LIMIT 0")
    con.append("t", customers)
    return con.sql("FROM t").df()


def result_as_column(con):
    df = pd.DataFrame({"x": np.arange(300_000)})
    df["half"] = con.sql("SELECT x / 2 AS half FROM df").df()["half"]
    return df["half"].to_numpy()


def ordered_categorical(con):
    df = pd.DataFrame(
        {"size": pd.Categorical(["M", "L", "S"], ["S", "M", "L"], ordered=True)}
    )
    return con.sql("FROM df ORDER BY size").df()


def mixed_objects(con):
    df = pd.DataFrame({"code": [4, "x9", None]})
    return con.sql("FROM df").fetchall()


def join_with_equal_names(con):
    return con.sql(
        "SELECT * FROM orders o JOIN customers c ON o.customer = c.id ORDER BY o.id"
    ).df()


# Files


def csv_by_path(con):
    return con.sql("SELECT * FROM 'Staff.csv'").df()


def csv_names_in_any_case(con):
    return con.sql(
        """SELECT team, avg("Annual Pay") FROM read_csv_auto('Staff.csv') GROUP BY TEAM ORDER BY 1"""
    ).df()


def csv_types(con):
    return con.sql("FROM read_csv('Staff.csv', types = {'StaffId': 'VARCHAR'})").df()


def csv_columns(con):
    Path("a.txt").write_text("1|x\n2|y\n")
    return con.sql(
        "FROM read_csv('a.txt', delim = '|', header = false, columns = {'n': 'INTEGER', 's': 'VARCHAR'})"
    ).df()


def csv_without_header(con):
    Path("a.csv").write_text("1,2\n3,4\n")
    return con.sql("FROM read_csv('a.csv', header = false)").df()


def csv_formats(con):
    Path("a.csv").write_text("Export\nday;n\n03/02/2024;NA\n04/02/2024;5\n")
    return con.sql(
        "FROM read_csv('a.csv', skip = 1, sep = ';', nullstr = 'NA', dateformat = '%d/%m/%Y')"
    ).df()


def csv_bad_rows(con):
    Path("a.csv").write_text("n,s\n1,a\nbad,b\n3,c\n")
    return con.sql(
        "FROM read_csv('a.csv', types = {'n': 'INT'}, ignore_errors = true)"
    ).fetchall()


def csv_short_rows(con):
    Path("a.csv").write_text("a,b,c\n1,2,3\n4,5\n")
    return con.sql("FROM read_csv('a.csv', null_padding = true)").fetchall()


def csv_as_text(con):
    return con.sql("FROM read_csv('Staff.csv', all_varchar = true)").df()


def several_files(con):
    Path("m1.csv").write_text("a,b\n1,2\n")
    Path("m2.csv").write_text("b,c\n3,4\n")
    return con.sql(
        "FROM read_csv('m*.csv', union_by_name = true, filename = true)"
    ).df()


def describe_file(con):
    return con.sql("DESCRIBE 'Staff.csv'").fetchall()


def summarize_file(con):
    return con.sql("SUMMARIZE 'Staff.csv'").df()[
        ["column_name", "column_type", "min", "max", "count", "null_percentage"]
    ]


def json_file(con):
    return con.sql(
        "SELECT kind, device.os, len(tags) AS n FROM read_json_auto('events.json')"
    ).df()


def copy_from_csv(con):
    con.sql("CREATE TABLE t AS FROM 'orders.csv' LIMIT 0")
    con.sql("COPY t FROM 'orders.csv'")
    return con.sql("FROM t").df()


def copy_to_csv(con):
    con.sql("COPY (FROM customers) TO 'out.csv' (HEADER, DELIMITER ';')")
    return Path("out.csv").read_text()


def csv_to_parquet(con):
    con.sql(
        "COPY (FROM 'Staff.csv') TO 'out.parquet' (FORMAT PARQUET, COMPRESSION ZSTD)"
    )
    return pyarrow.parquet.read_table("out.parquet")


def writers(con):
    con.sql("FROM customers").write_csv("out.csv")
    con.sql("FROM orders").write_parquet("out.parquet")
    return pd.read_csv("out.csv"), pd.read_parquet("out.parquet")


def hive_partitions(con):
    con.sql("COPY (FROM orders) TO 'parts' (FORMAT parquet, PARTITION_BY (product))")
    return con.sql(
        "SELECT id, product FROM read_parquet('parts/*/*.parquet', hive_partitioning = true) ORDER BY id"
    ).df()


def view_of_file(con):
    con.sql(
        "CREATE VIEW best AS SELECT id, qty / 2 AS pairs FROM 'orders.parquet' ORDER BY price DESC, id LIMIT 3"
    )
    return con.sql("FROM best ORDER BY id").df()


# Tables and settings


def show_tables(con):
    con.sql("CREATE TABLE b (n INT); CREATE VIEW a AS FROM b")
    return con.sql("SHOW TABLES").df()


def describe_table(con):
    con.sql(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, name VARCHAR NOT NULL, cost DECIMAL(8, 2), x DOUBLE, seen TIMESTAMP)"
    )
    result = con.sql("DESCRIBE t")
    return result.columns, result.fetchall()


def update_and_delete(con):
    con.sql("CREATE TABLE t AS FROM orders")
    con.sql("ALTER TABLE t ADD COLUMN total DOUBLE")
    con.sql("UPDATE t SET total = qty * price")
    return con.execute("DELETE FROM t WHERE total IS NULL").fetchall(), con.sql(
        "FROM t ORDER BY id"
    ).df()


def upsert(con):
    con.sql("CREATE TABLE t (k INT PRIMARY KEY, v TEXT); INSERT INTO t VALUES (1, 'a')")
    con.sql("INSERT OR REPLACE INTO t VALUES (1, 'b'), (2, 'c')")
    return con.sql("FROM t ORDER BY k").fetchall()


def sequence(con):
    con.sql(
        "CREATE SEQUENCE ids START 1; CREATE TABLE t (id INT DEFAULT nextval('ids'), s TEXT)"
    )
    return con.execute("INSERT INTO t (s) VALUES ('a') RETURNING *").fetchall()


def sorted_table(con):
    con.sql("CREATE OR REPLACE TABLE t AS FROM orders ORDER BY qty DESC, id")
    return con.sql("SELECT id FROM t LIMIT 7").fetchall()


def redefined_view(con):
    con.sql("CREATE OR REPLACE VIEW v AS SELECT 1 AS a, 2 AS b")
    con.sql("CREATE OR REPLACE VIEW v AS SELECT 'x' AS c")
    return con.sql("FROM v").df()


def macro(con):
    con.sql("CREATE MACRO gross(net) AS net * 2")
    return con.sql("SELECT gross(5)").fetchall()


def memory_limit(con):
    con.sql("SET memory_limit = '1GB'")
    return con.sql("SELECT 1").fetchall()


def load_extension(con):
    con.sql("LOAD json")
    return con.sql("SELECT count(*) FROM 'events.json'").fetchall()


def attach(con):
    con.sql("ATTACH 'other.db' AS other; CREATE TABLE other.t AS SELECT 1 AS n")
    return con.sql("FROM other.t").fetchall()


# Each of these is the snippet con.sql(query).df().
QUERIES = {
    "unnamed_aggregates": "SELECT count(*), count(DISTINCT product), min(price), max(price), avg(qty) FROM orders",
    "unnamed_expressions": "SELECT qty * 2, upper(product), round(price, 1) FROM orders",
    "group_by_all": "SELECT product, sum(qty * price) AS Revenue FROM orders GROUP BY ALL ORDER BY ALL",
    "top_rows": "SELECT id, price FROM orders ORDER BY price DESC, id LIMIT 3",
    "having": "SELECT customer, count(*) AS n FROM orders GROUP BY 1 HAVING n > 2 ORDER BY 1",
    "share": "SELECT product, round(100.0 * count(*) / sum(count(*)) OVER (), 1) AS pct FROM orders GROUP BY 1 ORDER BY 1",
    "division": "SELECT qty / 2 AS a, qty // 2 AS b, qty % 2 AS c FROM orders",
    "rounding": "SELECT round(price) AS a, floor(price) AS b, price::INTEGER AS c FROM orders",
    "statistics": "SELECT median(price) AS a, stddev(price) AS b, quantile_cont(qty, 0.9) AS c, corr(qty, price) AS d FROM orders",
    "arg_max": "SELECT product, arg_max(id, placed) AS latest, count(*) FILTER (qty > 2) AS big FROM orders GROUP BY 1 ORDER BY 1",
    "rollup": "SELECT product, customer, count(*) AS n FROM orders GROUP BY ROLLUP (product, customer) ORDER BY ALL",
    "star_modifiers": "SELECT * EXCLUDE (placed) REPLACE (qty + 1 AS qty) FROM orders",
    "columns": "SELECT max(COLUMNS('qty|price')) FROM orders",
    "case": "SELECT CASE WHEN price > 4 THEN 'high' ELSE 'low' END AS band, coalesce(price, 0) AS price FROM orders",
    "qualify": "FROM orders QUALIFY row_number() OVER (PARTITION BY product ORDER BY price DESC, id) = 1 ORDER BY id",
    "moving_average": "SELECT avg(qty) OVER (ORDER BY id ROWS 2 PRECEDING) AS a, lag(qty) OVER (ORDER BY id) AS b FROM orders ORDER BY id",
    "left_join": "SELECT name, count(o.id) AS n FROM customers c LEFT JOIN orders o ON customer = c.id GROUP BY 1 ORDER BY 1",
    "asof_join": "SELECT a.id, b.id AS previous FROM orders a ASOF JOIN orders b ON a.placed > b.placed ORDER BY 1",
    "cte": "WITH usual AS (SELECT avg(price) AS p FROM orders) SELECT id FROM orders WHERE price > (FROM usual) ORDER BY id",
    "pivot": "PIVOT orders ON product USING sum(price) GROUP BY customer ORDER BY customer",
    "unpivot": "UNPIVOT (SELECT id, qty, customer FROM orders) ON qty, customer INTO NAME what VALUE n ORDER BY ALL",
    "sample": "SELECT count(*) AS n FROM (FROM orders USING SAMPLE 5)",
    "by_month": "SELECT date_trunc('month', placed) AS month, count(*) AS n FROM orders GROUP BY 1 ORDER BY 1",
    "date_parts": "SELECT year(placed) AS a, date_part('month', placed) AS b, dayname(placed) AS c, strftime(placed, '%d.%m.%Y') AS d FROM orders",
    "date_arithmetic": "SELECT placed + INTERVAL 7 DAY AS due, date_diff('day', placed, DATE '2025-01-01') AS age FROM orders",
    "calendar": "FROM generate_series(DATE '2024-01-01', DATE '2024-03-01', INTERVAL 1 MONTH) t(day) ORDER BY 1",
    "text": "SELECT split_part(email, '@', 2) AS a, substr(name, -2) AS b, format('{} <{}>', name, email) AS c FROM customers",
    "regular_expressions": r"SELECT regexp_extract(email, '@(\w+)', 1) AS a, regexp_matches(email, 'org$') AS b FROM customers",
    "try_cast": "SELECT TRY_CAST(s AS INTEGER) AS n, typeof(s) AS was FROM (VALUES ('1'), ('n/a')) t(s) ORDER BY s",
    "lists": "SELECT ids, ids[1] AS a, ids[-1] AS z FROM (SELECT list(id ORDER BY id) AS ids FROM orders)",
    "unnest": "SELECT kind, unnest(tags) AS tag FROM 'events.json' ORDER BY ALL",
    "list_comprehension": "SELECT [n * 2 FOR n IN [1, 2, 3] IF n > 1] AS doubled",
    "lambda": "SELECT list_transform(tags, lambda t: upper(t)) AS tags FROM 'events.json'",
    "json_path": """SELECT doc->>'$.pet.name' AS name FROM (SELECT '{"pet": {"name": "Rex"}}'::JSON AS doc)""",
}

"""SQL reads frames and results by the names of their variables."""

# ruff: noqa: F841, RUF059

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.dataset
import pytest

import skein

numbers = pa.table({"n": [1, 2]})
TABLES = (
    "SELECT table_name FROM information_schema.tables WHERE table_schema ~ 'temp|own'"
)


@pytest.mark.parametrize(
    "frame",
    [
        numbers.to_pandas(),
        numbers.to_pandas()["n"],
        pl.DataFrame(numbers),
        pl.DataFrame(numbers).lazy(),
        numbers.to_batches()[0],
        numbers.to_reader(),
        pyarrow.dataset.dataset(numbers),
        np.array([1, 2]),
        np.array([[1, 2]]),
        {"n": np.array([1, 2])},
    ],
)
def test_kinds_of_frames(db, frame):
    assert db.sql("FROM frame").fetchall() == [(1,), (2,)]
    assert db.execute("FROM frame").fetchall() == [(1,), (2,)]
    assert db.sql(TABLES).fetchall() == []


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT 'ä😀', x.n FROM x -- x",
        "FROM x a JOIN x AS b USING (n) JOIN X USING (n)",
        'FROM "x" "y"(m) WHERE y.m > 1',
        "FROM x SELECT n",
        "FROM y: x SELECT y.n",
        "FROM x SEMI JOIN x y ON x.n = y.n + 1",
        "FROM x ASOF JOIN x y ON x.n > y.n",
        "FROM x QUALIFY row_number() OVER (ORDER BY x.n) = 1",
        "FROM x TABLESAMPLE bernoulli(100)",
        "FROM x USING SAMPLE 5",
        "TABLE x UNION ALL TABLE x",
        "WITH x AS (SELECT n + 1 AS n FROM x) FROM x",
        "SELECT n AS x FROM x WHERE n IN (SELECT max(n) FROM x)",
        "PIVOT x ON n",
        "UNPIVOT x ON n",
        "FROM x PIVOT (count(*) FOR n IN (1, 2))",
        "SUMMARIZE x",
        "SELECT column_name FROM (DESCRIBE x)",
    ],
)
def test_a_variable_acts_like_a_table(db, sql):
    found = []
    for x in numbers, db.sql("FROM numbers WHERE n > ?", [0]):  # noqa: B007
        found.append(sorted(db.sql(sql).fetchall()))
    db.execute("CREATE TABLE x AS FROM numbers")
    assert found == [sorted(db.sql(sql).fetchall())] * 2


def test_scopes_and_spelling(db):
    numbers, Sales, SALES = (pa.table({"n": [n]}) for n in (7, 8, 9))
    assert [db.sql(f"FROM {n}").fetchone() for n in ("NUMBERS", "Sales", "SALES")] == [
        (7,),
        (8,),
        (9,),
    ]
    with pytest.raises(skein.ProgrammingError, match="SALES and Sales"):
        db.sql("FROM sales")
    with pytest.raises(skein.CatalogException):
        db.sql("FROM public.numbers")
    numbers = [1]
    with pytest.raises(skein.CatalogException, match="is a list"):
        db.sql("FROM numbers")


def test_each_statement_sees_the_present_frame(db):
    df = pd.DataFrame({"n": [1]})
    first = db.sql("FROM df")
    df.loc[0, "n"] = 2
    second = db.sql("FROM df")
    df = pd.DataFrame({"s": ["three"]})
    assert db.sql("FROM df").fetchall() == [("three",)]
    assert db.sql("FROM first, second, df").fetchall() == [(1, 2, "three")]


def test_a_table_comes_first(db):
    db.sql(
        "CREATE TABLE numbers AS SELECT * FROM numbers; INSERT INTO numbers VALUES (3)"
    )
    assert len(db.table("numbers")) == 3
    db.sql("DROP TABLE numbers")
    assert len(db.table("numbers")) == 2


@pytest.mark.parametrize(
    "sql",
    [
        "DELETE FROM numbers",
        "UPDATE numbers SET n = 0",
        "INSERT INTO numbers FROM numbers",
        "WITH d AS (DELETE FROM ONLY numbers RETURNING n) FROM d",
        "MERGE INTO numbers USING range(1) ON true WHEN MATCHED THEN DELETE",
        "TRUNCATE numbers",
    ],
)
def test_a_frame_cannot_be_changed(db, sql):
    with pytest.raises(skein.CatalogException, match="CREATE TABLE numbers AS"):
        db.sql(sql)


def test_a_frame_cannot_be_dropped(db):
    with pytest.raises(skein.CatalogException):
        db.sql("FROM numbers; DROP TABLE numbers")


def test_writes_read_frames(db, tmp_path):
    db.sql("CREATE TABLE t (n int); INSERT INTO t FROM numbers")
    db.sql("UPDATE t SET n = t.n + 1 FROM numbers WHERE numbers.n = t.n")
    db.sql("DELETE FROM t USING numbers WHERE numbers.n = t.n")
    db.executemany("INSERT INTO t SELECT max(n) * ? FROM numbers", [[2], [3]])
    assert db.sql("FROM t ORDER BY n").fetchall() == [(3,), (4,), (6,)]
    db.sql(f"COPY numbers (n) TO '{tmp_path}/a.csv'")
    assert (tmp_path / "a.csv").read_text() == "n\n1\n2\n"


def test_views(db):
    plain, bound = db.sql("SELECT 1 AS n"), db.sql("SELECT ? AS n", [1])
    assert db.sql("CREATE VIEW v AS FROM plain; FROM v").fetchall() == [(1,)]
    for name in "numbers", "bound":
        with pytest.raises(skein.NotSupportedError, match="register"):
            db.sql(f"CREATE VIEW w AS FROM {name}")
    with pytest.raises(skein.NotSupportedError, match="register"):
        bound.create_view("w")


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_in_a_transaction(db, end):
    before = db.sql("FROM numbers")
    db.begin().execute("CREATE TABLE t AS FROM before")
    inside = db.sql("FROM numbers")
    getattr(db, end)()
    assert inside.fetchall() == before.fetchall() == [(1,), (2,)]
    assert db.sql(TABLES).fetchall() == [("t",)] * (end == "commit")


def test_results_are_subqueries(db):
    r = db.sql(
        "SELECT range AS n FROM range(100000) WHERE range < $top ORDER BY n DESC;",
        {"top": 90000},
    )
    r = db.sql("SELECT n + ? AS n FROM r WHERE n % ? = 0 -- even", [1, 2])
    assert "skein_frame" not in r.explain()
    assert r.fetchnumpy()["n"].tolist() == list(range(89999, 0, -2))


def test_results_that_must_be_copied(db):
    r = db.sql("CREATE TABLE t AS SELECT 1 AS n; FROM t WHERE n = ?", [1])
    assert db.sql("WITH t AS (SELECT 2 AS n) FROM r, t").fetchall() == [(1, 2)]
    assert db.sql("""SELECT '{"a": 1}'::jsonb ? ?, n FROM r""", ["a"]).fetchall() == [
        (True, 1)
    ]
    assert db.cursor().sql("FROM r").fetchall() == [(1,)]
    with pytest.raises(skein.InvalidInputException):
        db.sql("SELECT $1 FROM r")
    for _ in range(40):
        r = db.sql("SELECT n + 1 AS n FROM r")
    assert r.fetchall() == [(41,)]


def test_repeated_names(db):
    r = db.sql("SELECT 1 AS a, 2 AS a")
    assert db.sql("SELECT a_1 FROM r").fetchall() == [(2,)]
    assert "│       1 │       2 │" in str(r)


def test_an_error_points_into_the_callers_text(db):
    sql = "SELECT 1; FROM numbers WHERE n > $least AND nope"
    with pytest.raises(
        skein.BinderException, match=f"character {sql.index('nope') + 1}"
    ):
        db.sql(sql, {"least": 1})


def test_a_stream_outlasts_its_frames_table(db):
    big = pa.table({"n": np.arange(2_000_000)})
    reader = db.sql("FROM big").arrow()
    assert db.sql(TABLES).fetchall() == []
    assert len(reader.read_all()) == len(big)

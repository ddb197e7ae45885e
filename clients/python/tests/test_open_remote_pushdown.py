"""A session on a server uploads only the rows of a lazy frame that the plan needs."""

# ruff: noqa: F401, F811, F841

from datetime import UTC, datetime, timedelta

import polars as pl
import pytest
from test_open_pushdown import PARTS, df, evaluations, folder, same_rows

import skein


@pytest.fixture
def db(address, schema):
    with skein.open(f"skein://{address}?search_path={schema}") as session:
        yield session


@pytest.mark.parametrize(
    ("sql", "values", "rows"),
    [
        ("SELECT max(code) FROM df WHERE part = 3", None, 10),
        ("FROM df WHERE part IN (?, 2) AND n > ?", [1, 14], 15),
        ("SELECT n FROM df WHERE code LIKE 'c01%' AND n % 2 = 0", None, 10),
        ("SELECT n FROM df WHERE part = 3 AND seen < now()", None, 10),
        ("SELECT a.n FROM df a, df b WHERE a.part = 1 AND b.part = 2", None, 20),
        ("SELECT n FROM df JOIN PARTS USING (n) WHERE df.part = 3", None, 10),
        ("SELECT n FROM df WHERE part = 99", None, 0),
        ("SELECT n FROM df WHERE part = 1 UNION SELECT n FROM df", None, 400),
        ("SELECT n FROM df WHERE part = (SELECT max(part) FROM df)", None, 400),
        ("SELECT n FROM df WHERE part = 1 LIMIT (SELECT count(*) FROM df)", None, 400),
        ("SELECT n FROM (FROM df LIMIT 1000) WHERE part = 3", None, 400),
        ("PIVOT (SELECT part, n FROM df WHERE part < 2) ON part USING max(n)", None, 400),
    ],
)  # fmt: skip
def test_only_the_needed_rows_are_evaluated(db, df, evaluations, sql, values, rows):
    same_rows(db, sql, df, values)
    assert [shape[0] for shape in evaluations] == [rows]


def test_statements_that_write(db, df, evaluations):
    db.begin()
    db.execute("CREATE TABLE t AS SELECT n FROM df WHERE part = 1")
    db.execute("INSERT INTO t SELECT n FROM df WHERE part = ?", [2])
    assert [shape[0] for shape in evaluations] == [10, 10]
    db.executemany("INSERT INTO t SELECT n FROM df WHERE part = ?", [[5], [6]])
    db.execute("DELETE FROM t WHERE n IN (SELECT n FROM df WHERE part = 2)")
    db.commit()
    parts = db.sql("SELECT n // 10, count(*) FROM t GROUP BY 1 ORDER BY 1").fetchall()
    assert parts == [(1, 10), (5, 10), (6, 10)]


def test_a_result_is_evaluated_once(db, df, evaluations):
    result = db.sql("FROM df WHERE part = ?", params=[3])
    assert len(result) == len(result.fetchall()) == 10 and "c030" in str(result)
    assert db.sql("SELECT count(*) FROM result WHERE n > 34").fetchall() == [(5,)]
    assert evaluations == [(10, 6)]


def test_a_filter_that_changes_before_the_fetch(db, df):
    db.execute("CREATE MACRO chosen() AS 3")
    result = db.sql("SELECT min(n) FROM df WHERE part = chosen()")
    db.execute("CREATE OR REPLACE MACRO chosen() AS 4")
    assert result.fetchall() == [(40,)]


def test_the_time_is_no_bound(db, evaluations):
    df = pl.LazyFrame({"seen": [datetime.now(UTC) + timedelta(days=1)]})
    assert db.sql("FROM df WHERE seen < now()").fetchall() == []
    assert evaluations == [(1, 1)]

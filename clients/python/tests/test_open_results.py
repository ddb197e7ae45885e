"""The results of sql(): when they run, and how they are fetched, shown and written."""

from datetime import date, timedelta
from uuid import UUID

import pandas as pd
import polars as pl
import pyarrow as pa
import pytest

import skein

HUGE = "SELECT range AS n FROM range(1000000000000)"


def test_fetching(db):
    r = db.sql("SELECT range AS n, 'x' AS s FROM range(5) ORDER BY n")
    rows = [(n, "x") for n in range(5)]
    assert (r.columns, r.types, r.shape) == (["n", "s"], ["BIGINT", "VARCHAR"], (5, 2))
    assert [r.fetchone(), *r.fetchmany(2), *r.fetchall()] == rows == r.fetchall()
    assert r.pl().rows() == pl.DataFrame(r).rows() == list(r) == rows
    assert r.df().to_dict("records") == pa.table(r).to_pylist() == r.to_dicts()
    assert r.arrow().read_all() == r.to_arrow_table()
    assert list(map(len, r.to_arrow_reader(2))) == [2, 2, 1]
    assert db.sql("FROM r LIMIT 0").df().shape == (0, 2)


def test_values(db):
    r = db.sql(
        "SELECT {'i': [interval '1 day']}, ?::uuid, DATE '2024-01-02' d", [UUID(int=1)]
    )
    assert r.fetchall() == [({"i": [timedelta(1)]}, UUID(int=1), date(2024, 1, 2))]
    assert r.df()["d"].dt.year[0] == 2024
    assert type(r.df(date_as_object=True)["d"][0]) is date


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT nextval('s')",
        "SELECT hidden()",
        "INSERT INTO t SELECT hidden()",
        "INSERT INTO t SELECT hidden() RETURNING n",
        "WITH i AS (INSERT INTO t SELECT hidden() RETURNING n) FROM i",
        "WITH h AS (SELECT hidden()) INSERT INTO t FROM h RETURNING n",
    ],
)
def test_an_effect_happens_at_once_and_once(db, sql):
    db.sql(
        "CREATE SEQUENCE s; "
        "CREATE FUNCTION hidden() RETURNS bigint RETURN nextval('s'); CREATE TABLE t (n int)"
    )
    r = db.sql(sql)
    assert db.execute("SELECT nextval('s')").fetchone() == (2,)
    assert "1 row," in str(r)
    assert r.fetchall() == db.sql("FROM r").fetchall() == [(1,)]
    assert db.execute("SELECT nextval('s')").fetchone() == (3,)


@pytest.mark.parametrize("begin", [False, True])
def test_a_partial_fetch_blocks_nothing(db, begin, monkeypatch):
    monkeypatch.setattr(skein.notebook.stream, "KEPT_BYTES", 1 << 20)
    db.sql("CREATE TABLE t AS FROM range(3000)")
    if begin:
        db.begin()
    r = db.sql("FROM t a, t b, t c")
    assert r.fetchone() and db.execute("FROM r").fetchone()
    db.sql("INSERT INTO t VALUES (1); CREATE OR REPLACE TABLE t AS SELECT 1")
    assert db.commit().table("t").fetchall() == [(1,)]
    assert r.fetchone()
    with pytest.raises(skein.Error, match="a later statement"):
        r.fetchall()


def test_a_failed_fetch_does_not_look_complete(db):
    db.execute(
        "SELECT (CASE WHEN range < 3000000 THEN '1' ELSE 'x' || range END)::bigint FROM range(3000001)"
    )
    with pytest.raises(skein.ConversionException):
        db.df()
    with pytest.raises(skein.Error, match="earlier fetch"):
        db.df()


def test_text(db):
    r = db.sql("FROM (VALUES ('日本', 1.5), (E'a\\n\\x1b[0m', NULL)) t(s, x)")
    assert str(r).splitlines()[4:6] == [
        "│ 日本       │          1.5 │",
        "│ a\\n\\x1b[0m │         NULL │",
    ]
    for value in (
        "DATE 'infinity'",
        "INTERVAL '1 year 2 days 03:00:10.5'",
        "REAL '0.1'",
        "DATE '12000-01-01'",
    ):
        assert f" {value.split(chr(39))[1]} " in str(db.sql(f"SELECT {value} AS x"))
    assert str(db.sql("CREATE TABLE t (n int)")) == "OK"
    assert str(db.table("t")).endswith("0 rows, 1 column")
    assert "Plan:" in str(db.sql("EXPLAIN FROM t"))


def test_display_is_bounded(db, capsys):
    assert str(db.sql(HUGE)).endswith("over 1,000 rows (40 shown), 1 column")
    columns = ", ".join(f"range || repeat('x', 300) AS c{i}" for i in range(60))
    wide = db.sql(f"SELECT {columns} FROM range(100) ORDER BY range")
    wide.show(max_width=80, max_rows=4)
    *lines, footer = capsys.readouterr().out.splitlines()
    assert set(map(len, lines)) == {80} and lines[-2].startswith("│ 99x")
    assert footer == "100 rows (4 shown), 60 columns (3 shown)"
    assert wide._repr_html_().count("<td") == 41 * 51


def test_html_is_escaped(db):
    page = db.sql("""SELECT '<i>&' AS "<u>" """)._repr_mimebundle_()["text/html"]
    assert "&lt;i&gt;&amp;" in page and "&lt;u&gt;" in page and "<u>" not in page


@pytest.mark.parametrize("remote", [False, True])
def test_files_are_written_on_this_machine(db, address, remote, tmp_path):
    with skein.open(f"grpc://{address}") if remote else db.cursor() as writer:
        frame = pd.DataFrame({"n": [1, 2], "s": ['a;"b', None]})
        r = writer.sql("FROM frame WHERE n > ?", [0])
        r.write_csv(tmp_path / "it's.csv.gz", sep=";")
        r.to_parquet(tmp_path / "a.parquet", compression="zstd")
        with pytest.raises(skein.ConversionException):
            writer.sql("SELECT s::int FROM r").to_parquet(tmp_path / "a.parquet")
        assert len(list(tmp_path.iterdir())) == 2
        assert pd.read_csv(tmp_path / "it's.csv.gz", sep=";").equals(frame)
        assert db.read_parquet([tmp_path / "a.parquet"]).df().equals(frame)
        if remote:
            with pytest.raises(skein.NotSupportedError, match="s3://"):
                r.to_parquet(tmp_path / "parts", partition_by=["n"])
        else:
            r.to_parquet(tmp_path / "parts", partition_by=["n"], overwrite=True)
            assert (tmp_path / "parts" / "n=2").is_dir()


def test_readers(db, tmp_path):
    (tmp_path / "a.csv").write_text("title\nId|n\n1|none\n2|5\n")
    options = {"sep": "|", "skiprows": 1, "na_values": ["none"], "dtype": {"Id": str}}
    assert db.read_csv(tmp_path / "a.csv", header=True, **options).fetchall() == [
        ("1", None),
        ("2", 5),
    ]
    (tmp_path / "a.json").write_text('[{"a": 1}]')
    assert db.read_json(tmp_path / "a.json").fetchall() == [(1,)]
    assert db.sql("FROM read_json(?)", [tmp_path / "a.json"]).fetchall() == [(1,)]


def test_storing(db):
    r = db.sql("SELECT ? AS n", [1])
    r.to_table("my table")
    db.table("my table").create_view("own.V")
    r.insert_into("my table")
    assert db.sql("FROM v").fetchall() == [(1,), (1,)]


def test_advice(db):
    with pytest.raises(AttributeError, match="WHERE.*Ibis"):
        db.sql("SELECT 1").filter("x > 1")
    for owner in db, skein:
        with pytest.raises(AttributeError, match="CREATE FUNCTION"):
            owner.create_function("f", abs)


def test_columns_follow_the_table(db):
    r = db.sql("CREATE TABLE t AS SELECT 1 AS a; FROM t")
    db.sql("ALTER TABLE t ADD b int")
    assert (r.columns, r.shape, r.fetchall()) == (["a", "b"], (1, 2), [(1, None)])

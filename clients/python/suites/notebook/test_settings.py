"""The server's settings for analysts, with DuckDB as the oracle."""

from pathlib import Path

import duckdb
import pyarrow as pa
import pytest

import skein

SETTINGS = {"skein.integer_division": "off", "skein.column_names": "preserve"}


@pytest.fixture
def con():
    with skein.connect(":memory:", autocommit=True, settings=SETTINGS) as connection:
        yield connection


def result(connection, *statement):
    cursor = connection.execute(*statement)
    return [column[0] for column in cursor.description], cursor.fetchall()


def test_names_and_rows_agree(con):
    oracle = duckdb.connect(config={"autoinstall_known_extensions": False})
    for sql in Path(__file__).with_name("settings.sql").read_text("utf-8").splitlines():
        if sql.startswith(("CREATE", "INSERT", "UPDATE", "MERGE", "ALTER")):
            con.execute(sql)
            oracle.execute(sql)
        else:
            assert result(con, sql) == result(oracle, sql), sql
    statement = "SELECT ? / ?, id / ? FROM sale WHERE id = 1", [1, 2, 0.25]
    assert result(con, *statement) == result(oracle, *statement)


def test_the_written_spelling_comes_first(con):
    twins = "FROM (VALUES (1, 2)) v (ab, Ab)"
    assert result(con, f'SELECT ab, Ab, v."Ab" {twins}')[1] == [(1, 2, 2)]
    for sql, code in {
        f"SELECT AB {twins}": "42702",
        "CREATE TABLE t (a int, A int)": "42701",
    }.items():
        with pytest.raises(skein.Error) as caught:
            con.execute(sql)
        assert caught.value.sqlstate == code


def test_long_expressions_get_distinct_names(con):
    text = "é" * 200
    con.execute(f"CREATE TABLE t AS SELECT '{text}a', '{text}b'")
    assert len(set(result(con, "FROM t")[0])) == 2


def test_a_cached_plan_follows_the_settings(con):
    with con.cursor() as cursor:
        assert result(cursor, "SELECT 1 / 2 AS Half") == (["Half"], [(0.5,)])
        con.execute("SET skein.integer_division = on")
        assert result(cursor, "SELECT 1 / 2 AS Half") == (["Half"], [(0,)])
        con.execute("SET skein.column_names = fold")
        assert result(cursor, "SELECT 1 / 2 AS Half") == (["half"], [(0,)])


def test_a_read_only_session_reads_frames_and_writes_files(con, tmp_path):
    frame = pa.table({"Kind": ["a"], "N": [1]})
    with con.cursor() as cursor:
        cursor.adbc_ingest("t", frame)
        con.execute("SET skein.read_only = on")
        for name, mode in [("t", "append"), ("t", "replace"), ("u", "create")]:
            with pytest.raises(skein.Error) as caught:
                cursor.adbc_ingest(name, frame, mode=mode)
            assert caught.value.sqlstate == "25006"
    con.register("f", frame).register("f", frame)
    con.execute(f"COPY f TO '{tmp_path}/out' (FORMAT parquet, PARTITION_BY (kind))")
    assert (tmp_path / "out" / "Kind=a").is_dir()

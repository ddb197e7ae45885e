"""Logs, whole files and the options of exports in the sessions of open()."""

import json
from datetime import date

import pytest

import skein


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_a_late_comma_makes_a_log(db, tmp_path):
    lines = [f"10:00 gate sshd[{i}]: opened" for i in range(50_000)] + ['"ran" a, b']
    (tmp_path / "gate.log").write_text("\n".join(lines))
    db.execute("CREATE TABLE raw (line text)")
    with pytest.warns(Warning, match="each line is read as one value"):
        db.execute("COPY raw FROM 'gate.log' (HEADER false)")
    assert db.sql("FROM raw").fetchall() == [(line,) for line in lines]


def test_whole_files(db, tmp_path):
    (tmp_path / "a.txt").write_text("é\n2")
    (tmp_path / "b.txt").write_text("")
    (tmp_path / "c.bin").write_bytes(b"\xff" * 2000)
    rows = db.sql("SELECT filename, content, size FROM read_text('*.txt') ORDER BY 1")
    assert rows.fetchall() == [("a.txt", "é\n2", 4), ("b.txt", "", 0)]
    assert db.sql("SELECT content FROM read_blob('c.bin')").fetchone() == (
        b"\xff" * 2000,
    )
    assert db.sql("SELECT size FROM read_text('c.bin')").fetchall() == [(2000,)]
    assert db.sql("FROM glob('*.bin')").fetchall() == [("c.bin",)]
    assert db.sql("FROM glob('*.none')").fetchall() == []
    with pytest.raises(skein.Error, match="22021"):
        db.sql("FROM read_text('c.bin')").fetchall()
    with pytest.raises(skein.Error, match="54000"):
        db.sql("FROM read_blob('c.bin', max_row_size = '1KiB')").fetchall()


def test_a_macro_named_like_a_file_function(db):
    db.execute("CREATE MACRO read_text(x) AS TABLE SELECT x AS own")
    assert db.sql("FROM read_text('a')").fetchall() == [("a",)]


def test_exports_are_read_back(db, tmp_path):
    db.execute("CREATE TABLE t AS SELECT DATE '2024-03-02' AS Day, 'it''s, so' AS s")
    db.execute("CREATE TABLE u AS FROM t LIMIT 0")
    options = "DATEFORMAT '%d/%m/%Y', QUOTE ''''"
    db.execute(f"COPY t TO 'a.csv' ({options}, FORCE_QUOTE (day))")
    assert (tmp_path / "a.csv").read_text() == "'Day',s\n'02/03/2024','it''s, so'\n"
    db.execute(f"COPY u FROM 'a.csv' ({options})")
    db.execute("COPY t TO 'parts/' (FORMAT json, ARRAY)")
    (part,) = (tmp_path / "parts").glob("*.json")
    assert json.loads(part.read_text()) == [{"Day": "2024-03-02", "s": "it's, so"}]
    db.execute("COPY u FROM 'parts'")
    assert db.sql("FROM u").fetchall() == [(date(2024, 3, 2), "it's, so")] * 2


def test_names_that_imply_no_format(db, tmp_path):
    db.execute("COPY (SELECT 1 a, 2 b) TO 'a.tbl' (DELIMITER '|')")
    assert (tmp_path / "a.tbl").read_text() == "a|b\n1|2\n"
    db.execute("COPY (SELECT 1 a) TO 'parts' (FORMAT parquet, PER_THREAD_OUTPUT)")
    assert db.sql("FROM 'parts/*.parquet'").fetchall() == [(1,)]
    with pytest.raises(skein.Error, match="does not indicate a format"):
        db.execute("COPY (SELECT 1 a) TO 'a.avro'")

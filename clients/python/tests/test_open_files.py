"""What the sessions of open() read from JSON, and write to CSV."""

import gzip
import json
from datetime import date

import pytest

import skein


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("remote", [False, True])
def test_csv_keeps_floats_and_field_names(db, address, remote, tmp_path):
    with skein.open(f"grpc://{address}") if remote else db.cursor() as writer:
        writer.sql("""FROM (VALUES (-1::double, 2::real, {'Os': 1}, [{'a': 1}], ''),
            (NULL, 0.1::real, NULL, NULL, NULL), (1e15, 0::real, NULL, NULL, e'a\\n,'))
            t(d, r, s, l, t)""").write_csv("a.csv")
        writer.sql("SELECT 1::double d LIMIT 0").write_csv("empty.csv")
    assert (tmp_path / "a.csv").read_text() == (
        'd,r,s,l,t\n-1.0,2.0,"{""Os"":1}","{""{\\""a\\"":1}""}",""\n'
        ',0.1,,,\n1e+15,0.0,,,"a\n,"\n'
    )
    assert (tmp_path / "empty.csv").read_text() == "d\n"


def test_copy_of_floats(db, tmp_path):
    db.execute("""CREATE TABLE t AS SELECT 1::double p, unnest(['-0', 'nan', '-inf', '3'])::double x;
        COPY (FROM t ORDER BY x) TO 'parts' (FORMAT csv, PARTITION_BY p);
        COPY (SELECT p FROM t) TO 'p.tsv'""")
    (part,) = (tmp_path / "parts" / "p=1").iterdir()
    assert part.read_text().split() == ["x", "-Infinity", "-0.0", "3.0", "NaN"]
    assert db.sql("SELECT typeof(p) FROM 'p.tsv'").fetchone() == ("DOUBLE",)
    db.execute("SET skein.dialect = postgresql; COPY (FROM t LIMIT 1) TO 'a.csv'")
    assert (tmp_path / "a.csv").read_text() == "p,x\n1,-0\n"


@pytest.mark.parametrize("option", ["SEP", "DELIM"])
def test_other_names_of_options(db, tmp_path, option):
    db.execute(f"COPY (SELECT 1 a, 2 b) TO 'a.csv' ({option} '|', CODEC 'gzip')")
    assert gzip.decompress((tmp_path / "a.csv").read_bytes()) == b"a|b\n1|2\n"


def keys(n, value=1):
    return {f"k{i}": value for i in range(n)}


@pytest.mark.parametrize("one_file", [False, True])
@pytest.mark.parametrize(
    ("values", "want"),
    [
        ('{"a":1} {"B":"x","a":1.5} null {}', "STRUCT(a DOUBLE, B VARCHAR)"),
        ('[{"a":{"b":[true]}},null] []', "STRUCT(a STRUCT(b BOOLEAN[]))[]"),
        ('{"a":1,"b":null} {"a":"1"}', "STRUCT(a JSON, b VARCHAR)"),
        ('{"a":"2024-01-02","b":"13/04/2024"}', "STRUCT(a DATE, b VARCHAR)"),
        ('{"a":NaN} {"a":1}', "STRUCT(a DOUBLE)"),
        ('{"a":99999999999999999999}', "STRUCT(a DECIMAL(38,0))"),
        ('{"a":1} 2', "JSON"),
        ('[{"a":1}] [[1]]', "JSON[]"),
        ('{"a":1} {"A":1}', "JSON"),
        ('{"a":1} {"a":1,"a":2}', "JSON"),
        ('{"":1}', "JSON"),
        ("{}", "JSON"),
        (keys(201), "MAP(VARCHAR, BIGINT)"),
        (keys(40, keys(40)), "JSON"),
        ('{"a":' * 20 + "1" + "}" * 20, "STRUCT(a " * 16 + "JSON" + ")" * 16),
    ],
)
def test_types_of_nested_json(db, tmp_path, values, want, one_file, recwarn):
    values = values.split() if isinstance(values, str) else [json.dumps(values)]
    for i, value in enumerate(values):
        with (tmp_path / f"{0 if one_file else i}.json").open("a") as file:
            file.write(f'{{"v": {value}}}\n')
    rows = db.execute("SELECT typeof(v), v FROM '*.json'").fetchall()
    assert [row[0].replace('"', "") for row in rows] == [want] * len(values)


def test_fields_of_nested_json(db, tmp_path):
    last = {"Os": "b", "day": "2024-01-02", "apps": [{"n": 2}]}
    text = '{"d": {"Os": "a"}}\n' * 200_000 + json.dumps({"d": last})
    (tmp_path / "a.json").write_text(text)
    assert db.execute("""SELECT d.os, d.day, d.apps[1].n, d->>'Os', d::json->>'Os',
        json_extract_string(d, '$.apps[0].n'), d.apps->0->>'n', json_array_length(d.apps)
        FROM 'a.json' WHERE d.os <> 'a'""").fetchall() == [
        ("b", date(2024, 1, 2), 2, "b", "b", "2", "2", 1)
    ]
    kept = "SELECT pg_typeof(d)::text FROM read_json('a.json'{}) LIMIT 1"
    assert db.execute(kept.format(", types = {d: 'JSON'}")).fetchall() == [("json",)]
    db.execute("SET skein.dialect = postgresql")
    assert db.execute(kept.format("")).fetchall() == [("json",)]


@pytest.mark.parametrize(
    "load",
    [
        "INSERT INTO t FROM read_csv(?, ignore_errors = true)",
        "INSERT INTO t FROM read_csv(?, ignore_errors = true) RETURNING a",
        "COPY t FROM ? (IGNORE_ERRORS)",
    ],
)
def test_executemany_reports_skipped_rows(db, tmp_path, load):
    for name in "abc":
        (tmp_path / f"{name}.csv").write_text("a,b\n1,2\n3\n4,5\n")
    db.execute("CREATE TABLE t (a int, b int)")
    with pytest.warns(skein.NoticeWarning, match="skipped 1 row") as notices:
        assert db.executemany(load, [["a.csv"], ["b.csv"]]).rowcount == 4
    assert len(notices) == 2
    with pytest.warns(skein.NoticeWarning), pytest.raises(skein.IOException):
        db.executemany(load, [["c.csv"], ["missing.csv"]])
    assert len(db.table("t")) == 4

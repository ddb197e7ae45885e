"""Strings within JSON values, lists of JSON beside other lists, and dicts in text columns."""

import json

import pandas as pd
import pytest

import skein

pytestmark = pytest.mark.filterwarnings("error")

LOOKALIKES = ["10115", "true", "null", "[1]", '"a"']


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def put(name, values):
    with open(name, "w") as file:
        file.writelines(json.dumps({"v": v}) + "\n" for v in values)


def stored(db):
    rows = db.execute("SELECT to_json(v)::text FROM t").fetchall()
    return [json.loads(text) for (text,) in rows]


@pytest.mark.parametrize("dialect", ["duckdb", "postgresql"])
@pytest.mark.parametrize("extension", ["json", "csv"])
@pytest.mark.parametrize(
    "values",
    [
        [[*LOOKALIKES, 7], []],
        [[LOOKALIKES], [[7]]],
        [*LOOKALIKES, "abc", [1]],
        [{"j": v} for v in [*LOOKALIKES, [1]]],
        [[{"j": v}] for v in [*LOOKALIKES, [1]]],
        [{"j": "12", "k": ["1", 2]}, {"j": [1], "k": []}],
        [{f"k{i}": "12" if i % 2 else [i]} for i in range(250)],
    ],
)
def test_strings_stay_strings(db, values, extension, dialect):
    put("in.json", values)
    db.execute("CREATE TABLE t AS FROM 'in.json' LIMIT 0; COPY t FROM 'in.json'")
    assert stored(db) == values
    db.execute(f"""SET skein.dialect = {dialect}; COPY t TO 'out.{extension}';
        SET skein.dialect = duckdb; DELETE FROM t; COPY t FROM 'out.{extension}'""")
    assert stored(db) == values


@pytest.mark.parametrize("dialect", ["duckdb", "postgresql"])
def test_later_file_fills_an_empty_list(db, dialect):
    put("a.json", [[]])
    put("b.json", [["10115", "true"]])
    db.execute(f"""CREATE TABLE t AS FROM 'a.json' LIMIT 0;
        SET skein.dialect = {dialect}; COPY t FROM 'b.json'""")
    assert stored(db) == [["10115", "true"]]


def test_declared_columns_keep_strings(db):
    put("in.json", [["1", "D-1"]])
    db.execute("CREATE TABLE t AS FROM read_json('in.json', columns = {v: 'JSON[]'})")
    assert stored(db) == [["1", "D-1"]]


def test_quoted_documents_are_read(db):
    values = [12, "12", {"a": [1]}]
    put("in.json", [json.dumps(v) for v in values] + ["7\n", "\t8"])
    db.execute("CREATE TABLE t (v JSON); COPY t FROM 'in.json'")
    assert stored(db) == [*values, 7, 8]
    put("in.json", ["12", "true"])
    with pytest.warns(Warning, match="without their quotes"):
        db.execute("DELETE FROM t; COPY t FROM 'in.json'")
    assert stored(db) == [12, True]


@pytest.mark.parametrize("source", ["'in.json'", "t"])
@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("tags || e", ["a"]),
        ("e || ['1']", ["1"]),
        ("e || [1]", [1]),
        ("m || tags", ["1", "b", "a"]),
        ("m || n", [1, "b", 2]),
        ("e || [{'a': 1}]", [{"a": 1}]),
        ("e || NULL::int[]", None),
        ("concat(e, tags)", ["a"]),
        ("concat(m, n, NULL)", [1, "b", 2]),
        ("concat(m, '!')", '[1, "b"]!'),
        ("list_concat(e, [1], m)", [1, 1, "b"]),
        ("list_append(e, 1)", [1]),
        ("list_append(e, 'x')", ["x"]),
        ("coalesce(e, [1])", []),
        ("coalesce(tags, e)", ["a"]),
        ("CASE WHEN n[1] = 2 THEN n ELSE e END", [2]),
        ("[e, n]", [[], [2]]),
        ("list_contains(e, 1)", False),
        ("list_contains(m, 1)", True),
        ("list_contains(m, 'b')", True),
        ("list_has_any(m, [1])", True),
        ("e = []", True),
        ("e = n", False),
        ("e <> tags", True),
        (
            "(SELECT list(x ORDER BY len(x)) FROM (SELECT e x UNION SELECT tags))",
            [[], ["a"]],
        ),
        (
            "(SELECT list(x ORDER BY len(x)) FROM (SELECT n x UNION ALL SELECT e))",
            [[], [2]],
        ),
    ],
)
def test_lists_of_json_combine(db, source, expression, expected):
    with open("in.json", "w") as file:
        json.dump({"tags": ["a"], "e": [], "m": [1, "b"], "n": [2]}, file)
    db.execute("CREATE TABLE t AS FROM 'in.json'")
    query = f"SELECT to_json(v)::text FROM (SELECT {expression} AS v FROM {source})"
    [(text,)] = db.execute(query).fetchall()
    assert json.loads(text or "null") == expected


@pytest.mark.parametrize("values", [[{"a": 1}, {"a": 2}], [[{"a": 1}]]])
def test_lost_keys_are_reported(db, values):
    frame = pd.DataFrame({"v": values})
    db.execute("CREATE TABLE t (v JSON); CREATE TABLE texts (v text)")
    db.append("t", frame)
    assert stored(db) == values
    db.execute("INSERT INTO texts SELECT to_json(v) FROM frame")
    with pytest.warns(Warning, match="without its keys"):
        db.append("texts", frame)
    with pytest.warns(Warning, match="without its keys"):
        db.execute("UPDATE texts SET v = {'a': 1}")


def test_number_is_no_position_in_an_object(db):
    put("in.json", [{str(i): i} for i in range(250)])
    db.execute("CREATE TABLE t AS FROM 'in.json'")
    assert db.execute("SELECT sum(v['7']) FROM t").fetchall() == [(7,)]
    with pytest.raises(skein.Error, match="42883"):
        db.execute("SELECT v[1] FROM t")

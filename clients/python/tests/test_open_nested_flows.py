"""Maps and inferred lists, where they meet tables, parameters and earlier programs."""

import json
from datetime import date, datetime

import pytest

import skein

SPARSE = [{f"Key{i}": i} for i in range(12)]


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def put(name, *values):
    with open(name, "w") as file:
        file.writelines(json.dumps({"v": v}) + "\n" for v in values)


def column(db, query):
    return [row[0] for row in db.execute(query).fetchall()]


@pytest.mark.parametrize("source", ["'in.json'", "t"])
def test_sparse_keys_match_in_any_case(db, source):
    put("in.json", *SPARSE)
    db.execute("CREATE TABLE t AS FROM 'in.json'")
    sums = "sum(v.key3), sum(v['KEY3']), sum(v.Key3), sum(map_extract_value(v, 'key3'))"
    assert db.execute(f"SELECT {sums} FROM {source}").fetchall() == [(3, 3, 3, None)]


def test_keys_that_differ_in_case_stay_apart(db):
    put("in.json", *SPARSE, {"key3": 100})
    assert column(db, "SELECT sum(v.key3) FROM 'in.json'") == [100]


def test_unnest_of_sparse_keys_gives_columns(db):
    put("in.json", *SPARSE)
    with pytest.warns(skein.NoticeWarning, match="or structs"):
        assert column(db, "SELECT unnest(v) FROM 'in.json'")[:2] == [0, None]


def test_maps_of_different_origins_stay_maps(db):
    put("in.json", *SPARSE)
    query = "SELECT v FROM 'in.json' UNION ALL SELECT MAP {'z': 1::bigint}"
    assert {"z": 1} in column(db, query)


def test_parameters_for_inferred_lists(db):
    put("in.json", [[1]])
    db.execute("CREATE TABLE t AS FROM 'in.json' LIMIT 0")
    for value in "[[7], []]", [[8]], None:
        db.execute("INSERT INTO t VALUES (?)", [value])
    assert column(db, "FROM t ORDER BY v") == [[[7], []], [[8]], None]
    for value in "[[9]]", [[9]]:
        db.execute("UPDATE t SET v = ?", [value])
        assert column(db, "FROM t") == [[[9]]] * 3


@pytest.mark.parametrize("later", [["a", "1"], [1.5], [{"a": "b"}], [[1], [2]]])
def test_empty_lists_take_any_later_elements(db, later):
    put("first.json", [])
    put("later.json", later)
    db.execute("CREATE TABLE t AS FROM 'first.json'; INSERT INTO t FROM 'later.json'")
    (text,) = column(db, "SELECT to_json(v) FROM t WHERE len(v) > 0")
    assert json.loads(text) == later


def test_copies_of_a_definition_keep_maps_and_json_operators(db):
    put("in.json", [[1, 2]])
    db.execute("CREATE TABLE t AS SELECT v, MAP {'a': 1} AS m FROM 'in.json'")
    db.execute("CREATE TABLE alike (LIKE t); INSERT INTO alike FROM t")
    (definition,) = column(db, "SHOW CREATE TABLE t")
    db.execute(f"DROP TABLE t; {definition}; INSERT INTO t FROM alike")
    for table in "alike", "t":
        rows = db.execute(f"SELECT m, v #>> '{{0,1}}' FROM {table}").fetchall()
        assert rows == [({"a": 1}, "2")]


def test_earlier_view_counts_from_zero_in_a_new_table(db):
    put("in.json", [[1, 2], [3]])
    db.execute("""CREATE TABLE t AS FROM read_json('in.json', types = {v: 'JSON'});
        CREATE VIEW earlier AS /* skein: version=6 */ SELECT v[0][1]::int FROM t""")
    db.execute("DROP TABLE t; CREATE TABLE t AS FROM 'in.json'")
    db.execute("CREATE VIEW later AS SELECT v[1][1] FROM t")
    assert db.execute("FROM earlier, later").fetchall() == [(2, 1)]


def test_cast_of_a_struct_to_text_has_a_notice(db):
    with pytest.warns(skein.NoticeWarning, match="has no keys"):
        assert column(db, "SELECT {'a': 1, 'b': 2}::text") == ["(1,2)"]


def test_patterns_apply_to_nested_dates(db):
    day, moment = "02/03/2024", "02/03/2024 10.30"
    put(
        "in.json",
        {"t": moment, "s": "x", "d": day, "l": [[day, None]], "m": [day, "x"]},
    )
    source = """read_json('in.json',
        dateformat = '%d/%m/%Y', timestampformat = '%d/%m/%Y %H.%M')"""
    assert column(db, f"FROM {source}") == [
        {
            "t": datetime(2024, 3, 2, 10, 30),
            "s": "x",
            "d": date(2024, 3, 2),
            "l": [[date(2024, 3, 2), None]],
            "m": [day, "x"],
        }
    ]
    with pytest.warns(skein.NoticeWarning, match="stay text"):
        assert column(db, f"SELECT split_part(v.d, '/', 2) FROM {source}") == ["03"]


def test_types_of_a_relation_show_maps(db):
    rows = db.sql("""SELECT m, [m], {'a, b': 1.5, 'm': m}, MAP {1: m}, map_entries(m)
        FROM (SELECT MAP {'k': [0.5::double]} AS m)""")
    shown = "MAP(VARCHAR, DOUBLE[])"
    assert rows.types == [
        shown,
        f"{shown}[]",
        f'STRUCT<"A, B" DECIMAL(2,1), M {shown}>',
        f"MAP(INTEGER, {shown})",
        "STRUCT<KEY TEXT, VALUE DOUBLE PRECISION[]>[]",
    ]

"""Lists of lists, maps and nested times, from a file to a table, an export and back."""

import json
from datetime import date, time

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from pyarrow import feather

import skein

LINES = [[[4.5, 52.25], [5.5]], [[], None], None]
SCORES = [{f"Player{i}": i, "all": 1} for i in range(250)]


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def put(name, values):
    with open(name, "w") as file:
        file.writelines(json.dumps({"v": v}) + "\n" for v in values)


def column(db, query):
    return [row[0] for row in db.execute(query).fetchall()]


@pytest.mark.parametrize("extension", ["json", "parquet", "arrow", "csv"])
@pytest.mark.parametrize(
    "values",
    [
        LINES,
        SCORES,
        [[], []],
        [[1, "a b", {"x": [2]}], []],
        [{"m": [s]} for s in SCORES],
    ],
)
def test_exports_read_back(db, values, extension):
    put("in.json", values)
    db.execute(f"""CREATE TABLE t AS FROM 'in.json'; CREATE VIEW seen AS FROM t;
        COPY seen TO 'out.{extension}'; CREATE TABLE back AS FROM t LIMIT 0;
        COPY back FROM 'out.{extension}'; COPY back TO 'back.json'""")
    with open("back.json") as file:
        assert [json.loads(line)["v"] for line in file] == values


def test_maps_of_parquet_and_arrow(db):
    kind = pa.map_(pa.int32(), pa.map_(pa.string(), pa.list_(pa.int64())))
    rows = [[(7, [("a", [1, None]), ("b", None)]), (1, None)], [], None]
    table = pa.table({"m": pa.array(rows, kind)})
    pq.write_table(table, "a.parquet")
    feather.write_feather(table, "a.arrow")
    for name in "a.parquet", "a.arrow":
        assert column(db, f"SELECT m[7]['a'][1] FROM '{name}'") == [1, None, None]
        db.execute(f"""CREATE OR REPLACE TABLE t AS FROM '{name}';
            COPY t TO 'b.parquet'; COPY t TO 'b.arrow'""")
        assert column(db, "FROM t")[0] == {7: {"a": [1, None], "b": None}, 1: None}
        for back in pq.read_table("b.parquet"), feather.read_table("b.arrow"):
            assert back["m"].to_pylist() == rows


@pytest.mark.parametrize("source", ["'in.json'", "t", "seen"])
@pytest.mark.parametrize(
    ("values", "expression", "want"),
    [
        (LINES, "v[1][1]", 4.5),
        (LINES, "len(v)", 2),
        (LINES, "unnest(v)", [4.5, 52.25]),
        (LINES, "v->0->>1", "52.25"),
        (LINES, "v #>> '{1,0}'", "5.5"),
        (LINES, "v::jsonb @> '[[5.5]]'", True),
        (LINES, "json_array_elements(v)::text", "[4.5, 52.25]"),
        (LINES, "v::text", "[[4.5, 52.25], [5.5]]"),
        (LINES, "v = '[[4.5, 52.25], [5.5]]'", True),
        ([[]], "len(v)", 0),
        ([[]], "'a' = ANY (v) OR list_contains(v, 'a')", False),
        ([[]], "v = '[]'", True),
        ([[1, "a"]], "v::text[]", ["1", "a"]),
        ([{"c": [1.5]}, {"c": [[1.5]]}], "v.c[1]::double", 1.5),
        (SCORES, "v", {"Player0": 0, "all": 1}),
        (SCORES, "v['all'] + v.Player0", 1),
        (SCORES, "v->>'all'", "1"),
        (SCORES, "json_object('v', v)", '{"v":{"Player0":0,"all":1}}'),
        (SCORES, "typeof(v)", "MAP(VARCHAR, BIGINT)"),
        (SCORES[:3], "map_keys(v)", ["Player0", "all"]),
        ([{"t": "9:30"}, {"t": "10:15"}], "max(v.t)", time(10, 15)),
        ([{"t": "9:30"}], "v.t || 'h'", "9:30h"),
        ([{"t": "9:30"}], "v->>'t'", "9:30"),
        ([["2024-01-02"]], "v[1] + 1", date(2024, 1, 3)),
        ([["2024-01-02"]], "v[1] LIKE '2024%'", True),
    ],
)
def test_expressions(db, source, values, expression, want):
    put("in.json", values)
    db.execute("CREATE TABLE t AS FROM 'in.json'; CREATE VIEW seen AS FROM 'in.json'")
    rows = f"(FROM {source} LIMIT {2 if 'max' in expression else 1})"
    assert column(db, f"SELECT {expression} FROM {rows}")[0] == want


@pytest.mark.parametrize(
    ("kind", "value", "want"),
    [
        ("json", [[1, 2]], "[[1, 2]]"),
        ("text", [[1, 2]], "[[1, 2]]"),
        ("jsonb", SCORES[0] | SCORES[1], '{"all": 1, "Player0": 0, "Player1": 1}'),
        ("text[]", ["9:30"], ["9:30"]),
        ("bigint[]", [], []),
        ("struct(c json, t text)", {"c": [], "t": "9:30"}, {"c": "[]", "t": "9:30"}),
    ],
)
def test_insert_into_the_types_of_earlier_releases(db, kind, value, want):
    put("in.json", [value, *SCORES] if kind == "jsonb" else [value])
    db.execute(f"CREATE TABLE t (v {kind}); INSERT INTO t FROM 'in.json'")
    assert column(db, "FROM t")[0] == want


def test_later_files_fit_a_table(db):
    put("a.json", LINES[:1])
    put("b.json", [[]])
    db.execute("""CREATE TABLE t AS FROM 'a.json';
        INSERT INTO t FROM 'b.json'; INSERT INTO t VALUES ('[[1]]')""")
    assert column(db, "FROM t") == [LINES[0], [], [[1]]]
    assert column(db, "UPDATE t SET v = '[[2], []]' RETURNING v")[0] == [[2], []]


def test_maps_stay_maps(db):
    db.execute("""CREATE TABLE t (m MAP(TEXT, INT)); INSERT INTO t VALUES (NULL);
        UPDATE t SET m = '{"a": 1}'; ALTER TABLE t ALTER m TYPE MAP(TEXT, BIGINT)""")
    rows = db.execute("SELECT m, [x FOR x IN [m]], to_json(MAP {[1]: 2}) FROM t")
    assert rows.fetchall() == [({"a": 1}, [{"a": 1}], '[{"key":[1],"value":2}]')]


def test_table_below_a_view_keeps_its_json(db):
    put("in.json", LINES[:1])
    db.execute("""CREATE TABLE t AS FROM read_json('in.json', types = {v: 'JSON'});
        CREATE VIEW start AS SELECT v[0][0]::double FROM t""")
    with pytest.warns(skein.NoticeWarning, match="stay JSON"):
        db.execute("CREATE OR REPLACE TABLE t AS FROM 'in.json'")
    assert column(db, "FROM start") == [4.5]
    db.execute("DROP VIEW start; CREATE OR REPLACE TABLE t AS FROM 'in.json'")
    assert column(db, "SELECT v[1][1] FROM t") == [4.5]


def test_timestamps_that_are_used_as_text_keep_it(db):
    put("in.json", [["2024-01-02T03:04:05.50+02:00"]])
    with pytest.warns(skein.NoticeWarning, match="stay text"):
        texts = column(db, "SELECT trim(v[1]) FROM 'in.json'")
    assert texts == ["2024-01-02T03:04:05.50+02:00"]


def test_varying_keys_fit_a_struct(db):
    put("in.json", [{f"k{i}": i} for i in range(12)])
    assert column(db, "FROM 'in.json'")[1] == {"k1": 1}
    fields = ", ".join(f"k{i} bigint" for i in range(12))
    db.execute(f"CREATE TABLE t (v struct({fields}))")
    with pytest.warns(skein.NoticeWarning, match="or structs"):
        db.execute("INSERT INTO t FROM 'in.json'")
    assert column(db, "SELECT sum(v.k11) FROM t") == [11]


def test_declared_map(db):
    put("in.json", [{"1": "a"}])
    query = "FROM read_json('in.json', columns = {v: 'MAP(INT, VARCHAR)'})"
    assert db.execute(f"SELECT v, v[1] {query}").fetchall() == [({1: "a"}, "a")]


def test_json_is_exported_as_such_only_in_the_dialect(db):
    export = """COPY (SELECT e'{"a b":\\n [1]}'::json v) TO 'out.json'"""
    db.execute(export)
    with open("out.json") as file:
        assert file.read() == '{"v":{"a b":[1]}}\n'
    put("in.json", LINES)
    db.execute(f"SET skein.dialect = postgresql; {export}")
    with open("out.json") as file:
        assert json.load(file) == {"v": '{"a b":\n [1]}'}
    assert column(db, "SELECT pg_typeof(v)::text FROM 'in.json'")[0] == "json"

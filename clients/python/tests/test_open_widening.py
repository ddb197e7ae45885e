"""A table that was made from a JSON file takes every later value, as in release 0.6."""

import json
import subprocess
import warnings
from concurrent.futures import ThreadPoolExecutor

import pandas as pd
import pyarrow as pa
import pytest
import servers
from adbc_driver_flightsql import dbapi as plain
from pyarrow import feather

import skein

SPARSE = [{f"k{i}": i} for i in range(12)]
HUGE = 2**53 + 1

# The values of the first file, a later value, and the type that holds all of them.
CASES = [
    ([[[1, 2], [3]]], [[4], []], "BIGINT[][]"),
    ([[[1]]], [[1.5]], "DOUBLE[][]"),
    ([[[HUGE]]], [[1.5]], "JSON[][]"),
    ([[[1.5]]], [[2]], "DOUBLE[][]"),
    ([[[1.5]]], [[HUGE]], "JSON[][]"),
    ([[[1]]], [[10**20]], "JSON[][]"),
    ([[[1]]], [["1"]], "JSON[][]"),
    ([[["a"]]], [[1]], "JSON[][]"),
    ([[[1]]], [["NaN"]], "DOUBLE[][]"),
    ([[[True]]], [[1]], "JSON[][]"),
    ([[[1]]], [[[1, 2]]], "JSON[][]"),
    ([[[1]]], [1.5, 2.5], "JSON[]"),
    ([[[1]]], {"a": 1}, "JSON"),
    ([[]], {"a": [1]}, "JSON"),
    ([[[{"a": 1}]]], [[{"a": 2, "b": 3}]], "JSON[][]"),
    ([[[{"a": 1}]]], [[{"a": 2.5}]], "STRUCT(a DOUBLE)[][]"),
    ([[["2024-01-02"]]], [["soon"]], "VARCHAR[][]"),
    ([["09:30"]], ["closed"], "VARCHAR[]"),
    ([["2024-01-02"]], ["2024-01-02T03:04:05"], "VARCHAR[]"),
    ([["2024-01-02T03:04:05"]], ["2024-01-02T03:04:05+02:00"], "VARCHAR[]"),
    ([{"n": 1, "t": "09:30"}], {"n": 2, "t": "late"}, "STRUCT(n BIGINT, t VARCHAR)"),
    (
        [{"n": 1, "c": [[1]]}],
        {"n": 2, "c": [[0.5]]},
        "STRUCT(n BIGINT, c DOUBLE[][])",
    ),
    (SPARSE, {"z": 0.5}, "MAP(VARCHAR, DOUBLE)"),
    (SPARSE, {"z": "a"}, "MAP(VARCHAR, JSON)"),
    (SPARSE, [1], "JSON"),
]


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", skein.NoticeWarning)
        yield


def put(name, *values, start=0):
    with open(name, "w") as file:
        rows = ({"id": i, "v": v} for i, v in enumerate(values, start))
        file.writelines(json.dumps(row) + "\n" for row in rows)


def column(db, query):
    return [row[0] for row in db.execute(query).fetchall()]


def documents(db):
    texts = column(db, "SELECT to_json(v) FROM t ORDER BY id")
    return [json.loads(text) for text in texts]


def create(db, *values):
    put("first.json", *values)
    db.execute("CREATE TABLE t AS FROM 'first.json'")


@pytest.mark.parametrize(
    "write",
    ["INSERT INTO t FROM 'later.json'", "COPY t FROM 'later.json'", "append"],
)
@pytest.mark.parametrize(("first", "later", "kind"), CASES)
def test_later_values_are_kept(db, write, first, later, kind):
    create(db, *first)
    put("later.json", later, start=100)
    if write == "append":
        db.append("t", pd.DataFrame({"id": [100], "v": [later]}))
    else:
        db.execute(write)
    assert documents(db) == [*first, later]
    assert column(db, "SELECT DISTINCT typeof(v) FROM t") == [kind]


@pytest.mark.parametrize(
    "write",
    [
        "INSERT INTO t VALUES (1, '[[1.5]]')",
        "INSERT INTO t VALUES (1, [[1.5]])",
        "INSERT INTO t SELECT 1, '[[1.5]]'",
        "INSERT INTO t VALUES " + ", ".join(["(1, '[[1.5]]')"] * 5000),
        "INSERT INTO t BY NAME SELECT '[[1.5]]' AS v, 1 AS id",
        "UPDATE t SET v = '[[1.5]]'",
        "WITH w AS (INSERT INTO t VALUES (1, '[[1.5]]') RETURNING id) SELECT * FROM w",
        "MERGE INTO t USING (SELECT 1) ON true WHEN MATCHED THEN UPDATE SET v = [[1.5]]",
        "COPY t FROM 'json.csv'",
        "INSERT INTO t VALUES (1, '[[1.5]]') RETURNING v",
        "EXPLAIN ANALYZE INSERT INTO t VALUES (1, '[[1.5]]')",
    ],
    ids=lambda write: write[:60],
)
def test_statements_widen(db, write, tmp_path):
    create(db, [[1]])
    (tmp_path / "json.csv").write_text("id,v\n1,[[1.5]]\n")
    db.execute(write)
    assert documents(db)[-1] == [[1.5]]


def test_notice(db):
    create(db, [[1]])
    put("later.json", [[1.5]])
    with pytest.warns(skein.NoticeWarning, match=r"bigint\[\]\[\] to double"):
        db.execute("INSERT INTO t FROM 'later.json'")


@pytest.mark.parametrize(
    ("extension", "later"),
    [("parquet", [["1"]]), ("parquet", [[[1]]]), ("arrow", [[1.5]])],
)
def test_copy_of_typed_files(db, extension, later):
    create(db, [[1]])
    put("later.json", later, start=1)
    db.execute(f"""COPY (FROM 'later.json') TO 'later.{extension}';
        COPY t FROM 'later.{extension}'""")
    assert documents(db) == [[[1]], later]


@pytest.mark.parametrize("texts", [["1", "true"], ["x"], ['"q"', "[1]"]])
def test_texts_of_an_arrow_file_stay_strings(db, texts):
    create(db, [1, "a"])
    feather.write_feather(pa.table({"id": [1], "v": [texts]}), "later.arrow")
    db.execute("COPY t FROM 'later.arrow'")
    assert documents(db) == [[1, "a"], texts]


@pytest.mark.parametrize("extension", ["arrow", "arrows"])
@pytest.mark.parametrize(
    "values",
    [
        [[1, "1", [2]]],
        [[[1, "1"]]],
        [{"n": 1, "c": [1, "1"]}],
        [{f"k{i}": [i, "1"]} for i in range(12)],
    ],
)
def test_arrow_export_is_read_back(db, extension, values):
    create(db, *values)
    db.execute(f"COPY t TO 't.{extension}'; TRUNCATE t; COPY t FROM 't.{extension}'")
    assert documents(db) == values


def test_integers_keep_their_text(db):
    create(db, [[2**53 - 1]])
    first = str(2**53 - 1)
    db.execute("CREATE VIEW firsts AS SELECT id, v->0->>0 AS x FROM t")
    db.execute("INSERT INTO t VALUES (1, '[[1.5]]')")
    assert column(db, "SELECT x FROM firsts ORDER BY id") == [first, "1.5"]
    db.execute("""INSERT INTO t VALUES (2, '[["a"]]')""")
    assert column(db, "SELECT x FROM firsts ORDER BY id") == [first, "1.5", "a"]


def test_sequences_have_no_gaps(db):
    create(db, [[1]])
    db.execute("ALTER TABLE t ADD n serial")
    db.execute("""INSERT INTO t (id, v)
        SELECT i, (CASE WHEN i < 49999 THEN '[[1]]' ELSE '[[1.5]]' END)::json
        FROM range(50000) r(i)""")
    assert column(db, "SELECT max(n) - count(*) FROM t") == [0]


def test_text_of_arrays_and_parameters(db, tmp_path):
    create(db, [[1]])
    (tmp_path / "arrays.csv").write_text('id,v\n1,"{{1,2},{3}}"\n2,{}\n')
    db.execute("COPY t FROM 'arrays.csv'; INSERT INTO t VALUES (3, '{{4}}')")
    assert column(db, "SELECT DISTINCT typeof(v) FROM t") == ["BIGINT[][]"]
    db.executemany("INSERT INTO t VALUES (?, ?)", [(4, "[[5]]"), (5, '[["a"]]')])
    assert documents(db) == [[[1]], [[1, 2], [3]], [], [[4]], [[5]], [["a"]]]


def test_invalid_json_changes_nothing(db):
    create(db, [[1]])
    with pytest.raises(skein.DataError):
        db.execute("INSERT INTO t VALUES (1, '[[1.5]')")
    assert column(db, "SELECT typeof(v) FROM t") == ["BIGINT[][]"]


def test_unknown_field_beside_a_document_is_refused(db):
    create(db, {"c": [[1]]})
    put("later.json", {"c": [[2]], "z": 1})
    with pytest.raises(skein.ProgrammingError, match="but the expression is of type"):
        db.execute("INSERT INTO t FROM 'later.json'")


def test_rollback_undoes_the_widening(db):
    create(db, [[1]])
    db.execute("BEGIN; INSERT INTO t VALUES (1, '[[2]]')")
    db.execute("INSERT INTO t VALUES (2, '[[2.5]]'); INSERT INTO t VALUES (3, '[1]')")
    assert documents(db) == [[[1]], [[2]], [[2.5]], [1]]
    db.execute("ROLLBACK")
    assert db.execute("SELECT v, typeof(v) FROM t").fetchall() == [
        ([[1]], "BIGINT[][]")
    ]


@pytest.mark.parametrize("later", ["[[0.5]]", '[["a"]]', "[5]", '{"a": 1}'])
def test_views_and_subscripts_keep_their_meaning(db, later):
    create(db, [[1, 2, 3], [4]])
    query = """SELECT v[1][2]::int AS a, (v->1->>0)::double AS b, len(v) AS c,
        len(v[1]) AS d FROM t WHERE id = 0"""
    db.execute(f"CREATE VIEW seen AS {query}; CREATE VIEW whole AS FROM t")
    db.execute(f"CREATE MATERIALIZED VIEW kept AS {query}")
    db.execute("CREATE MATERIALIZED VIEW copied AS FROM t")
    db.execute("INSERT INTO t VALUES (1, ?)", [later])
    db.execute("REFRESH MATERIALIZED VIEW kept; REFRESH MATERIALIZED VIEW copied")
    for rows in query, "FROM seen", "FROM kept":
        assert db.execute(rows).fetchall() == [(2, 4, 2, 3)]
    for view in "whole", "copied":
        assert column(db, f"SELECT v[1][2]::int FROM {view} WHERE id = 0") == [2]
        assert column(db, f"SELECT count(v) FROM {view}") == [2]
    assert len(column(db, "SELECT unnest(v) FROM t WHERE id = 0")) == 2


def test_keys_defaults_and_generated_columns_stay(db):
    create(db, [[1]])
    db.execute("""ALTER TABLE t ADD PRIMARY KEY (id);
        ALTER TABLE t ALTER v SET DEFAULT '[[7]]';
        ALTER TABLE t ADD CHECK (json_array_length(v) > 0);
        ALTER TABLE t ADD n int GENERATED ALWAYS AS (json_array_length(v)) STORED""")
    db.execute("""INSERT INTO t VALUES (0, '[["a"], []]')
        ON CONFLICT (id) DO UPDATE SET v = excluded.v; INSERT INTO t (id) VALUES (1)""")
    assert documents(db) == [[["a"], []], [[7]]]
    assert column(db, "SELECT n FROM t ORDER BY id") == [2, 1]


@pytest.mark.parametrize("later", ["[[0.5]]", '[["a"]]', "[5]", '{"a": 1}'])
def test_stored_expressions_keep_their_meaning(db, later):
    create(db, [[1, 2, 3], [4, 5]])
    db.execute("""ALTER TABLE t ADD a int GENERATED ALWAYS AS (v[1][2]::int) STORED;
        ALTER TABLE t ADD b text GENERATED ALWAYS AS (v->1->>0) STORED;
        ALTER TABLE t ADD c int GENERATED ALWAYS AS (len(v)) STORED;
        ALTER TABLE t ADD CHECK (id > 0 OR v[2][1]::int = 4);
        CREATE INDEX ON t ((v[1][3]::int))""")
    db.execute("INSERT INTO t (id, v) VALUES (1, ?)", [later])
    rows = db.execute("SELECT a, b, c FROM t WHERE v[1][3]::int = 3").fetchall()
    assert rows == [(2, "4", 2)]


@pytest.fixture
def served(address, schema):
    """A session on a server, with a table of the type that a file would have given it."""
    shape = '{"document":"compact","of":[{"document":"compact"}]}'
    settings = {"search_path": schema}
    with skein.connect(address, autocommit=True, settings=settings) as c:
        c.execute("CREATE TABLE t (id bigint, v bigint[][])").close()
        c.execute(f"ALTER TABLE t ALTER v SET (arrow_type = '{shape}')").close()
        yield c


@pytest.mark.parametrize("later", [[[1.5]], [["1"]], [[[1]]], '{"a": 1}'])
def test_ingest_starts_over(served, later):
    is_text = isinstance(later, str)
    fitting = "[[1]]" if is_text else None
    rows = pa.table({"id": range(200_001), "v": [fitting] * 200_000 + [later]})
    with served.cursor() as cursor:
        batches = rows.to_reader(max_chunksize=10_000)
        assert cursor.adbc_ingest("t", batches, mode="append") == len(rows)
    stored = documents(served.execute("DELETE FROM t WHERE id < 200000").connection)
    assert stored == [json.loads(later) if is_text else later]


def stream(values):
    rows = pa.table({"id": range(len(values)), "v": values})
    return rows.to_reader(max_chunksize=10_000)


def test_ingest_leaves_no_gaps_in_sequences(served):
    served.execute("ALTER TABLE t ADD n serial").close()
    with served.cursor() as cursor:
        cursor.adbc_ingest("t", stream(["[[1]]"] * 50_000 + ["[1]"]), mode="append")
    assert column(served, "SELECT max(n) - count(*) FROM t") == [0]


def test_ingests_widen_at_once(served, address, schema):
    def ingest(values):
        settings = {"search_path": schema}
        with skein.connect(address, autocommit=True, settings=settings) as c:
            c.cursor().adbc_ingest("t", stream(values), mode="append")

    last = ["[[1.5]]", '[["a"]]', "[[2]]", "[1]"]
    loads = [["[[1]]"] * 30_000 * i + [v] for i, v in enumerate(last)]
    with ThreadPoolExecutor(len(loads)) as pool:
        list(pool.map(ingest, loads))
    assert column(served, "SELECT count(*) FROM t") == [sum(map(len, loads))]


@pytest.mark.parametrize("autocommit", [True, False])
def test_returning_has_the_wider_type(served, address, schema, autocommit):
    insert = f"INSERT INTO {schema}.t VALUES (1, ?) RETURNING v"
    if autocommit:
        connection = plain.connect(f"grpc://{address}", autocommit=True)
    else:
        connection = skein.connect(address)
    with connection as c, c.cursor() as cursor:
        for value in [[1]], [[1.5]], [[2.5]]:
            cursor.execute(insert, [json.dumps(value)])
            assert cursor.fetchall() == [(value,)]
        cursor.executemany(insert, [["[1]"], ["{}"]])
        if not autocommit:
            c.commit()
    assert column(served, "SELECT count(*) FROM t") == [5]


@pytest.mark.parametrize("begin", ["SELECT 1", "BEGIN"])
def test_write_widens_and_then_surveys_dates(served, begin):
    served.execute("""SET skein.dialect = duckdb; ALTER TABLE t ADD day date;
        CREATE TABLE source WITH (tablets = 1) AS SELECT i,
            CASE i WHEN 0 THEN '[[1.5]]' ELSE '[[1]]' END::json AS doc,
            CASE i WHEN 49998 THEN '03/04/2024' WHEN 49999 THEN '25/04/2024'
                ELSE '2024-01-01' END AS day
        FROM range(50000) r(i)""").close()
    served.execute(begin).close()
    insert = "INSERT INTO t SELECT i, doc, day::date FROM source RETURNING v"
    assert len(column(served, insert)) == 50_000
    assert column(served, "SELECT day::text FROM t WHERE id = 49998") == ["2024-04-03"]


def test_each_set_of_explain_analyze_is_stored_once(served):
    sets = pa.table({"id": [0, 1], "v": ["[[1.5]]", "[[2]]"]})
    with served.cursor() as cursor:
        cursor.execute("EXPLAIN ANALYZE INSERT INTO t VALUES (?, ?)", sets).fetchall()
    assert documents(served) == [[[1.5]], [[2]]]


def test_script_and_stream_run_once(served):
    served.execute("""INSERT INTO t VALUES (0, '[[1]]');
        INSERT INTO t VALUES (1, '[[1.5]]') RETURNING v""").close()
    with served.cursor() as cursor:
        cursor.executemany("INSERT INTO t VALUES (?, ?) RETURNING v", stream(["[1]"]))
    assert column(served, "SELECT count(*) FROM t") == [3]


def test_outdated_statement_keeps_its_stream(served):
    served.execute("CREATE TABLE u (id bigint, v text)").close()
    insert = "INSERT INTO u VALUES (?, ?) RETURNING *"
    with served.cursor() as cursor:
        cursor.executemany(insert, stream(["a"]))
        served.execute("ALTER TABLE u ADD extra int").close()
        cursor.executemany(insert, stream(["b"]))
    assert column(served, "SELECT v FROM u ORDER BY v") == ["a", "b"]


def test_outdated_statement_does_not_repeat_its_script(served):
    served.execute("CREATE TABLE u (id bigint); PREPARE q AS SELECT * FROM u").close()
    with served.cursor() as cursor:
        cursor.execute("SELECT 1")
        with pytest.raises(skein.NotSupportedError, match="cached plan"):
            cursor.execute("""INSERT INTO u VALUES (1);
                ALTER TABLE u ADD IF NOT EXISTS extra int; EXECUTE q; SELECT 1""")
    assert column(served, "SELECT count(*) FROM u") == [1]


def test_ingest_widens_although_the_disk_refuses_its_copy(tmp_path):
    put("first.json", [[1]])
    values = ["[[1]]"] * 300_000 + ["[[1.5]]"]
    with (
        servers.dev("--spill-limit", "2MiB", "--file-roots", str(tmp_path)) as address,
        skein.connect(address, autocommit=True) as c,
        c.cursor() as cursor,
    ):
        cursor.execute("SET skein.profile = duckdb")
        cursor.execute("CREATE TABLE t AS FROM 'first.json'")
        with pytest.raises(skein.Error, match="cannot start over"):
            cursor.adbc_ingest("t", stream(values), mode="append")
        assert cursor.adbc_ingest("t", stream(values), mode="append") == len(values)


def test_copy_of_the_table_widens_in_any_dialect(served):
    served.execute("CREATE TABLE u AS SELECT * FROM t").close()
    served.execute("INSERT INTO u VALUES (1, '[[1.5]]')").close()
    assert column(served, "SELECT v FROM u") == [[[1.5]]]


def test_to_sql(served):
    rows = pd.DataFrame({"id": [1, 2], "v": ["[[1]]", '[["a"]]']})
    rows.to_sql("t", served, if_exists="append", index=False)
    assert documents(served) == [[[1]], [["a"]]]


def test_ingest_takes_back_what_was_read(served):
    served.execute("""INSERT INTO t VALUES (0, '[[1, true]]')""").close()
    rows = served.execute("SELECT * FROM t").fetch_arrow_table()
    with served.cursor() as cursor:
        cursor.adbc_ingest("t", rows, mode="append")
    assert documents(served) == [[[1, True]]] * 2


@pytest.mark.parametrize("flags", [[], ["--workers", "2", "--batch-rows", "1"]])
def test_load(served, address, schema, flags):
    values = [[[1]], [[1.5]], [[2], []], [["a"]], [[3]]]
    put("later.json", *values)
    load = [servers.BINARY, "load", "--addr", address, "--table", f"{schema}.t"]
    subprocess.run([*load, *flags, "later.json"], check=True)
    assert documents(served) == values

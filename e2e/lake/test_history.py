"""The past of tables that pyiceberg and deltalake write."""

import datetime as dt
import json
import os
import uuid

import pyarrow as pa
import pytest
import test_iceberg
from deltalake import DeltaTable, write_deltalake
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.types import LongType, StringType
from test_iceberg import folder, numbers, source

create, named = test_iceberg.create, test_iceberg.named
START, DAY = 1_577_836_800_000, 86_400_000  # 2020-01-01


@pytest.fixture(scope="module")
def catalog(lake, tmp_path_factory):
    uri = f"sqlite:///{tmp_path_factory.mktemp('catalog')}/db"
    result = SqlCatalog("test", uri=uri, warehouse=f"file://{lake.root}/history")
    result.create_namespace("n")
    return result


def moment(ms):
    return dt.datetime.fromtimestamp(0, dt.UTC) + dt.timedelta(milliseconds=ms)


def as_of(ms):
    return f"AS OF SYSTEM TIME '{moment(ms)}'"


def ids(lake, entry, *parameters):
    return sorted(r[0] for r in lake.rows(f"SELECT id FROM {entry}", *parameters))


def same(lake, entry, want):
    got = lake.table(f"SELECT * FROM {entry} ORDER BY id")
    assert got.column_names == want.column_names
    assert got.to_pylist() == want.sort_by("id").to_pylist()


def grow(path):
    rows = pa.table({"id": [2], "k": [2], "note": ["new"]})
    write_deltalake(path, rows, mode="append", schema_mode="merge")


@pytest.fixture
def delta(lake):
    """Version n adds the id n on day n, and version 2 a column."""
    path = lake.root / uuid.uuid4().hex
    write_deltalake(path, numbers(0, 1))
    write_deltalake(path, numbers(1, 2), mode="append")
    grow(path)
    for n in range(3):
        os.utime(path / f"_delta_log/{n:020}.json", (0, (START + n * DAY) // 1000))
    return path


def three_appends(create, **properties):
    table = create(numbers(0, 1).schema, **properties)
    for n in range(3):
        table.append(numbers(n, n + 1))
    return table, table.snapshots()


def test_delta_times(lake, delta):
    t, theirs = f"read_delta('{delta}')", DeltaTable(delta)
    listed = lake.rows(
        f"SELECT version, timestamp, operation, commit_info->'operationParameters'->>'mode' FROM delta_snapshots('{delta}') ORDER BY 1"
    )
    assert listed == [
        (n, moment(START + n * DAY), h["operation"], h["operationParameters"]["mode"])
        for n, h in enumerate(reversed(list(theirs.history())))
    ]
    for ms in (0, DAY - 1, DAY, DAY + 1, 2 * DAY, 99 * DAY):
        theirs.load_as_version(moment(START + ms))
        same(lake, f"{t} {as_of(START + ms)}", theirs.to_pyarrow_table())
    assert "available is 2020-01-01 00:00:00" in lake.error(f"FROM {t} {as_of(1)}")


def test_forms(lake, delta):
    t, then = f"read_delta('{delta}')", as_of(START + DAY)
    for entry in (
        f"{t} {then}",
        f"{t} x {then} WHERE x.id >= 0",
        f"{t}{then}x WHERE x.id >= 0",
        f'{t} AS "X"(a, id) {then}',
        f"{t} {then} AS x(a, id)",
        f"x: {t} {then}",
        f"(FROM {t} {then})",
        f"{t} AS OF SYSTEM TIME DATE '2020-01-01' + INTERVAL 1 DAY",
        f"{t} a AS OF SYSTEM TIME '-1h' JOIN {t} b {then} USING (id)",
        f"{t} a {then} SEMI JOIN {t} b AS OF SYSTEM TIME now() USING (id)",
        f"{t} {then} ASOF JOIN {t} b USING (id)",
        f"{t} {then} USING SAMPLE 5 ROWS",
    ):
        assert ids(lake, entry) == [0, 1], entry
    assert "version 1" in str(lake.rows(f"EXPLAIN FROM {t} {then}"))
    with lake.connection.cursor() as cursor:
        for n, columns in ((0, 2), (2, 3), (1, 2)):
            cursor.execute(f"FROM {t} AS OF SYSTEM TIME ?", [moment(START + n * DAY)])
            assert cursor.fetch_arrow_table().shape == (n + 1, columns)
    lake.execute(f"BEGIN; CREATE TABLE own AS FROM {t} {then}; COMMIT")
    joined = f"own AS OF SYSTEM TIME now() JOIN {t} AS OF SYSTEM TIME $1 USING (id)"
    assert ids(lake, joined, "2020-01-01") == [0]
    zoned = f"SELECT max(id) FROM {t} AS OF SYSTEM TIME '2020-01-02 08:00'"
    assert (
        lake.cli(
            "sql", "--format", "csv", "-c", f"SET TIME ZONE 'Asia/Tokyo'; {zoned}"
        ).stdout.split()[-1]
        == "0"
    )
    for entry, text in {
        f"{t} AS OF SYSTEM TIME '1h'": "in the future",
        f"{t} AS OF SYSTEM TIME NULL": "is NULL",
        f"{t} AS OF SYSTEM TIME": "syntax error",
        f"{t} {then} {then}": "syntax error",
        f"own, {t} AS OF SYSTEM TIME own.id": "AS OF SYSTEM TIME",
        f"read_delta('{delta}', version => 1) {then}": "given twice",
        f"read_delta('{delta}', tag => 'a')": "no option",
        "delta_snapshots()": "path of one table",
        f"delta_snapshots('{lake.root.parent}')": "file_roots",
    }.items():
        assert text in lake.error(f"FROM {entry}")


def test_views_and_functions(lake, delta):
    t, then = f"read_delta('{delta}')", as_of(START + DAY)
    lake.execute(
        f"""CREATE SCHEMA past; CREATE TABLE past.own (id bigint);
        CREATE VIEW past.fixed AS FROM {t} {then};
        CREATE MATERIALIZED VIEW past.kept AS FROM {t} AS OF SYSTEM TIME '-1h';
        CREATE VIEW past.base AS SELECT id FROM {t};
        CREATE VIEW past.wide AS FROM {t};
        CREATE VIEW past.above AS FROM past.base WHERE id > 0;
        CREATE VIEW past.mixed AS FROM past.base UNION FROM past.own;
        CREATE VIEW past.versions AS SELECT version AS id FROM delta_snapshots('{delta}');
        CREATE FUNCTION past.rows_at(at timestamptz) RETURNS TABLE (id bigint)
          LANGUAGE sql AS $$ SELECT id FROM {t} AS OF SYSTEM TIME at $$"""
    )
    assert ids(lake, "past.versions") == [0, 1, 2]
    DeltaTable(delta).delete("id = 1")
    assert ids(lake, "past.versions") == [0, 1, 2, 3]
    lake.execute("REFRESH MATERIALIZED VIEW past.kept")
    assert ids(lake, "past.kept") == [0, 1, 2]
    assert ids(lake, "past.fixed") == [0, 1]
    assert ids(lake, f"past.above {then} UNION ALL FROM past.above") == [1, 2]
    assert ids(lake, "past.base AS OF SYSTEM TIME ?", "2020-01-01") == [0]
    assert ids(lake, "past.rows_at('2020-01-02')") == [0, 1]
    assert ids(lake, "past.rows_at(?)", moment(START)) == [0]
    for entry, text in {
        f"past.mixed {then}": "no history",
        f"past.versions {then}": "no history",
        f"past.fixed {then}": "two times",
        f"past.wide {then}": "columns",
        "past.rows_at((SELECT now()))": "not constant",
    }.items():
        assert text in lake.error(f"FROM {entry}")


def test_grants(named, delta):
    named.execute(
        f"""REVOKE pg_all_access FROM PUBLIC; CREATE ROLE analyst;
        CREATE VIEW v AS FROM read_delta('{delta}');
        CREATE VIEW fixed AS FROM read_delta('{delta}') {as_of(START)};
        GRANT SELECT ON v, fixed TO analyst"""
    )

    def error(entry):
        done = named.cli("sql", "-c", f"SET ROLE analyst; FROM {entry}")
        return done.stderr if done.returncode else None

    assert error("v, fixed") is None
    assert "may not read files" in error("v AS OF SYSTEM TIME now()")
    for entry in (
        f"delta_snapshots('{delta}')",
        "iceberg_refs('prod.n.t')",
        f"prod.n.t {as_of(START)}",
    ):
        assert "permission denied" in error(entry)
    named.execute("CREATE FUNCTION iceberg_refs(text) RETURNS int RETURN 7")
    assert named.rows("FROM iceberg_refs('a')") == [(7,)]


def test_stored_queries_keep_their_columns(lake):
    paths = [lake.root / uuid.uuid4().hex for _ in range(2)]
    a, b = (f"read_delta('{path}')" for path in paths)
    for path in paths:
        write_deltalake(path, numbers(0, 1))
    lake.execute(
        f"""CREATE SCHEMA grown;
        CREATE VIEW grown.joined AS FROM {a} a JOIN {b} b USING (id, k);
        CREATE VIEW grown.aliased AS FROM (FROM {a} a JOIN {b} b USING (id)) j(x, y, z);
        CREATE FUNCTION grown.f() RETURNS TABLE (id bigint, k bigint) LANGUAGE sql AS $$ SELECT * FROM {a} $$"""
    )
    for path in paths:
        grow(path)
    for entry, width in (("joined", 2), ("aliased", 3), ("f()", 2)):
        assert sorted(lake.rows(f"FROM grown.{entry}")) == [(0,) * width, (2,) * width]


def test_iceberg_times(named, create):
    table, (first, _, _) = three_appends(create)
    table.manage_snapshots().rollback_to_snapshot(first.snapshot_id).commit()
    with table.update_schema() as update:
        update.add_column("note", StringType()).rename_column("k", "renamed")
    table.append(pa.table({"id": [9], "renamed": [0], "note": ["new"]}))
    name, log = "prod." + ".".join(table.name()), table.history()
    for ms in [e.timestamp_ms - early for e in log[1:] for early in (0, 1)]:
        want = table.scan(
            snapshot_id=table.snapshot_as_of_timestamp(ms).snapshot_id
        ).to_arrow()
        same(named, f"{name} {as_of(ms)}", want)
        same(named, source(table, f", snapshot_from_timestamp = '{moment(ms)}'"), want)
    assert ids(named, f"{name} t AS OF SYSTEM TIME ?", moment(log[0].timestamp_ms)) == [
        0
    ]
    assert "next time available" in named.error(f"FROM {name} {as_of(START)}")
    assert named.rows(f"FROM iceberg_history('{name}')") == [
        (at.replace(tzinfo=dt.UTC), *rest)
        for at, *rest in (r.values() for r in table.inspect.history().to_pylist())
    ]
    listed = named.rows(f"FROM iceberg_snapshots('{folder(table)}')")
    for row, s in zip(listed, table.snapshots(), strict=True):
        assert row[:4] == (
            s.sequence_number,
            s.snapshot_id,
            moment(s.timestamp_ms),
            s.manifest_list,
        )
        assert row[4:7] == (
            "append",
            s.parent_snapshot_id,
            s == table.current_snapshot(),
        )
        assert json.loads(row[7]) == s.summary.model_dump()


@pytest.mark.parametrize("version", ["1", "2"])
def test_expired_snapshot_between_others(lake, create, version):
    table, snapshots = three_appends(create, **{"format-version": version})
    first, second, third = (
        f"{source(table)} {as_of(e.timestamp_ms)}" for e in table.history()
    )
    assert ids(lake, second) == [0, 1]
    table.maintenance.expire_snapshots().by_id(snapshots[1].snapshot_id).commit()
    assert "history is gone" in lake.error(f"FROM {second}")
    assert (ids(lake, first), ids(lake, third)) == ([0], [0, 1, 2])


def test_table_without_snapshots(lake, create):
    table = create(numbers(0, 1).schema)
    assert ids(lake, f"{source(table)} AS OF SYSTEM TIME now()") == []
    assert ids(lake, source(table, ", branch => 'main'")) == []
    assert lake.rows(f"FROM iceberg_snapshots('{folder(table)}')") == []
    assert "no snapshot at" in lake.error(f"FROM {source(table)} {as_of(START)}")


def test_tags_and_branches(named, create):
    table, snapshots = three_appends(create)
    first, second, third = (s.snapshot_id for s in snapshots)
    table.manage_snapshots().create_tag(second, "2024").create_branch(
        first, "Audit"
    ).commit()
    audit = source(table, ", branch => 'Audit'")
    assert ids(named, audit) == [0]
    table.append(numbers(7, 8), branch="Audit")
    with table.update_schema() as update:
        update.add_column("note", StringType())
    for path in (folder(table), "iceberg://prod/" + "/".join(table.name())):
        for option in ("tag => '2024'", f"snapshot_from_id => {second}"):
            same(
                named,
                f"iceberg_scan('{path}', {option})",
                table.scan().use_ref("2024").to_arrow(),
            )
        assert ids(named, f"read_iceberg('{path}', snapshot => 'Audit')") == [0, 7]
    assert ids(
        named, f"{audit} WHERE note IS NULL EXCEPT SELECT id FROM {source(table)}"
    ) == [7]
    assert ids(named, f"{source(table)} AS OF SYSTEM TIME now()") == [0, 1, 2]
    assert named.rows(f"FROM iceberg_refs('{folder(table)}')") == [
        ("2024", "tag", second),
        ("Audit", "branch", table.refs()["Audit"].snapshot_id),
        ("main", "branch", third),
    ]
    for options, text in {
        "tag => 'Audit'": "has no tag",
        "branch => 'audit'": "has no branch",
        "tag => ''": "is empty",
        "tag => '2024', branch => 'Audit'": "given twice",
    }.items():
        assert text in named.error(f"FROM {source(table, ', ' + options)}")
    done = named.cli(
        "load", folder(table), "--table", "t", "--create", "--snapshot", "Audit"
    )
    assert done.returncode == 0, done.stderr
    assert ids(named, "t") == [0, 7]


def test_a_reader_cannot_move_the_time_of_a_barrier_view(lake, delta):
    lake.execute(
        f"""CREATE VIEW pinned WITH (security_barrier)
        AS FROM read_delta('{delta}') AS OF SYSTEM TIME '2020-01-01 20:00'"""
    )
    lake.execute("SET TIME ZONE 'Pacific/Honolulu'")
    try:
        assert ids(lake, "pinned") == [0]
    finally:
        lake.execute("RESET TIME ZONE")


def test_definitions_after_a_column_is_replaced(named):
    path = named.root / f"replaced{uuid.uuid4().hex}"
    write_deltalake(path, pa.table({"id": [1], "note": ["a"], "secret": ["b"]}))
    t = f"read_delta('{path}')"
    named.execute(
        f"""CREATE VIEW shifted AS SELECT a, b FROM {t} t(a, b);
        CREATE VIEW steady AS SELECT a FROM {t} t(a);
        CREATE VIEW whole AS SELECT t::text FROM {t} t;
        CREATE TABLE guarded AS FROM (VALUES (1), (2)) v(added); CREATE ROLE reader;
        ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
        GRANT SELECT ON guarded TO reader; GRANT pg_read_server_files TO reader;
        REVOKE pg_all_access FROM PUBLIC;
        CREATE POLICY p ON guarded USING (EXISTS (FROM {t} WHERE id = added))"""
    )
    rows = pa.table({"id": [1], "secret": ["b"], "added": [1]})
    write_deltalake(path, rows, mode="overwrite", schema_mode="overwrite")
    assert "no longer have the columns" in named.error("FROM shifted")
    assert named.rows("FROM steady, whole") == [(1, "(1,b)")]
    done = named.cli(
        "sql", "-c", "SET ROLE reader; SELECT 'n=' || count(*) FROM guarded"
    )
    assert "n=1" in done.stdout, done.stderr


def test_the_text_and_the_types_of_views_follow_a_catalog(named, catalog):
    name, rows = f"t{uuid.uuid4().hex}", pa.table({"id": pa.array([1, 1], pa.int32())})
    table = catalog.create_table(f"n.{name}", rows.schema)
    table.append(rows)
    queries = [
        f"TABLE prod.n.{name}",
        f"SELECT DISTINCT n.{name}.*, prod.n.{name}.id + 1 AS more FROM prod.n.{name}",
        f"SELECT x::text AS id FROM prod.n.{name} AS OF SYSTEM TIME '-0s' x",
    ]
    for i, query in enumerate(queries):
        named.execute(f"CREATE VIEW v{i} AS {query}")
    with table.update_schema() as update:
        update.add_column("note", StringType())
        update.update_column("id", LongType())
    table.append(pa.table({"id": [1], "note": ["new"]}))
    for i in range(len(queries)):
        [(text,)] = named.rows(f"SHOW CREATE VIEW v{i}")
        named.execute(text.replace(f".v{i} ", f".again{i} ", 1))
        assert named.rows(f"FROM again{i}") == named.rows(f"FROM v{i}")
    assert named.connection.adbc_get_table_schema("v0").types == [pa.int64()]

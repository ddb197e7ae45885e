"""Tables with delete files: under a memory limit, and as the target of COPY."""

import uuid

import fastavro
import pytest
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.manifest import DataFileContent, ManifestEntryStatus
from pyiceberg.typedef import Record
from test_iceberg import add_deletes, folder, ids, numbers, source
from test_iceberg_write import copy, opened, rows


@pytest.fixture
def table(lake, tmp_path):
    catalog = SqlCatalog("test", uri=f"sqlite:///{tmp_path}/db")
    catalog.create_namespace("n")
    location = f"file://{lake.root}/{uuid.uuid4().hex}"
    return catalog.create_table("n.t", numbers(0, 1).schema, location)


def delete(table, positions, keys):
    """Delete rows of the only data file."""
    (task,) = table.scan().plan_files()
    add_deletes(
        table,
        {"file_path": [task.file.file_path] * len(positions), "pos": positions},
        [2147483546, 2147483545],
        content=DataFileContent.POSITION_DELETES,
        partition=Record(),
    )
    equality = {"content": DataFileContent.EQUALITY_DELETES, "equality_ids": [1]}
    add_deletes(table, {"id": keys}, [1], partition=Record(), **equality)


def leave_catalog(table):
    """Make the table one that Skein may append to, and return its folder."""
    path = folder(table)
    (path / "metadata/v1.metadata.json").write_text(table.metadata.model_dump_json())
    for file in path.glob("metadata/0*.metadata.json"):
        file.unlink()
    return path


def test_deletes_spill(lake, table):
    n = 400_000
    table.append(numbers(0, n))
    delete(table, range(0, n, 3), range(0, n, 2))
    table.append(numbers(0, 1))
    live = [0, *(i for i in range(n) if i % 2 and i % 3)]
    lake.execute("SET skein.query_memory = '8MB'")
    try:
        assert ids(lake, table) == live
        count = f"SELECT count(*) FROM {source(table)} a"
        assert "spilled" in str(lake.rows(f"EXPLAIN ANALYZE {count}"))
        join = f"{count} JOIN {source(table)} b USING (id) WHERE b.k < $1"
        assert lake.rows(join, 3) == [(len(live),)]
    finally:
        lake.execute("RESET skein.query_memory")


def test_append_and_overwrite_keep_the_past(lake, table):
    table.append(numbers(0, 4))
    first = table.current_snapshot().snapshot_id
    table.manage_snapshots().create_tag(first, "tag", 10**12).commit()
    table.manage_snapshots().create_branch(first, "side").commit()
    delete(table, [0], [1, 2])
    parent = table.current_snapshot().snapshot_id
    table.append(numbers(9, 10), branch="side")
    path = leave_catalog(table)

    lake.execute(copy("SELECT 1 AS id", path))
    assert ids(lake, table) == [1, 3]
    lake.execute(copy("SELECT 2 AS id", path, ", OVERWRITE"))
    assert ids(lake, table) == [2]
    after = opened(path)
    assert rows(after.scan()) == [{"id": 2, "k": None}]
    *earlier, append, overwrite = after.snapshots()
    assert earlier == table.snapshots()
    assert append.parent_snapshot_id == parent
    assert append.sequence_number == earlier[-1].sequence_number + 1
    assert ids(lake, table, options=f", snapshot => {append.snapshot_id}") == [1, 3]
    assert sorted(
        (m.content, e.data_file.content, e.sequence_number)
        for m in overwrite.manifests(after.io)
        for e in m.fetch_manifest_entry(after.io, discard_deleted=False)
        if e.status == ManifestEntryStatus.DELETED
    ) == [(0, 0, 1), (0, 0, 5), (1, 1, 2), (1, 2, 3)]
    summary = overwrite.summary
    assert summary["removed-delete-files"] == summary["removed-equality-deletes"] == "2"
    assert summary["total-delete-files"] == "0"
    assert after.refs()["main"].snapshot_id == overwrite.snapshot_id
    assert all(after.refs()[name] == table.refs()[name] for name in ("tag", "side"))
    assert [(e.snapshot_id, e.timestamp_ms) for e in after.history()] == [
        (s.snapshot_id, s.timestamp_ms) for s in (*table.history(), append, overwrite)
    ]
    lake.execute(copy("SELECT 1 AS id", path))
    assert ids(lake, table) == [1, 2]


def test_append_with_a_void_partition(lake, table):
    with table.update_spec() as update:
        update.add_field("id", "void", "none").add_identity("k")
    table.append(numbers(0, 1))
    path = leave_catalog(table)
    lake.execute(copy("SELECT 1 AS id, 7 AS k", path, ", PARTITION_BY k"))
    (task,) = opened(path).scan("id = 1").plan_files()
    assert task.file.partition == Record(None, 7)
    assert ids(lake, table, "id IS NOT NULL") == [0, 1]


def test_append_to_a_large_table(lake, table):
    """Only the counts in the metadata are large. An append reads no old manifest."""
    table.append(numbers(0, 1))
    table.current_snapshot().summary["total-data-files"] = "200000"
    name = table.current_snapshot().manifest_list.removeprefix("file://")
    with open(name, "rb") as file:
        reader = fastavro.reader(file)
        entries = [entry | {"added_files_count": 200_000} for entry in reader]
    with open(name, "wb") as file:
        fastavro.writer(file, reader.writer_schema, entries)
    path = leave_catalog(table)
    lake.execute(copy("SELECT 1 AS id", path))
    assert opened(path).current_snapshot().summary["total-data-files"] == "200001"

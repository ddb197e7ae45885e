"""Delta and Iceberg tables with the metadata of very many files.

deltalake and pyiceberg write one row. Their checkpoint and manifests then serve as
templates. File i has one row, with id i. Only the files of QUERIED days exist.
"""

import hashlib
import json
import uuid
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import fastavro
import pyarrow as pa
import pyarrow.parquet as pq
from deltalake import DeltaTable, write_deltalake
from pyiceberg.catalog.sql import SqlCatalog

FILES_PER_DAY = 100
FILES_PER_MANIFEST = 5_000
QUERIED = (7, 42)
SCHEMA = pa.schema(
    pa.field(name, kind, metadata={"PARQUET:field_id": str(i)})
    for i, (name, kind) in enumerate(
        {"id": "int64", "amount": "int64", "name": "string", "day": "int64"}.items(), 1
    )
)
# The file of the second commit. It is kept as "pending" in the table's folder.
SECOND_COMMIT = {
    "delta": f"_delta_log/{1:020}.json",
    "iceberg": "metadata/v2.metadata.json",
}
LATE_ID = -1  # of the file that this commit adds to the first queried day

Record = dict[str, Any]


def data_file(table: Path, i: int) -> tuple[str, int, Record]:
    """Return the relative path, the size and the row of a file."""
    day = QUERIED[0] if i == LATE_ID else i // FILES_PER_DAY
    name = uuid.UUID(bytes=hashlib.sha256(b"%d" % i).digest()[:16])
    path = f"day={day}/part-00000-{name}-c000.snappy.parquet"
    row = {
        "id": i,
        "amount": name.node % 10**5,
        "name": f"n{name.time_low}",
        "day": day,
    }
    if day not in QUERIED:
        return path, 1000 + name.time_mid, row
    (table / path).parent.mkdir(exist_ok=True)
    pq.write_table(pa.Table.from_pylist([row], SCHEMA), table / path)
    return path, (table / path).stat().st_size, row


def first_row() -> pa.Table:
    """Return the row of a template."""
    return pa.table({"id": [0], "amount": [0], "name": [""], "day": [0]})


def write_delta(table: Path, ids: Sequence[int]) -> None:
    """Write a checkpoint with the files in the order of ids."""

    def add(i: int) -> Record:
        path, size, row = data_file(table, i)
        partition = {"day": str(row.pop("day"))}
        stats = {"numRecords": 1, "minValues": row, "maxValues": row}
        stats["nullCount"] = dict.fromkeys(row, 0)
        text = json.dumps(stats, separators=(",", ":"))
        file = {"path": path, "size": size, "partitionValues": partition, "stats": text}
        return {"add": file | {"modificationTime": 1, "dataChange": True}}

    write_deltalake(table, first_row(), partition_by=["day"])
    DeltaTable(table).create_checkpoint()
    (checkpoint,) = table.glob("_delta_log/*.checkpoint.parquet")
    template = pq.read_table(checkpoint)
    parts = [template.filter(template["add"].is_null())]
    for at in range(0, len(ids), 50_000):
        actions = list(map(add, ids[at : at + 50_000]))
        parts.append(pa.Table.from_pylist(actions, template.schema))
    pq.write_table(pa.concat_tables(parts), checkpoint)
    hint = {"version": 0, "size": sum(map(len, parts))}
    checkpoint.with_name("_last_checkpoint").write_text(json.dumps(hint))
    (table / "pending").write_text(json.dumps(add(LATE_ID)) + "\n")


class AvroTemplate:
    """The schema, the header and the first record of an Avro file."""

    def __init__(self, path: str) -> None:
        with open(path, "rb") as file:
            reader: Any = fastavro.reader(file)
            self.header, self.record = reader.metadata, next(reader)
        self.schema = json.loads(self.header["avro.schema"])

    def write(self, path: Path, records: Iterable[Record]) -> int:
        """Write a file like it, and return its size."""
        with path.open("wb") as file:
            fastavro.writer(file, self.schema, records, "deflate", 64_000, self.header)
        return path.stat().st_size


def bound(value: int | str) -> bytes:
    """Return Iceberg's binary form of a value."""
    if isinstance(value, str):
        return value.encode()
    return value.to_bytes(8, "little", signed=True)


def write_iceberg(table: Path, ids: Sequence[int]) -> None:
    """Write manifests with the files in the order of ids, for the folder's final name."""
    location = table.with_suffix("")
    catalog = SqlCatalog("bench", uri="sqlite://", warehouse=str(table))
    catalog.create_namespace("template")
    template = catalog.create_table("template.t", first_row().schema)
    template.update_spec().add_identity("day").commit()
    template.append(first_row())
    metadata = json.loads(Path(template.metadata_location).read_text())
    (first,) = metadata["snapshots"]
    lists = AvroTemplate(first["manifest-list"])
    entries = AvroTemplate(lists.record["manifest_path"])
    (table / "metadata").mkdir()

    def entry(i: int) -> Record:
        path, size, row = data_file(table, i)
        bounds = [{"key": k, "value": bound(v)} for k, v in enumerate(row.values(), 1)]
        file = entries.record["data_file"] | {
            "file_path": f"{location}/{path}",
            "file_size_in_bytes": size,
            "partition": {"day": row["day"]},
            "lower_bounds": bounds,
            "upper_bounds": bounds,
        }
        return {**entries.record, "data_file": file}

    def manifest(some: Sequence[int]) -> Record:
        name, records = f"metadata/m{some[0]}.avro", list(map(entry, some))
        days = [r["data_file"]["partition"]["day"] for r in records]
        summary = {"lower_bound": bound(min(days)), "upper_bound": bound(max(days))}
        return {
            **lists.record,
            "manifest_path": f"{location}/{name}",
            "manifest_length": entries.write(table / name, records),
            "added_files_count": len(some),
            "added_rows_count": len(some),
            "partitions": [lists.record["partitions"][0] | summary],
        }

    def commit(number: int, name: str, manifests: list[Record]) -> None:
        lists.write(table / f"metadata/snap-{number}.avro", manifests)
        snapshot = first | {
            "snapshot-id": number,
            "sequence-number": number,
            "manifest-list": f"{location}/metadata/snap-{number}.avro",
            "summary": {"operation": "append"},
        }
        metadata["snapshots"].append(snapshot)
        metadata["current-snapshot-id"] = metadata["last-sequence-number"] = number
        metadata["refs"]["main"]["snapshot-id"] = number
        (table / name).write_text(json.dumps(metadata))

    metadata |= {"location": str(location), "snapshots": [], "snapshot-log": []}
    starts = range(0, len(ids), FILES_PER_MANIFEST)
    manifests = [manifest(ids[at : at + FILES_PER_MANIFEST]) for at in starts]
    commit(1, "metadata/v1.metadata.json", manifests)
    commit(2, "pending", [manifest([LATE_ID]), *manifests])

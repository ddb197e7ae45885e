"""Turns the arguments of the readers and writers into SQL, and saves a cluster's rows."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from uuid import uuid4

import pyarrow as pa

from . import csv_file
from .exceptions import refusal
from .tokens import literal, quote

# DuckDB's methods take pandas' names for some options.
_OPTIONS = {
    "sep": "delimiter",
    "dtype": "types",
    "na_values": "null",
    "na_rep": "null",
    "skiprows": "skip",
    "quotechar": "quote",
    "escapechar": "escape",
    "lineterminator": "new_line",
}
_TYPES = {str: "text", int: "bigint", float: "double", bool: "boolean"}
_CODECS = {".gz": "gzip", ".zst": "zstd"}
_LOCAL_OPTIONS = {
    "csv": {"compression", "delimiter", "header"},
    "parquet": {"compression"},
}


def sql_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options that are set, by their names in SQL."""
    return {_OPTIONS.get(k, k): v for k, v in options.items() if v is not None}


def read_query(function: str, path: Any, options: Mapping[str, Any]) -> str:
    """Return the query of a table function."""
    options = sql_options(options)
    if isinstance(types := options.get("types"), Mapping):
        options["types"] = {k: _TYPES.get(v, v) for k, v in types.items()}
    if not isinstance(options.get("header", True), bool):
        raise TypeError("header is True or False. To skip lines, pass skiprows.")
    arguments = (f", {quote(k)} => {literal(v)}" for k, v in options.items())
    return f"SELECT * FROM {function}({literal(path)}{''.join(arguments)})"


def copy_target(path: str, kind: str, options: Mapping[str, Any]) -> str:
    """Return the end of a COPY statement, from TO on."""
    options, clauses = dict(options), [f"FORMAT {kind}"]
    if keys := options.pop("partition_by", None):
        keys = [keys] if isinstance(keys, str) else keys
        clauses.append(f"PARTITION_BY ({', '.join(map(quote, keys))})")
        path = path.removesuffix("/") + "/"
    if not path.endswith("/") and options.get("overwrite"):
        del options["overwrite"]  # One file is always replaced.
    clauses += (f"{quote(k)} {literal(v)}" for k, v in options.items())
    return f"TO {literal(path)} ({', '.join(clauses)})"


def check_local(path: str, kind: str, options: Mapping[str, Any]) -> None:
    """Refuse what save() cannot write."""
    known = _LOCAL_OPTIONS[kind] | (
        {"overwrite"} if options.get("overwrite") else set()
    )
    if unknown := ["a folder"] * path.endswith("/") + sorted(set(options) - known):
        raise refusal(
            "0A000",
            f"a cluster's result cannot be written to this machine with {unknown[0]}",
            "Write to an s3:// path, use COPY TO for the server's folders, or write "
            "the frame of .df() or .pl().",
        )


def save(
    reader: pa.RecordBatchReader, path: str, kind: str, options: Mapping[str, Any]
) -> None:
    """Write a local file, which replaces an old one only when it is complete."""
    from pyarrow import parquet

    target = Path(path).expanduser()
    target.parent.mkdir(parents=True, exist_ok=True)
    partial = target.with_name(f".skein-{uuid4().hex}")
    schema = reader.schema
    default = "snappy" if kind == "parquet" else _CODECS.get(target.suffix, "none")
    codec = options.get("compression", default).lower()
    codec = None if codec in ("none", "uncompressed") else codec
    try:
        if kind == "parquet":
            with parquet.ParquetWriter(partial, schema, compression=codec) as writer:
                for batch in reader:
                    writer.write_batch(batch)
        else:
            with pa.output_stream(partial, codec) as sink:
                delimiter = options.get("delimiter", ",")
                csv_file.write(reader, sink, delimiter, options.get("header", True))
        os.replace(partial, target)
    finally:
        partial.unlink(missing_ok=True)


def saved_column(name: str, column: pa.DataType, kind: str) -> str:
    """Return SQL for a column of save(). What pyarrow cannot write becomes text."""
    name = quote(name)
    if kind == "csv":
        return f"{csv_file.as_text(name, column)} AS {name}"
    return f"{name}::text AS {name}" if _has_interval(column) else name


def _has_interval(column: pa.DataType) -> bool:
    parts = (column.field(i).type for i in range(column.num_fields))
    return bool(pa.types.is_interval(column)) or any(map(_has_interval, parts))

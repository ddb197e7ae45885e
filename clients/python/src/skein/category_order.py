"""Sends the order of a frame's categoricals to the server, as metadata of their fields."""

import json
import sys
from collections.abc import Iterator
from itertools import chain, islice
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from .batches import reader_of
from .categories import CATEGORIES, is_ordered

# The categories are a part of the table's definition, which has at most 1 MiB.
MAX_BYTES = 900_000

_SUPPORTED = (
    pa.types.is_string,
    pa.types.is_large_string,
    pa.types.is_integer,
    pa.types.is_floating,
    pa.types.is_decimal,
    pa.types.is_date,
    pa.types.is_timestamp,
)


class OrderedFrame:
    """The batches of a frame, with the categories of its ordered columns."""

    def __init__(self, data: Any) -> None:
        # These two have the columns whose values alone would sort in another order.
        self.declared: list[int] = []
        self.lost: dict[int, str] = {}  # With the reasons.
        self._room = MAX_BYTES
        source = reader_of(data)
        self._categories = _known_categories(data)
        self._streamed = [
            i
            for i, field in enumerate(source.schema)
            if is_ordered(field.type) and i not in self._categories
        ]
        first = list(islice(source, 1 if self._streamed else 0))
        self._categories |= {i: first[0][i].dictionary for i in self._streamed}
        self._batches = chain(first, source)
        self.fields = [self._declare(i, field) for i, field in enumerate(source.schema)]

    def _declare(self, i: int, field: pa.Field) -> pa.Field:
        values = self._categories.get(i)
        if values is None or len(values) == values.null_count:
            return field
        if values.type == pa.string_view():
            values = values.cast(pa.large_string())
        if pa.types.is_nested(values.type) or isinstance(
            values.type, pa.BaseExtensionType
        ):
            self.lost[i] = f"they have the type {values.type}"
            return field
        values = values.drop_null().unique()
        matters = values != values.sort()
        reason = f"they have the type {values.type}"
        if any(test(values.type) for test in _SUPPORTED):
            labels = values.cast(pa.string()).to_pylist()
            text = json.dumps(labels, ensure_ascii=False, separators=(",", ":"))
            if (size := _stored_size(text)) <= self._room:
                self._room -= size
                if matters:
                    self.declared.append(i)
                return field.with_metadata({**(field.metadata or {}), CATEGORIES: text})
            reason = f"those of the frame take more than {MAX_BYTES} bytes"
        if matters:
            self.lost[i] = reason
        return field

    def reader(self, names: list[str]) -> pa.RecordBatchReader:
        """Return the batches with other column names. It can be called once."""
        schema = pa.schema(map(pa.Field.with_name, self.fields, names))

        def batches() -> Iterator[pa.RecordBatch]:
            for batch in self._batches:
                for i in self._streamed:
                    if not _follows(batch[i].dictionary, self._categories[i]):
                        self.lost[i] = "they differ between its batches"
                yield pa.RecordBatch.from_arrays(batch.columns, schema=schema)

        return pa.RecordBatchReader.from_batches(schema, batches())


def _known_categories(data: Any) -> dict[int, pa.Array]:
    """Return the categories of a frame in memory, which may have no batch."""
    polars = sys.modules.get("polars")
    if polars and isinstance(data, polars.DataFrame):
        return {
            i: pa.array(kind.categories.to_list(), pa.string())
            for i, kind in enumerate(data.dtypes)
            if isinstance(kind, polars.Enum)
        }
    return {
        i: column.chunk(0).dictionary
        for i, column in enumerate(data.columns if isinstance(data, pa.Table) else ())
        if is_ordered(column.type) and column.num_chunks == 1
    }


def _follows(values: pa.Array, categories: pa.Array) -> bool:
    """Return whether some values are categories, in their order."""
    if values == categories:
        return True
    if values.type == pa.string_view():
        values, categories = values.cast(pa.string()), categories.cast(pa.string())
    positions = pc.index_in(values, categories)
    return not positions.null_count and bool(positions == positions.sort())


def _stored_size(text: str) -> int:
    """Return the bytes of JSON within a string of JSON, as Go escapes both."""
    escapes = sum(map(text.count, '"\\')) + 6 * sum(map(text.count, "<>&\u2028\u2029"))
    return len(text.encode()) + escapes

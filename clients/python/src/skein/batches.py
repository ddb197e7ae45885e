"""Turns a frame into record batches that each fit a Flight message."""

from collections.abc import Iterator
from typing import Any

import pyarrow as pa
import pyarrow.dataset

# The size of the batches that are sent. The server decodes one while the next is on its way.
BATCH_BYTES = 4 << 20
# Views are converted in slices, because the conversion copies them.
_CAST_ROWS = 32768


def reader_of(data: Any) -> pa.RecordBatchReader:
    """Return at least one batch, and none much larger than BATCH_BYTES unless a row is."""
    source = _open(data)
    schema = pa.schema(map(_without_views, source.schema), source.schema.metadata)

    def batches() -> Iterator[pa.RecordBatch]:
        sent = False
        for batch in source:
            sent = True
            if schema == source.schema:
                yield from _cut(batch)
                continue
            for start in range(0, max(1, batch.num_rows), _CAST_ROWS):
                yield from _cut(batch.slice(start, _CAST_ROWS).cast(schema))
        if not sent:  # The driver sends the table's name with the first batch.
            yield pa.RecordBatch.from_pylist([], schema=schema)

    has_list_views = any(map(_has_list_view, schema.types))
    parts = map(_compact, batches()) if has_list_views else batches()
    return pa.RecordBatchReader.from_batches(schema, parts)


def _has_list_view(kind: pa.DataType) -> bool:
    parts = (kind.field(i).type for i in range(kind.num_fields))
    is_view = pa.types.is_list_view(kind) or pa.types.is_large_list_view(kind)
    return is_view or any(map(_has_list_view, parts))


def _compact(batch: pa.RecordBatch) -> pa.RecordBatch:
    """Copy a slice. The driver misreads list views that begin inside their buffers."""
    columns = [pa.concat_arrays([column]) for column in batch.columns]
    return pa.RecordBatch.from_arrays(columns, schema=batch.schema)


def _open(data: Any) -> pa.RecordBatchReader:
    if isinstance(data, pa.RecordBatchReader):
        return data  # The C interface would turn its KeyboardInterrupt into an error.
    if isinstance(data, pyarrow.dataset.Dataset):
        data = data.scanner()
    if isinstance(data, pyarrow.dataset.Scanner):
        return data.to_reader()
    if hasattr(data, "__arrow_c_stream__"):
        return pa.RecordBatchReader.from_stream(data)
    if hasattr(data, "__arrow_c_array__"):
        return pa.table(pa.record_batch(data)).to_reader()
    if type(data).__name__ == "PyCapsule":
        return pa.RecordBatchReader._import_from_c_capsule(data)
    return pa.Table.from_batches(data).to_reader()


def _cut(batch: pa.RecordBatch) -> Iterator[pa.RecordBatch]:
    """Halve a batch until its parts are small, so that rows of any size are handled."""
    if batch.num_rows <= 1 or sum(map(_size, batch.columns)) <= BATCH_BYTES:
        yield batch
    else:
        half = batch.num_rows // 2
        yield from _cut(batch.slice(0, half))
        yield from _cut(batch.slice(half))


def _size(column: pa.Array) -> int:
    """Return the bytes that a slice adds to a message. A dictionary is sent once."""
    if pa.types.is_dictionary(column.type):
        column = column.indices
    return int(column.nbytes)


def _without_views(field: pa.Field) -> pa.Field:
    """Replace view types. A slice of them would carry the values of the whole column."""
    kind = field.type
    if kind == pa.string_view():
        return field.with_type(pa.large_string())
    if kind == pa.binary_view():
        return field.with_type(pa.large_binary())
    if pa.types.is_large_list(kind):
        return field.with_type(pa.large_list(_without_views(kind.value_field)))
    if pa.types.is_list(kind):
        return field.with_type(pa.list_(_without_views(kind.value_field)))
    if pa.types.is_fixed_size_list(kind):
        item = _without_views(kind.value_field)
        return field.with_type(pa.list_(item, kind.list_size))
    if pa.types.is_struct(kind):
        return field.with_type(pa.struct(map(_without_views, kind)))
    return field

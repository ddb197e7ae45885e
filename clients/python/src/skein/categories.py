"""Restores the ordered categoricals of a result from its fields' metadata."""

import json
from typing import TYPE_CHECKING

import pyarrow as pa
import pyarrow.compute as pc

if TYPE_CHECKING:
    import pandas
    import polars

# Each has a JSON array of texts in ascending order.
CATEGORIES = b"skein.categories"
ENUM_LABELS = b"skein.enum_labels"


def restored(table: pa.Table, plain: bool = False) -> pa.Table:
    """Give the dictionaries of ordered categoricals all their categories, in order.

    With plain, enums and computed categoricals become such dictionaries too.
    connect() leaves them alone, because programs rely on the types of its results.
    """
    for i, field in enumerate(table.schema):
        if not plain and not pa.types.is_dictionary(field.type):
            continue
        metadata = field.metadata or {}
        labels = metadata.pop(CATEGORIES, None)
        if labels := labels or plain and metadata.pop(ENUM_LABELS, None):
            column = _encoded(table[i], pa.array(json.loads(labels), pa.string()))
            metadata.pop(b"skein.large", None)
            field = field.with_type(column.type).with_metadata(metadata)
            table = table.set_column(i, field, column)
    return table


def _encoded(column: pa.ChunkedArray, labels: pa.Array) -> pa.ChunkedArray:
    index = pa.int32()
    if pa.types.is_dictionary(column.type):
        index, column = column.type.index_type, column.cast(column.type.value_type)
    values = labels.cast(column.type)
    codes = pc.index_in(column, values)
    if codes.null_count > column.null_count:
        # A write has added values. They get the places where the server sorts them.
        others = column.filter(codes.is_null()).drop_null().unique().sort()
        both = pa.concat_arrays([values, others])
        values = both.sort() if values == values.sort() else both
        codes, index = pc.index_in(column, values), pa.int32()
    if len(values) > 2 ** (index.bit_width - pa.types.is_signed_integer(index)):
        index = pa.int32()
    return pa.chunked_array(
        pa.DictionaryArray.from_arrays(chunk, values, ordered=True)
        for chunk in codes.cast(index).chunks or [pa.array([], index)]
    )


def is_ordered(kind: pa.DataType) -> bool:
    """Return whether a type is that of an ordered categorical."""
    return bool(pa.types.is_dictionary(kind) and kind.ordered)


def pandas_frame(table: pa.Table) -> "pandas.DataFrame":
    """Convert a table of restored(). pyarrow alone drops the time zone of categories."""
    frame = table.to_pandas()
    for i, kind in enumerate(table.schema.types):
        if is_ordered(kind) and (zone := getattr(kind.value_type, "tz", None)):
            column = frame.iloc[:, i].cat
            if column.categories.tz is None:
                zoned = column.categories.tz_localize("UTC").tz_convert(zone)
                frame.isetitem(i, column.rename_categories(zoned))
    return frame


def polars_frame(table: pa.Table) -> "polars.DataFrame":
    """Convert a table of restored(). Its ordered dictionaries of text become enums."""
    import polars

    enums = {}
    for i, field in enumerate(table.schema):
        if is_ordered(field.type) and table[i].num_chunks:
            values = table[i].chunk(0).dictionary
            table = table.set_column(i, field.name, table[i].cast(values.type))
            if values.type in (pa.string(), pa.large_string()):
                enums[i] = polars.Enum(values.to_pylist())
    frame = polars.DataFrame(table)
    for i, enum in enums.items():
        frame.replace_column(i, frame.to_series(i).cast(enum))
    return frame

"""Turns a result into plain values that are equal only if a user would see the same result.

The container, the column names, the order, the kinds of types and the values count. The width of a type does not, nor
does a float's 13th digit.
"""

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa


def comparable(value):
    match value:
        case pd.DataFrame():
            return (
                "pandas",
                list(value.index),
                [(name, *_series(column)) for name, column in value.items()],
            )
        case pl.DataFrame():
            return "polars", comparable(value.to_arrow())
        case pa.Table():
            return "arrow", [
                (f.name, _arrow_kind(f.type), comparable(value[i].to_pylist()))
                for i, f in enumerate(value.schema)
            ]
        case np.ndarray():
            return "numpy", value.dtype.kind, comparable(value.tolist())
        case np.generic():
            return comparable(value.item())
        case dict():
            return "dict", [(key, comparable(item)) for key, item in value.items()]
        case list() | tuple():
            return type(value)(map(comparable, value))
        case float():
            return f"float {value:.12g}"
    return repr(value)


def _series(column):
    kind = column.dtype.kind
    if isinstance(column.dtype, pd.CategoricalDtype):
        kind = list(column.cat.categories), column.cat.ordered
    return kind, [
        None if missing else comparable(v)
        for v, missing in zip(column, column.isna(), strict=True)
    ]


def _arrow_kind(of):
    if pa.types.is_list(of) or pa.types.is_large_list(of):
        return [_arrow_kind(of.value_type)]
    if pa.types.is_timestamp(of):
        return "timestamp", of.tz
    return str(of).removeprefix("large_").removesuffix("_view").rstrip("0123456789")

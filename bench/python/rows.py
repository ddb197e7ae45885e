"""The comparison of results from engines that choose different numeric types."""

import math
from decimal import Decimal
from typing import Any

import duckdb
import pyarrow as pa

Row = tuple[Any, ...]
MANY = 1_000_000  # rows from which a result is compared by its hash


def same_value(a: Any, b: Any) -> bool:
    """Compare exact numbers exactly, and floats to a relative difference of 1e-9.

    A float also equals a decimal of six or more places that is its rounded value.
    """
    if a == b or a is None or b is None or float not in (type(a), type(b)):
        return bool(a == b)
    exponents = [int(x.as_tuple().exponent) for x in (a, b) if isinstance(x, Decimal)]
    step = max((10.0**e for e in exponents if e <= -6), default=1e-12)
    return math.isclose(a, b, abs_tol=step) or (math.isnan(a) and math.isnan(b))


def sorted_rows(table: pa.Table) -> list[Row]:
    """Sort the rows in a way that rounding errors rarely change."""

    def key(value: Any) -> Row:
        if isinstance(value, int | float | Decimal):
            return 1, round(float(value), 4), ""
        return (0, 0, "") if value is None else (2, 0, str(value))

    rows = zip(*(column.to_pylist() for column in table.columns), strict=True)
    return sorted(rows, key=lambda row: [key(value) for value in row])


def digest(table: pa.Table) -> object:
    """Hash the rows in a way that does not depend on their order."""
    with duckdb.connect() as duck:
        duck.register("t", table)
        return duck.execute("SELECT sum(hash(t)) FROM t").fetchall()


def difference(got: pa.Table, want: pa.Table) -> str:
    """Describe the first difference, in any row order. Equal results give ""."""
    if got.shape != want.shape:
        return f"{got.shape} rows and columns, not {want.shape}"
    if want.num_rows >= MANY:
        got = got.rename_columns(want.column_names).cast(want.schema)
        return "" if digest(got) == digest(want) else "other rows"
    for row, other in zip(sorted_rows(got), sorted_rows(want), strict=True):
        if not all(map(same_value, row, other)):
            return f"{row}, not {other}"
    return ""

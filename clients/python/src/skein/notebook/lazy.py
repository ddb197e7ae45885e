"""Evaluates Arrow datasets and lazy polars frames, for some columns and rows."""

import operator
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial, reduce
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.dataset

from .conditions import Condition, Test, value_type
from .variables import spooled

# Raises an error if the statement was interrupted.
Check = Callable[[], None]

_ORDERINGS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
# Statistics rule out a file for a few equalities, but not always for a list.
_MAX_EQUALITIES = 16


def _is_polars(data: Any) -> bool:
    polars = sys.modules.get("polars")
    return polars is not None and isinstance(data, polars.LazyFrame)


def is_lazy(data: Any) -> bool:
    """Return whether the rows of a frame must be computed or read from files."""
    return isinstance(data, pyarrow.dataset.Dataset) or _is_polars(data)


def labels_of(data: Any) -> list[str]:
    """Return the column names of a lazy frame."""
    return list(data.collect_schema() if _is_polars(data) else data.schema.names)


def without_rows(data: Any) -> Any:
    """Return an empty frame with the same columns, or None if only rows show their types."""
    if not _is_polars(data):
        return pa.Table.from_batches([], data.schema)
    polars, schema = sys.modules["polars"], data.collect_schema()
    if any("Unknown" in str(kind) for kind in schema.values()):
        return None
    return polars.DataFrame(schema=schema)


def evaluated(
    data: Any, columns: list[int], where: Condition, limit: int | None, check: Check
) -> Any:
    """Compute a lazy frame once for all scans, which could otherwise get other rows.

    The result has at least the rows for which where holds. With a limit, where is None.
    """
    evaluate = _collected if _is_polars(data) else partial(_read, check=check)
    if (kept := _filter(data, where)) is not None:
        # A library cannot filter columns of every type, such as Arrow's views. An error
        # that the filter has not caused comes again.
        with suppress(*_library_errors()):
            return evaluate(data, columns, kept, limit)
    return evaluate(data, columns, None, limit)


def _library_errors() -> list[type[BaseException]]:
    if polars := sys.modules.get("polars"):
        errors = polars.exceptions
        return [pa.ArrowException, errors.PolarsError, errors.PanicException]
    return [pa.ArrowException]


def _filter(data: Any, where: Condition) -> Any:
    """Return a condition as an expression of a frame's library, or None for all rows."""
    if not _is_polars(data):
        return _expression(where, partial(_arrow_test, data.schema))
    # By default, polars 1 moves a filter below a Python function, which may change values.
    if where is None or "OPAQUE_PYTHON" in data.explain(optimized=False):
        return None
    return _expression(where, partial(_polars_test, data.collect_schema().dtypes()))


def _collected(data: Any, columns: list[int], kept: Any, limit: int | None) -> Any:
    data = data if kept is None else data.filter(kept)
    data = data.select(sys.modules["polars"].nth(columns))
    return (data if limit is None else data.head(limit)).collect()


def _read(
    data: Any, columns: list[int], kept: Any, limit: int | None, check: Check
) -> pa.Table:
    names = data.schema.names
    # A scanner takes a name with a dot for a path.
    by_name = len(set(names)) == len(names) and not any("." in name for name in names)
    chosen = [names[i] for i in columns] if by_name else None
    scanner = data.scanner(columns=chosen, filter=kept)
    table = scanned(scanner, check) if limit is None else scanner.head(limit)
    return table if by_name else table.select(columns)


def scanned(scanner: pyarrow.dataset.Scanner, check: Check) -> pa.Table:
    """Return the rows of a scanner, in a temporary file."""
    reader = scanner.to_reader()

    def batches() -> Iterator[pa.RecordBatch]:
        for batch in reader:
            check()
            yield batch

    return spooled(pa.RecordBatchReader.from_batches(reader.schema, batches()))


def _expression(where: Condition, of_test: Callable[[Test], Any]) -> Any:
    """Return a library's form of a condition, or None for all rows."""
    if where is None or isinstance(where, Test):
        return where and of_test(where)
    parts = [_expression(part, of_test) for part in where.parts]
    known = [part for part in parts if part is not None]
    if where.op == "or":
        return reduce(operator.or_, known) if len(known) == len(parts) else None
    return reduce(operator.and_, known) if known else None


def _compared(
    column: Any, test: Test, constant: Callable[[Any], Any], is_in: Callable[[], Any]
) -> Any:
    """Return a test in the operators that both libraries have."""
    if test.op == "is null":
        return column.is_null()
    if test.op == "is not null":
        return ~column.is_null()
    if test.op in _ORDERINGS:
        return _ORDERINGS[test.op](column, constant(test.values[0]))
    if 0 < len(test.values) <= _MAX_EQUALITIES:
        found = reduce(operator.or_, (column == constant(v) for v in test.values))
    else:
        found = is_in()
    return found if test.op == "in" else ~found


def _arrow_test(schema: pa.Schema, test: Test) -> pc.Expression | None:
    field = schema.field(test.column)
    if schema.names.count(field.name) > 1:
        return None
    column, kind = pc.field(field.name), value_type(field.type)
    if kind != field.type:  # A dictionary can have NULL among its values.
        column = column.cast(kind)
    return _compared(
        column,
        test,
        partial(pa.scalar, type=kind),
        lambda: column.isin(pa.array(test.values, kind)),
    )


def _polars_test(kinds: list[Any], test: Test) -> Any:
    polars = sys.modules["polars"]
    column, kind = polars.nth(test.column), kinds[test.column]
    if kind == polars.Object:  # Its values are converted after the filter.
        return None
    if kind in (polars.Categorical, polars.Enum):  # These have an order of their own.
        column, kind = column.cast(polars.String), polars.String
    stored = polars.Int64 if kind.is_temporal() else kind
    return _compared(
        column,
        test,
        lambda value: polars.lit(value, stored).cast(kind),
        lambda: column.is_in(
            polars.lit(polars.Series(test.values, dtype=stored).cast(kind)).implode()
        ),
    )

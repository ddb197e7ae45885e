"""The part of a frame that one statement can read."""

import sys
import weakref
from collections.abc import Callable, Iterator
from functools import partial
from itertools import chain
from typing import Any, NamedTuple

import pyarrow as pa
import pyarrow.dataset

from ..batches import reader_of
from ..categories import is_ordered
from ..category_order import OrderedFrame
from ..registered import column_names
from .columns import Columns, columns_of
from .demand import Demand
from .variables import Frame, spooled

# The key of a field's metadata that says why the column cannot be read.
UNREADABLE = b"skein.unreadable"

# The rows that are converted at a time.
_SLICE_ROWS = 128 << 10
# An embedded server checks a dictionary for each batch, so a larger one is decoded.
_MAX_DICTIONARY = 8192
# A lazy frame is evaluated whole for a greater LIMIT. A scanner keeps its head in memory.
_MAX_HEAD_ROWS = 1 << 22

# Raises an error if the statement was interrupted.
Check = Callable[[], None]


class _Loaded(NamedTuple):
    """The rows of a frame in memory."""

    source: Columns
    # For a lazy frame: the columns and the number of rows that were asked for.
    columns: list[int] | None = None
    limit: int | None = None


_loaded: weakref.WeakKeyDictionary[Frame, _Loaded] = weakref.WeakKeyDictionary()


class Excerpt:
    """Has all columns of a frame, but some that the statement cannot read are NULL.

    With narrow, that holds for all such columns. Otherwise it holds only where it saves
    work, because an embedded server chooses the columns by itself.
    """

    def __init__(
        self, frame: Frame, demand: Demand, any_case: bool, narrow: bool, check: Check
    ) -> None:
        self._narrow = narrow
        names = column_names(_labels(frame, check), any_case)
        wanted = [i for i, name in enumerate(names) if demand.includes(name)]
        self._source, held, _ = _load(frame, wanted, demand.rows, check)
        self.rows = self._source.rows
        # The position in the source of each column that has values.
        self._positions = {
            i: at
            for at, i in enumerate(held or range(len(names)))
            if demand.includes(names[i]) or not (narrow or self._source.is_costly(at))
        }
        fields = [pa.field(name, pa.null()) for name in names]
        for i, at in list(self._positions.items()):
            if reason := self._source.refusal(at):
                fields[i] = fields[i].with_metadata({UNREADABLE: reason})
                del self._positions[i]
        # Why the order of a column's categories is lost.
        self.lost: dict[int, str] = {}
        if columns := list(self._positions):
            ordered = _ordered(self._source.sample(list(self._positions.values())))
            self.lost = {columns[at]: reason for at, reason in ordered.lost.items()}
            for i, field in zip(columns, ordered.fields, strict=True):
                fields[i] = field.with_name(names[i])
        self.schema = pa.schema(fields)

    def reader(self, columns: list[int], start: int, stop: int) -> pa.RecordBatchReader:
        """Return a range of rows. They are converted as they are read."""
        fields = [self.schema.field(i) for i in columns]
        batches = self._batches(columns, start, min(stop, self.rows))
        first = next(batches, None) or [pa.nulls(0, field.type) for field in fields]
        schema = pa.schema(fields if self._narrow else map(_as_sent, fields, first))
        convert = partial(pa.RecordBatch.from_arrays, schema=schema)
        return pa.RecordBatchReader.from_batches(
            schema, map(convert, chain([first], batches))
        )

    def _batches(self, columns: list[int], start: int, stop: int) -> Iterator[Any]:
        """Yield the arrays of each batch."""
        tables = (
            self._slice(columns, low, min(low + _SLICE_ROWS, stop))
            for low in range(start, stop, _SLICE_ROWS)
        )
        if (first := next(tables, None)) is not None:
            batches = (b for t in chain([first], tables) for b in t.to_batches())
            source = pa.RecordBatchReader.from_batches(first.schema, batches)
            for batch in reader_of(source):
                yield batch.columns

    def _slice(self, columns: list[int], start: int, stop: int) -> pa.Table:
        arrays = [
            self._source.slice(self._positions[i], start, stop)
            if i in self._positions
            else pa.nulls(stop - start)
            for i in columns
        ]
        return pa.Table.from_arrays(arrays, names=[""] * len(arrays))


def _as_sent(field: pa.Field, values: pa.Array) -> pa.Field:
    kind = field.type
    if not pa.types.is_dictionary(kind) or len(values.dictionary) <= _MAX_DICTIONARY:
        return field
    decodable = pa.types.is_string, pa.types.is_large_string, pa.types.is_primitive
    can_decode = any(test(kind.value_type) for test in decodable)
    return field.with_type(kind.value_type) if can_decode else field


def _ordered(sample: Any) -> OrderedFrame:
    """Return the fields of a sample. Its chunks are compared if they have categories."""
    ordered = OrderedFrame(sample)
    chunked = sample.columns if isinstance(sample, pa.Table) else []
    if any(is_ordered(column.type) and column.num_chunks > 1 for column in chunked):
        for _ in ordered.reader(sample.column_names):
            pass
    return ordered


def _is_lazy_polars(data: Any) -> bool:
    polars = sys.modules.get("polars")
    return polars is not None and isinstance(data, polars.LazyFrame)


def is_lazy(frame: Frame) -> bool:
    """Return whether the rows of a frame must be computed or read from files."""
    return isinstance(frame.data, pyarrow.dataset.Dataset) or _is_lazy_polars(
        frame.data
    )


def _labels(frame: Frame, check: Check) -> list[str]:
    if _is_lazy_polars(frame.data):
        return list(frame.data.collect_schema())
    if is_lazy(frame):
        return list(frame.data.schema.names)
    return _load(frame, [], None, check).source.labels


def _load(frame: Frame, columns: list[int], limit: int | None, check: Check) -> _Loaded:
    """Return at least some columns and first rows. A frame keeps the last answer."""
    known, data = _loaded.get(frame), frame.data
    if known and _covers(known, columns, limit):
        return known
    if is_lazy(frame) and not _labels(frame, check):
        known = _Loaded(columns_of(pa.table({})))
    elif is_lazy(frame):
        # A column is needed to count rows, and a row to see what a Python function returns.
        columns = columns or [0]
        limit = None if limit is None or limit > _MAX_HEAD_ROWS else max(limit, 1)
        source = columns_of(_evaluated(data, columns, limit, check))
        is_cut = limit is not None and source.rows >= limit
        known = _Loaded(source, columns, limit if is_cut else None)
    elif isinstance(data, pyarrow.dataset.Scanner):  # It may be readable only once.
        known = _Loaded(columns_of(_scanned(data, check)))
    else:
        known = _Loaded(columns_of(data))
    _loaded[frame] = known
    return known


def _covers(known: _Loaded, columns: list[int], limit: int | None) -> bool:
    has_rows = known.limit is None or (limit is not None and limit <= known.limit)
    return has_rows and (known.columns is None or set(columns) <= set(known.columns))


def _evaluated(data: Any, columns: list[int], limit: int | None, check: Check) -> Any:
    """Compute a lazy frame once for all scans, which could otherwise get other rows."""
    if _is_lazy_polars(data):
        data = data.select(sys.modules["polars"].nth(columns))
        return (data if limit is None else data.head(limit)).collect()
    names = data.schema.names
    # A scanner takes a name with a dot for a path.
    by_name = len(set(names)) == len(names) and not any("." in name for name in names)
    scanner = data.scanner(columns=[names[i] for i in columns] if by_name else None)
    table = _scanned(scanner, check) if limit is None else scanner.head(limit)
    return table if by_name else table.select(columns)


def _scanned(scanner: pyarrow.dataset.Scanner, check: Check) -> pa.Table:
    reader = scanner.to_reader()

    def batches() -> Iterator[pa.RecordBatch]:
        for batch in reader:
            check()
            yield batch

    return spooled(pa.RecordBatchReader.from_batches(reader.schema, batches()))

"""The part of a frame that one statement can read."""

import weakref
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Any, NamedTuple

import pyarrow as pa
import pyarrow.dataset

from ..batches import reader_of
from ..categories import is_ordered
from ..category_order import OrderedFrame
from ..errors import error
from ..printed_numbers import marked
from ..registered import column_names
from . import lazy
from .columns import Columns, columns_of
from .conditions import value_type
from .demand import Demand
from .lazy import Check
from .objects import Typed, is_readable
from .scans import Need
from .variables import Frame

# The key of a field's metadata that says why the column cannot be read.
UNREADABLE = b"skein.unreadable"
# The key that marks decimals which stand for integers.
_INTEGERS = b"skein.integers"

# The rows that are converted at a time.
_SLICE_ROWS = 128 << 10
# An embedded server checks a dictionary for each batch, so a larger one is decoded.
_MAX_DICTIONARY = 8192
# A lazy frame is evaluated whole for a greater LIMIT. A scanner keeps its head in memory.
_MAX_HEAD_ROWS = 1 << 22


class _Loaded(NamedTuple):
    """The rows of a frame in memory."""

    source: Columns
    # For a lazy frame: the columns and the number of rows that were asked for.
    columns: list[int] | None = None
    limit: int | None = None
    # What its scans needed, if they have chosen those.
    need: Need | None = None


_loaded: weakref.WeakKeyDictionary[Frame, _Loaded] = weakref.WeakKeyDictionary()


class Excerpt:
    """Has all columns of a frame, but some that the statement cannot read are NULL.

    With narrow, that holds for all such columns. Otherwise it holds only where it saves
    work, because an embedded server chooses the columns by itself. A need restricts a lazy
    frame further.
    """

    def __init__(
        self,
        frame: Frame,
        demand: Demand,
        need: Need | None,
        any_case: bool,
        narrow: bool,
        check: Check,
    ) -> None:
        self._narrow = narrow
        names = column_names(_labels(frame, check), any_case)
        wanted = [i for i, name in enumerate(names) if demand.includes(name)]
        self._source, held, _, self._need = _load(frame, wanted, demand, need, check)
        self.rows, self.is_lazy = self._source.rows, self._need is not None
        self._wanted = frozenset(wanted)
        # The scans that needed more than the excerpt has.
        self.unmet: list[Need] = []
        # The position in the source of each column that has values.
        self._positions = {
            i: at
            for at, i in enumerate(held or range(len(names)))
            if demand.includes(names[i]) or not (narrow or self._source.is_costly(at))
        }
        fields = [pa.field(name, pa.null()) for name in names]
        if self._need:  # The statement may mention a column that it does not read.
            for i in self._wanted - set(self._positions):
                fields[i] = self._need.schema.field(i).with_nullable(True)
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
        found = dict(self._typed_objects(frame, names, demand.rows is not None))
        for i in (i for i, typed in found.items() if typed.are_numbers):
            fields[i] = marked(fields[i])
        self._typed = {i: t.values for i, t in found.items() if t.values is not None}
        for i, values in self._typed.items():
            if is_readable(plain := value_type(fields[i].type)):
                frame.typed[names[i]] = plain
            fields[i] = pa.field(names[i], values.type)
            if pa.types.is_decimal(values.type) and values.type.scale == 0:
                fields[i] = fields[i].with_metadata({_INTEGERS: b"true"})
        self.schema = pa.schema(fields)

    def _typed_objects(
        self, frame: Frame, names: list[str], is_head: bool
    ) -> Iterator[tuple[int, Typed]]:
        """Yield the columns of objects for which the plain form is not the best."""
        for i, at in self._positions.items():
            typed = None if names[i] in frame.plain else self._source.typed(at, is_head)
            if typed is None:
                continue
            frame.notices.setdefault(names[i], typed.notices)
            yield i, typed

    def admit(self, scan: dict[str, Any]) -> None:
        """Refuse a scan that needs more of a lazy frame than was evaluated."""
        if self._need is None:
            return
        need = Need.of_scan(self._need.schema, scan)
        need = replace(need, columns=need.columns & self._wanted)
        if not self._need.covers(need):
            self.unmet.append(need)
            raise error(
                "55000",
                "the plan needs other rows of a lazy frame than were evaluated "
                "(SQLSTATE 55000). Hint: Run the statement again.",
            )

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
        arrays = [self._values(i, start, stop) for i in columns]
        return pa.Table.from_arrays(arrays, names=[""] * len(arrays))

    def _values(self, i: int, start: int, stop: int) -> pa.Array | pa.ChunkedArray:
        if i in self._typed:
            return self._typed[i].slice(start, stop - start)
        if i in self._positions:
            return self._source.slice(self._positions[i], start, stop)
        return pa.nulls(stop - start, self.schema.field(i).type)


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


def _labels(frame: Frame, check: Check) -> list[str]:
    if lazy.is_lazy(frame.data):
        return lazy.labels_of(frame.data)
    return _load(frame, [], Demand(), None, check).source.labels


def _load(
    frame: Frame, columns: list[int], demand: Demand, need: Need | None, check: Check
) -> _Loaded:
    """Return at least the columns and rows that are asked for. A frame keeps the last answer."""
    known, data = _loaded.get(frame.original), frame.data
    where, limit = None, demand.rows
    if need:
        columns = [i for i in columns if i in need.columns]
        where, limit = need.where, need.rows
    if known and known.need is need and _covers(known, columns, limit):
        return known
    if lazy.is_lazy(data) and not lazy.labels_of(data):
        known = _Loaded(columns_of(pa.table({})))
    elif lazy.is_lazy(data):
        # A column is needed to count rows, and a row to see what a Python function returns.
        columns = columns or [0]
        limit = None if limit is None or limit > _MAX_HEAD_ROWS else max(limit, 1)
        source = columns_of(lazy.evaluated(data, columns, where, limit, check))
        is_cut = limit is not None and source.rows >= limit
        known = _Loaded(source, columns, limit if is_cut else None, need)
    elif isinstance(data, pyarrow.dataset.Scanner):  # It may be readable only once.
        known = _Loaded(columns_of(lazy.scanned(data, check)))
    else:
        known = _Loaded(columns_of(data))
    _loaded[frame.original] = known
    return known


def _covers(known: _Loaded, columns: list[int], limit: int | None) -> bool:
    has_rows = known.limit is None or (limit is not None and limit <= known.limit)
    return has_rows and (known.columns is None or set(columns) <= set(known.columns))

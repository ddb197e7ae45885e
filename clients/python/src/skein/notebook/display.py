"""Draws the first rows of a result as a table, in text or HTML."""

import html
import shutil
import unicodedata
from datetime import date
from decimal import Decimal
from typing import Any, NamedTuple

import pyarrow as pa

from .types import is_number, to_values, type_name

MAX_ROWS = 40
# Up to this many rows are fetched, to count them and to show the last ones.
COUNTED_ROWS = 1000

_HTML_COLUMNS = 50
_CELL_WIDTH = 200
_NARROW_WIDTH = 20
_MORE = "…"
# These would reorder the text around them.
_BIDI_CONTROLS = ("LRE", "RLE", "LRO", "RLO", "PDF", "LRI", "RLI", "FSI", "PDI")


class _Column(NamedTuple):
    cells: list[str]  # The name, the type and the values.
    numeric: bool = False


class Preview:
    """The visible part of a result. complete says that the table has all its rows."""

    def __init__(
        self, table: pa.Table, complete: bool, max_rows: int, null: str = "NULL"
    ) -> None:
        count, self._null = len(table), null
        self._schema, self._parts = table.schema, [table]
        self._rows = _plural(count, "row") if complete else f"over {count:,} rows"
        if count > max_rows or not complete:
            tail = max_rows // 2 if complete else 0
            self._parts = [table.slice(0, max_rows - tail), table.slice(count - tail)]
            self._rows += f" ({max_rows:,} shown)"

    def _column(self, i: int, width: int) -> _Column:
        field = self._schema.field(i)
        cells = [field.name, type_name(field).lower()]
        for n, part in enumerate(self._parts):
            cells += [_MORE] * n
            cells += (self._cell(part[i].slice(r, 1), width) for r in range(len(part)))
        return _Column(
            [_cut(_printable(cell[: 4 * width]), width) for cell in cells],
            is_number(field.type),
        )

    def _cell(self, one: pa.ChunkedArray, width: int) -> str:
        if not one[0].is_valid:
            return self._null
        if pa.types.is_dictionary(one.type):
            one = one.cast(one.type.value_type)
        if pa.types.is_interval(one.type):
            return _interval(one[0].as_py())
        if (
            one.type == pa.float32()
        ):  # A double would show digits that it does not have.
            return str(float(one.cast(pa.string())[0].as_py()))
        try:
            (value,) = to_values(one)
        except (OverflowError, ValueError):  # Python lacks the year or the nanoseconds.
            return " ".join(one.combine_chunks().to_string()[1:-1].split())
        if (
            isinstance(value, date)
            and abs(one[0].value) == 2 ** (one.type.bit_width - 1) - 1
        ):
            return "infinity" if one[0].value > 0 else "-infinity"
        return _text(value, width)

    def _visible(self, count: int, width: int) -> list[_Column]:
        """Return the first and the last columns, with a mark for those between."""
        shown = sorted(_from_both_ends(len(self._schema))[:count])
        columns = [self._column(i, width) for i in shown]
        if count < len(self._schema):
            columns.insert((count + 1) // 2, _Column([_MORE] * len(columns[0].cells)))
        return columns

    def _footer(self, shown: int) -> str:
        text = f"{self._rows}, {_plural(len(self._schema), 'column')}"
        return f"{text} ({shown} shown)" if shown < len(self._schema) else text

    def text(
        self, max_width: int | None = None, max_col_width: int | None = None
    ) -> str:
        """Return lines that fit the terminal."""
        room = max_width or shutil.get_terminal_size((120, 0)).columns
        narrow = min(max_col_width or _NARROW_WIDTH, max(room - 8, 1))
        count, used = 0, 1
        for i in _from_both_ends(len(self._schema)):
            used += 3 + max(map(_width, self._column(i, narrow).cells))
            mark = 4 if count + 1 < len(self._schema) else 0
            if count and used + mark > room:
                break
            count += 1
        columns = self._visible(count, max_col_width or room)
        widths = [max(map(_width, column.cells)) for column in columns]
        while sum(widths) + 3 * len(widths) + 1 > room and max(widths) > narrow:
            widths[widths.index(max(widths))] -= 1

        def rule(left: str, middle: str, right: str) -> str:
            return left + middle.join("─" * (w + 2) for w in widths) + right

        padded = map(_padded, columns, widths)
        name, kind, *rows = (f"│ {' │ '.join(r)} │" for r in zip(*padded, strict=True))
        body = [rule(*"├┼┤"), *rows] if rows else []
        return "\n".join(
            [rule(*"┌┬┐"), name, kind, *body, rule(*"└┴┘"), self._footer(count)]
        )

    def html(self) -> str:
        """Return a table that takes its colours from the notebook."""
        columns = []
        for column in self._visible(_HTML_COLUMNS, _CELL_WIDTH):
            name, kind, *values = map(html.escape, column.cells)
            style = f'style="white-space:nowrap;text-align:{"right" if column.numeric else "left"}"'
            kind = f'<small style="font-weight:normal;opacity:0.7">{kind}</small>'
            cells = (f"<td {style}>{value}</td>" for value in values)
            columns.append([f"<th {style}>{name}<br>{kind}</th>", *cells])
        head, *rows = (f"<tr>{''.join(r)}</tr>" for r in zip(*columns, strict=True))
        # MathJax would read the text between two dollar signs as a formula.
        return (
            '<div class="tex2jax_ignore mathjax_ignore" style="overflow-x:auto">'
            f'<table class="dataframe"><thead>{head}</thead><tbody>{"".join(rows)}</tbody>'
            f"</table><small>{self._footer(_HTML_COLUMNS)}</small></div>"
        )


def plan_text(table: pa.Table) -> str:
    """Return the result of EXPLAIN in full."""
    lines = "\n".join(map(str, table[-1].to_pylist())).split("\n")
    return "\n".join(map(_printable, lines))


def _from_both_ends(count: int) -> list[int]:
    return [count - 1 - n // 2 if n % 2 else n // 2 for n in range(count)]


def _plural(count: int, unit: str) -> str:
    return f"{count:,} {unit}{'' if abs(count) == 1 else 's'}"


def _text(value: Any, width: int) -> str:
    if value is None:
        return "NULL"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, Decimal):
        return f"{value:f}"
    if isinstance(value, bytes):
        return "\\x" + value[:width].hex()
    if isinstance(value, list):
        return "[" + ", ".join(_text(v, width) for v in value[:width]) + "]"
    if isinstance(value, dict):
        return (
            "{" + ", ".join(f"{k}: {_text(v, width)}" for k, v in value.items()) + "}"
        )
    return str(value)


def _interval(value: pa.MonthDayNano) -> str:
    if abs(value.nanoseconds) >= 2**63 - 1:
        return "infinity" if value.nanoseconds > 0 else "-infinity"
    years = int(value.months / 12)
    units = {"year": years, "month": value.months - 12 * years, "day": value.days}
    parts = [_plural(n, unit) for unit, n in units.items() if n]
    if value.nanoseconds or not parts:
        seconds, rest = divmod(abs(value.nanoseconds), 10**9)
        clock = f"{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}"
        parts.append("-" * (value.nanoseconds < 0) + clock + f".{rest:09}".rstrip(".0"))
    return " ".join(parts)


def _printable(text: str) -> str:
    """Escape the characters that would move the cursor or command a terminal."""
    return "".join(
        ascii(c)[1:-1]
        if unicodedata.category(c) in ("Cc", "Zl", "Zp")
        or unicodedata.bidirectional(c) in _BIDI_CONTROLS
        else c
        for c in text
    )


def _width(text: str) -> int:
    """Return the cells that a text takes in a terminal."""
    if text.isascii():
        return len(text)
    visible = (c for c in text if unicodedata.category(c) not in ("Mn", "Me", "Cf"))
    return sum(
        2 if unicodedata.east_asian_width(c) in ("W", "F") else 1 for c in visible
    )


def _cut(text: str, width: int) -> str:
    if _width(text) > width:
        for i, c in enumerate(text):
            if (width := width - _width(c)) < 1:
                return text[:i] + _MORE
    return text


def _padded(column: _Column, width: int) -> list[str]:
    cells = (_cut(cell, width) for cell in column.cells)
    pad = str.rjust if column.numeric else str.ljust
    return [pad(cell, width + len(cell) - _width(cell)) for cell in cells]

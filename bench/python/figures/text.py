"""Numbers and tables as Markdown."""

import math
from collections.abc import Iterable, Sequence

MIB = 1 << 20


def number(value: float) -> str:
    """Format a figure with three digits, but with at most two decimal places."""
    if math.isnan(value):
        return "not measured"
    return f"{value:,.{0 if value >= 99.95 else 1 if value >= 9.995 else 2}f}"


def whole(value: float) -> str:
    """Format a figure without decimal places."""
    return f"{value:,.0f}"


def count(rows: int) -> str:
    """Format a number of rows, in millions from one million on."""
    return f"{rows / 1e6:g} M" if rows >= 1e6 else whole(rows)


def span(values: Iterable[float], places: int = 2) -> str:
    """Format the least and the greatest of some figures."""
    ordered = sorted(values)
    low, high = (f"{value:.{places}f}" for value in (ordered[0], ordered[-1]))
    return low if low == high else f"{low} to {high}"


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Lay out a table."""
    first, *rest = (f"| {' | '.join(cells)} |" for cells in (header, *rows))
    return "\n".join([first, "|---" * len(header) + "|", *rest])

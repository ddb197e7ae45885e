"""Gives each column of a frame a name of its own."""

from collections.abc import Iterable


def unique(names: Iterable[str], any_case: bool = True) -> list[str]:
    """Add _1, _2 and so on to each repeated name, as DuckDB does.

    With any_case, names that differ only by case count as equal.
    """
    key = str.lower if any_case else str
    suffixes: dict[str, int] = {}  # The last one that was tried for each name.
    found = []
    for name in names:
        chosen = name
        while key(chosen) in suffixes:
            suffixes[key(name)] += 1
            chosen = f"{name}_{suffixes[key(name)]}"
        suffixes[key(chosen)] = 0
        found.append(chosen)
    return found

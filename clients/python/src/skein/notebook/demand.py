"""Finds an upper bound of the columns and rows that a statement reads of a frame.

The bound comes from the tokens alone. Any form that is not known to be safe needs all.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count, pairwise

from .query import Query
from .variables import Frame

# The server cuts longer identifiers off, so they may match another spelling.
_MAX_NAME_BYTES = 63

_SET_OPERATIONS = {"union", "intersect", "except"}
# The columns of these depend on the rows.
_PIVOTS = {"pivot", "pivot_wider"}
# These read columns without naming them.
_IMPLICIT = _PIVOTS | {"unpivot", "pivot_longer", "natural", "columns", "#"}
# After any other word, a * multiplies.
_BEFORE_STAR = {
    *("select", "distinct", "all", "returning", "insert", "set", "by", "on", "using"),
    *("where", "having", "qualify", "and", "or", "not", "case", "when", "then", "else"),
}

# A query that returns the first rows of its only source, which is written as @.
_KEYWORDS = {"select", "distinct", "all", "from", "as", "limit", "offset"}
_ITEM = r"(?:name \. )*(?:\* |name (?:as name )?)"
_SELECT = rf"(?:select {_ITEM}(?:, {_ITEM})*)?"
_HEAD = re.compile(
    rf"{_SELECT}from (?:name : )?@ (?:(?:as )?name )?{_SELECT}"
    r"(?:limit (?P<limit>[0-9]{1,18}) )?(?:offset (?P<offset>[0-9]{1,18}) )?"
)


@dataclass(frozen=True)
class Demand:
    """The names that a statement mentions, and the number of first rows. None means all."""

    names: frozenset[str] | None = None
    rows: int | None = None

    def includes(self, column: str) -> bool:
        """Return whether the statement may read a column."""
        if self.names is None or len(column.encode()) >= _MAX_NAME_BYTES:
            return True
        return _folded(column) in self.names


def demand_of(query: Query, frame: Frame, runs: bool) -> Demand:
    """Return what a statement needs of a frame. Unless it runs, it is only checked."""
    uses = [i for i, token in enumerate(query.tokens) if token.bound is frame]
    keys = [token.key for token in query.tokens]
    names = None
    has_escapes = ("u", "&") in pairwise(keys)  # As in U&"\0061".
    if not has_escapes and all(_names_its_columns(query, i) for i in uses):
        names = frozenset(_folded(token.name) for token in query.tokens if token.name)
    if _PIVOTS.intersection(keys):
        return Demand(names)
    if not runs or keys[0] in ("describe", "desc"):
        return Demand(names, 0)
    limits = [_limit(query, i, i + 1) for i in uses]
    return Demand(names, None if None in limits else max(n or 0 for n in limits))


def _folded(name: str) -> str:
    return name.upper().casefold()


def _outward(query: Query, positions: range) -> Iterator[int]:
    """Yield the positions outside parentheses, until the enclosing ones end."""
    depth, step = 0, positions.step
    for i in positions:
        change = step * ((query.key(i) == "(") - (query.key(i) == ")"))
        if depth + change < 0:
            return
        depth += change
        if not depth:
            yield i


def _group(query: Query, start: int, stop: int) -> list[int]:
    """Return the positions beside some tokens, within the same parentheses."""
    before = _outward(query, range(start - 1, -1, -1))
    after = _outward(query, range(stop, len(query.tokens)))
    return [*reversed(list(before)), start, *after]


def _names_its_columns(query: Query, at: int) -> bool:
    """Return whether the SELECT around a frame reads only columns that it spells out."""
    group = _group(query, at, at + 1)
    cuts = [i for i in group if query.key(i) in _SET_OPERATIONS]
    first = max((i for i in cuts if i < at), default=group[0])
    last = min((i for i in cuts if i > at), default=max(group[-1], at))
    if not any(query.key(i) == "select" for i in group if first <= i <= last):
        return False
    # ORDER BY, LATERAL and RETURNING can refer to the frame from the rest of the group.
    span = range(first, group[-1] + 1)
    if query.key(at - 1) == ":":
        alias = at - 2
    else:
        alias = at + 1 + (query.key(at + 1) == "as")
    if alias not in span or not query.tokens[alias].name:
        return False
    if "(" in (query.key(at + 1), query.key(alias + 1)) or query.key(at - 1) == "like":
        return False  # The columns get other names, or are copied.
    name = _folded(query.tokens[alias].name)
    return not any(
        query.key(i) in _IMPLICIT
        or _is_star(query, i)
        or (i != alias and _is_whole_row(query, i, name))
        for i in span
    )


def _is_star(query: Query, i: int) -> bool:
    """Return whether a token may be the * that stands for columns."""
    if query.key(i) != "*":
        return False
    before = query.tokens[i - 1]
    if before.key == "(":
        return query.key(i - 2) != "count" or query.key(i + 1) != ")"
    if before.key == ")":  # It may end DISTINCT ON (...).
        opening = next(_outward(query, range(i - 1, -1, -1)), 0)
        return query.key(opening - 1) == "on"
    is_operand = before.name or before.text.isdecimal() or before.kind == "parameter"
    return not is_operand or before.key in _BEFORE_STAR


def _is_whole_row(query: Query, i: int, alias: str) -> bool:
    """Return whether a token is the alias, other than in alias.column."""
    qualifies = query.key(i + 1) == "." and query.key(i + 3) != "("
    return _folded(query.tokens[i].name) == alias and not qualifies


def _limit(query: Query, start: int, stop: int) -> int | None:
    """Return how many rows are read of the source between two positions, or None."""
    group = _group(query, start, stop)
    shape = "".join("@ " if i == start else _shape(query, i) + " " for i in group)
    if not (head := _HEAD.fullmatch(shape)):
        return None
    first, end = group[0], max(group[-1] + 1, stop)
    is_subquery = query.key(first - 1) == "(" and query.key(end) == ")"
    after = next(i for i in count(end) if query.key(i) != ")")
    if query.key(after) == "order":
        return (
            None  # The clause may belong to this SELECT, and then precedes its LIMIT.
        )
    limits = [] if head["limit"] is None else [int(head["limit"])]
    if is_subquery and (outer := _limit(query, first - 1, end + 1)) is not None:
        limits.append(outer)
    return min(limits) + int(head["offset"] or 0) if limits else None


def _shape(query: Query, i: int) -> str:
    token = query.tokens[i]
    if token.bound or token.key == "@":
        return "?"
    return "name" if token.name and token.key not in _KEYWORDS else token.key

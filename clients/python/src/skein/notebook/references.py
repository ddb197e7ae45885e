"""Replaces the name of a table that the server lacks with the caller's variable.

The server's error says where the name is. So tables, views and CTEs always come first,
and a column or an alias is never mistaken for a variable.
"""

from abc import ABC, abstractmethod
from dataclasses import replace

import pyarrow as pa

from ..error_text import is_missing_table
from ..labels import unique
from . import variables
from .exceptions import refusal
from .query import QUERIES, ROW_WRITES, Query, Text
from .tokens import Token, generated, quote
from .variables import Frame

# Beyond these, a result is copied, so that a loop cannot grow a statement without end.
_MAX_DEPTH = 32
_MAX_TOKENS = 50_000

_INSPECTIONS = {"describe", "desc", "summarize"}
_READERS = QUERIES | ROW_WRITES | _INSPECTIONS | {"explain", "copy"}
_JOINS = {"join", "inner", "left", "right", "full", "cross", "natural"}
# The words after a table that are not its alias.
_CLAUSES = _JOINS | {
    *("where", "group", "having", "window", "order", "limit", "offset", "fetch", "for"),
    *("union", "intersect", "except", "on", "using", "select", "returning", "with"),
    *("tablesample", "qualify", "pivot", "unpivot", "into", "when"),
}


class Source(ABC):
    """A result that another statement can read."""

    @abstractmethod
    def _subquery(self, runner: object) -> tuple[Query, list[str]] | None:
        """Return the query and its columns, if that runner can run it."""

    @abstractmethod
    def _copied(self) -> pa.RecordBatchReader:
        """Return the rows, with types that may be stored."""


class Statement:
    """A query whose variables are resolved one by one."""

    def __init__(self, query: Query, runner: object) -> None:
        self.query, self._runner = query, runner
        self._frames: dict[int, Frame] = {}

    def resolve(self, text: Text, message: str) -> bool:
        """Return whether a variable replaces the table that an error misses in a text.

        The text may have only some tokens of the query.
        """
        culprit = text.culprit(message) if is_missing_table(message) else None
        if culprit is None:
            return False
        name = text.query.tokens[culprit]
        i = next(i for i, token in enumerate(self.query.tokens) if token is name)
        resolved = self._resolved(self.query, i)
        self.query = resolved or self.query
        return resolved is not None

    def _resolved(self, query: Query, i: int) -> Query | None:
        """Return the query with a variable in place of token i, or None without one."""
        token = query.tokens[i]
        if not token.name or "." in (query.key(i - 1), query.key(i + 1)):
            return None
        if (value := variables.find(token.name)) is None:
            return None
        _check_read(query, i)
        nested = value._subquery(self._runner) if isinstance(value, Source) else None
        depth = query.depth
        if nested and _can_nest(nested[0], query):
            source = list(with_unique_names(*nested).within("").tokens)
            depth = max(depth, nested[0].depth + 1)
        else:
            if id(value) not in self._frames:
                self._frames[id(value)] = frame_of(value)
            source = [Token("frame", token.text, bound=self._frames[id(value)])]
        if query.creates_table or query.key(0) in _READERS:
            return replace(query, tokens=_replaced(query, i, source), depth=depth)
        if any(t.bound for t in source):
            raise outlives(token.name)
        return replace(query, tokens=_replaced(query, i, source))


def frame_of(value: object) -> Frame:
    """Return the present rows of a frame or a result."""
    return Frame(value._copied() if isinstance(value, Source) else value)


def with_unique_names(query: Query, columns: list[str]) -> Query:
    """Return a query whose repeated column names have suffixes."""
    names = unique(columns)
    if names == columns:
        return query
    return query.within("SELECT * FROM", f"AS result({', '.join(map(quote, names))})")


def outlives(name: str) -> Exception:
    """Return the error of a definition that would depend on Python's values."""
    return refusal(
        "0A000",
        f"a view or another definition cannot read {name}, whose data or parameters "
        "exist only in Python",
        f"Store the rows with CREATE TABLE t AS FROM {name}, or call "
        f'register("{name}", {name}) for this session.',
    )


def _check_read(query: Query, i: int) -> None:
    """Refuse a statement that would change a variable."""
    name, first = query.tokens[i].name, query.key(0)
    at = i - 2 if query.key(i - 1) == "only" else i - 1
    before = query.key(at)
    if (
        first not in _READERS | {"create", "prepare", "declare"}
        or before in ("into", "update", "references", "on")
        or (query.key(at - 1), before) == ("delete", "from")
        or (before == "copy" and query.key(_after_list(query, i + 1)) != "to")
    ):
        raise refusal(
            "42P01",
            f'table "{name}" does not exist, and SQL can only read the variable {name}',
            f"Make it a table with CREATE TABLE {name} AS FROM {name}.",
        )


def _after_list(query: Query, i: int) -> int:
    """Return the index after the list of names that starts at i, or i without one."""
    if query.key(i) != "(":
        return i
    while query.key(i) not in (")", ""):
        i += 1
    return i + 1


def _can_nest(inner: Query, outer: Query) -> bool:
    """Return whether a query means the same as a subquery of another."""
    if inner.unassigned or inner.depth >= _MAX_DEPTH or len(inner.tokens) > _MAX_TOKENS:
        return False
    names = {t.name.lower() for t in inner.tokens if t.name}
    has_parameters = bool(inner.parameters)
    for i, token in enumerate(outer.tokens):
        if token.at is None:
            continue
        if token.key == "tablesample":
            return False
        if token.kind == "parameter" and not token.bound and has_parameters:
            return False
        if token.name.lower() in names and _names_cte(outer, i):
            return False  # The CTE could hide a table of the inner query.
    return True


def _names_cte(query: Query, i: int) -> bool:
    if query.key(i - 1) not in ("with", "recursive", ","):
        return False
    i = _after_list(query, i + 1)
    return query.key(i) == "as" and query.key(i + 1) in ("(", "not", "materialized")


def _replaced(query: Query, i: int, source: list[Token]) -> list[Token]:
    """Put a table or a subquery in place of a name, in the syntax that fits there."""
    head, tail = list(query.tokens[:i]), list(query.tokens[i + 1 :])
    tail[:1] = [t._replace(space=t.space or " ") for t in tail[:1]]
    aliased = [*source, *generated(f"AS {query.tokens[i].text}")]
    before = query.key(i - 1)
    if before == "copy":
        end = _after_list(query, i + 1)
        columns = [t._replace(space=" ") for t in query.tokens[i + 2 : end - 1]]
        columns = columns or generated("*")
        select = [*generated("(SELECT"), *columns, *generated("FROM"), *aliased]
        return [*head, *select, *generated(")"), *query.tokens[end:]]
    if before == "table" or before in _INSPECTIONS:
        head = head[:-1] if before == "table" else head
        return [*head, *generated("SELECT * FROM"), *aliased, *tail]
    after = query.key(i + 1)
    is_join = after in ("semi", "anti", "asof", "positional")
    is_clause = after in _CLAUSES or (is_join and query.key(i + 2) in _JOINS)
    if before in (":", "like") or (tail and tail[0].name and not is_clause):
        return [*head, *source, *tail]
    return [*head, *aliased, *tail]

"""Keeps the statements working that treat a column of Python objects as text.

A column of objects has two forms. Its plain form is what pyarrow makes of it, or else the
printed values. Where that differs from its typed form, a statement gets the plain form if
it copies the column into a text column, or if it fails with the typed form.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

import pyarrow as pa

from .query import Query
from .references import _replaced
from .tokens import Token, generated
from .types import type_name
from .variables import Frame

# The errors of a statement that expects another type of a column.
TYPE_ERRORS = {"42883", "42804", "42846", "42725", "42809", "42703", "22P02"}
# So many columns are tried alone, before all are tried together.
_MAX_TRIES = 8

# Returns the columns of a query, or none if it is not valid.
Describe = Callable[[Query], Iterable[pa.Field]]

_BEFORE_WRITTEN = {"into", "update", "table", "truncate", "exists", "only", "copy"}


class RegisteredObjects:
    """The registered frames that have typed objects, for as long as their tables are unchanged."""

    def __init__(self) -> None:
        self._frames: dict[str, Frame] = {}

    def add(self, name: str, frame: Frame) -> None:
        """Note a frame that has been registered."""
        self.discard(name)
        if frame.typed:
            self._frames[name.lower()] = frame

    def discard(self, name: str) -> None:
        """Forget a frame."""
        self._frames.pop(name.lower(), None)

    def clear(self) -> None:
        """Forget all frames."""
        self._frames.clear()

    def note(self, query: Query) -> None:
        """Forget the frames whose tables a statement may change."""
        if not self._frames:
            return
        changes_any = query.key(0) in ("drop", "alter", "truncate")
        for i, token in enumerate(query.tokens):
            at = i - 2 if query.key(i - 1) == "." else i
            before = query.key(at - 2), query.key(at - 1)
            is_target = before[1] in _BEFORE_WRITTEN or before == ("delete", "from")
            if changes_any or is_target:
                self.discard(token.name)
        if query.key(0) == "discard":
            self.clear()

    def inlined(self, query: Query) -> Query:
        """Return a query that reads these frames in place of their tables."""
        for i in reversed(range(len(query.tokens) if self._frames else 0)):
            token = query.tokens[i]
            frame = self._frames.get(token.name.lower())
            is_table = query.key(i - 1) in ("from", "join") and query.key(i + 1) != "."
            if frame and is_table and not _is_cte(query, token.name):
                source = [Token("frame", token.text, bound=frame)]
                query = replace(query, tokens=_replaced(query, i, source))
        return query


def _is_cte(query: Query, name: str) -> bool:
    return any(
        token.name.lower() == name.lower()
        and query.key(i - 1) in ("with", "recursive", ",")
        and query.key(i + 1) in ("as", "(")
        for i, token in enumerate(query.tokens)
    )


def _typed_columns(query: Query) -> list[str]:
    return sorted({name for frame in query.frames for name in frame.typed})


def _with_plain(query: Query, names: Iterable[str]) -> Query:
    """Return a query that reads the plain form of the columns with some names."""
    wanted = frozenset(names)
    forms = {f: f.with_plain(wanted) for f in query.frames if wanted & f.typed}
    tokens = [t._replace(bound=forms.get(t.bound, t.bound)) for t in query.tokens]
    return replace(query, tokens=tokens)


def alternatives(query: Query) -> Iterator[tuple[Query, list[str]]]:
    """Yield the queries to try after a type error, each with its plain columns."""
    names = _typed_columns(query)
    mentioned = {token.name.lower() for token in query.tokens}
    names.sort(key=lambda name: name.lower() not in mentioned)
    for name in names[:_MAX_TRIES] if len(names) > 1 else ():
        yield _with_plain(query, [name]), [name]
    if names:
        yield _with_plain(query, names), names


def notice(names: list[str], failure: Exception) -> str:
    """Return the warning of a statement that has run with the plain form of some columns."""
    cause = str(failure).partition(" (SQLSTATE ")[0]
    return (
        f"the Python objects in {', '.join(map(repr, names))} are read without their "
        f"SQL type, mostly as text, because the statement fails with it: {cause}. "
        "To keep the type elsewhere in the statement, cast the column where it fails."
    )


def for_text_columns(query: Query, describe: Describe) -> Query | None:
    """Return an INSERT that copies plain forms into text columns, or None if it has none."""
    names = _typed_columns(query)
    if not names or not (parts := _insert_parts(query)):
        return None
    target, source, by_name = parts
    given = [field.name.lower() for field in describe(source)]
    texts = [(f.name, _is_text(f)) for f in describe(target)]
    stored = [name.lower() for name, _ in texts] if by_name else given
    copied = {
        name for name, (_, is_text) in zip(stored, texts, strict=False) if is_text
    }
    plain = [n for n in names if n.lower() in copied and _is_only_selected(source, n)]
    return _with_plain(query, plain) if plain else None


def _is_text(field: pa.Field) -> bool:
    is_string = field.type in (pa.string(), pa.large_string())
    return is_string and not type_name(field).startswith("JSON")


def _insert_parts(query: Query) -> tuple[Query, Query, bool] | None:
    """Return queries for the target columns and the rows, and whether names match them."""
    keys = [token.key for token in query.tokens]
    if "into" not in keys:
        return None
    start = keys.index("into") + 1
    end = start + 1
    while query.key(end) == ".":
        end += 2
    at = end + 2 * (query.key(end) == "as")
    columns = generated("*")
    if query.key(at) == "(" and query.key(at + 2) in (",", ")"):
        after = query.after_parentheses(at)
        columns, at = [*query.tokens[at + 1 : after - 1]], after
    by_name = (query.key(at), query.key(at + 1)) == ("by", "name")
    at += 2 * (query.key(at) == "by")
    ends = (
        i
        for i in range(at, len(keys))
        if keys[i] == "returning" or keys[i : i + 2] == ["on", "conflict"]
    )
    source = Query(query.tokens[at : next(ends, len(keys))])
    columns = [token._replace(space=" ") for token in columns]
    table = [t._replace(space=" ", at=None) for t in query.tokens[start:end]]
    target = Query([*generated("SELECT"), *columns, *generated("FROM"), *table])
    return target, source, by_name


def _is_only_selected(source: Query, name: str) -> bool:
    """Return whether a query mentions a column only as an item of a list."""
    return all(
        source.key(i - 1) in ("select", "distinct", ",", ".")
        and source.key(i + 1) in (",", "from")
        for i, token in enumerate(source.tokens)
        if token.name.lower() == name.lower()
    )

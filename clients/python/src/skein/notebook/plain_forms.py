"""Keeps the statements working that treat a column of Python objects as text.

A column of objects has two forms. Its plain form is what pyarrow makes of it, or else the
printed values. Where that differs from its typed form, a statement gets the plain form if
it copies the column into a text column, if it only prints the column, or if it fails with
the typed form.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

import pyarrow as pa
from adbc_driver_manager import Error

from ..error_text import before_sqlstate, is_compared_with_text, is_missing_qualifier
from .demand import demand_of
from .query import Query
from .references import _READERS, _replaced
from .tokens import Token, generated
from .types import type_name
from .variables import Frame

# The errors of a statement that expects another type of a column.
_TYPE_ERRORS = {"42883", "42804", "42846", "42725", "42809", "42703", "22P02", "22007"}
# So many columns are tried alone, before all are tried together.
_MAX_TRIES = 8

# Returns the columns of a query, or none if it is not valid.
Describe = Callable[[Query], Iterable[pa.Field]]

# These take a value of any type, so the typed form would change their results without an error.
_OF_TEXTS = {"concat", "concat_ws", "string_agg", "group_concat", "listagg"}
_OF_STRUCTS = {"unnest", "to_json", "to_jsonb"}
_TEXT_TYPES = {"text", "varchar", "string"}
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
        is_definition = query.key(0) not in _READERS and not query.creates_table
        if is_definition or not self._frames:
            return query
        for i in reversed(range(len(query.tokens))):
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
    forms = {f: f.with_plain(wanted) for f in query.frames if wanted & set(f.typed)}
    tokens = [t._replace(bound=forms.get(t.bound, t.bound)) for t in query.tokens]
    return replace(query, tokens=tokens)


def is_type_error(failure: Error) -> bool:
    """Return whether a statement may have failed because of the type of a column."""
    if failure.sqlstate == "22003":
        return is_compared_with_text(failure)
    is_field = is_missing_qualifier(failure)  # As in column.field.
    return is_field or failure.sqlstate in _TYPE_ERRORS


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
    cause = before_sqlstate(str(failure))
    return (
        f"the Python objects in {', '.join(map(repr, names))} are read without their "
        f"SQL type, mostly as text, because the statement fails with it: {cause}. "
        "To keep the type elsewhere in the statement, cast the column where it fails."
    )


def may_need_plain(query: Query) -> bool:
    """Return whether for_plain_uses() or for_text_columns() may change a statement."""
    words = _OF_TEXTS | _OF_STRUCTS | _TEXT_TYPES | {"insert"}
    return bool(query.frames) and any(token.key in words for token in query.tokens)


def for_plain_uses(query: Query) -> Query | None:
    """Return a query with the plain form of the columns that it only prints or unpacks."""
    plain = set()
    for frame in query.frames:
        if not frame.typed or demand_of(query, frame, runs=True).names is None:
            continue  # It may read a column without naming it.
        for name, kind in frame.typed.items():
            uses = [
                i for i, t in enumerate(query.tokens) if t.name.lower() == name.lower()
            ]
            uses = [i for i in uses if query.key(i - 1) != "as"]
            if uses and all(_is_plain_use(query, i, kind) for i in uses):
                plain.add(name)
    return _with_plain(query, plain) if plain else None


def _is_plain_use(query: Query, i: int, kind: pa.DataType) -> bool:
    """Return whether the column at i is a whole argument of a function for its plain type."""
    is_text = kind in (pa.string(), pa.large_string())
    after = query.key(i + 1), query.key(i + 2), query.key(i + 3)
    if is_text and after[:2] == (":", ":"):
        return after[2] in _TEXT_TYPES and query.key(i + 4) != "["
    start = i - 2 * (query.key(i - 1) == ".")
    if query.key(start - 1) not in ("(", ",", "distinct"):
        return False
    function = _enclosing_function(query, start)
    if is_text and function == "cast":
        return after[0] == "as" and after[1] in _TEXT_TYPES and after[2] == ")"
    return after[0] in (",", ")") and function in (
        _OF_TEXTS if is_text else _OF_STRUCTS
    )


def _enclosing_function(query: Query, at: int) -> str:
    depth = 0
    for i in reversed(range(at)):
        depth += (query.key(i) in (")", "]", "}")) - (query.key(i) in ("(", "[", "{"))
        if depth < 0:
            return query.key(i - 1)
        if not depth and query.key(i) == "order":  # A sort key is no argument.
            break
    return ""


def for_text_columns(query: Query, describe: Describe) -> Query | None:
    """Return an INSERT that copies plain forms into text columns, or None if it has none."""
    names = _typed_columns(query)
    if not names or query.key(0) != "insert" or not (parts := _insert_parts(query)):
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

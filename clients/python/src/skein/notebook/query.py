"""One statement, with the parameters and frames that belong to it."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, replace
from itertools import accumulate
from pathlib import PurePath
from typing import Any

from .exceptions import refusal
from .tokens import Token, generated, literal
from .variables import Frame

# The first words of the statements that can be subqueries.
QUERIES = {"select", "with", "from", "values", "table", "(", "pivot", "unpivot"}
QUERIES |= {"pivot_wider", "pivot_longer"}
ROW_WRITES = {"insert", "update", "delete", "merge"}

_FILE_FUNCTION = re.compile(
    r"read_(csv|parquet|(nd)?json|avro|xlsx|files)(_auto)?|parquet_scan"
)
_POSITION = re.compile(r"(?<=\(SQLSTATE \w{5}), at character (\d+)")


@dataclass(eq=False)
class Parameter:
    """A value, and its name or index among the caller's values."""

    key: str | int
    value: Any


@dataclass(frozen=True)
class Query:
    """A statement. Parameters get their numbers last, so that statements can be nested."""

    tokens: Sequence[Token]
    # Values that only the server can assign, as when ? is also a JSON operator.
    unassigned: Any = None
    # How many results are nested in it.
    depth: int = 0

    @classmethod
    def bind(cls, tokens: Sequence[Token], values: Any) -> Query:
        """Assign a dict or a sequence of values to the placeholders."""
        marks = {i: t.text[1:] for i, t in enumerate(tokens) if t.kind == "parameter"}
        names = [mark for mark in marks.values() if mark and not mark.isdecimal()]
        keys: Mapping[int, str | int]
        if isinstance(values, Mapping):
            keys = {i: mark for i, mark in marks.items() if mark}
        elif names:
            raise _no_value(names[0])
        elif values is None:
            return cls(tokens)
        else:
            values = positional(values)
            keys = {i: int(m or n) - 1 for n, (i, m) in enumerate(marks.items(), 1)}
            mixed = any(marks.values()) and not all(marks.values())
            if mixed or set(keys.values()) != set(range(len(values))):
                return cls(tokens, deepcopy(values) or None)
        bound = {k: Parameter(k, deepcopy(value_of(k, values))) for k in keys.values()}
        tokens = list(tokens)
        for i, key in keys.items():
            tokens[i] = tokens[i]._replace(bound=bound[key])
        return cls(tokens)

    def key(self, i: int) -> str:
        """Return the key of a token, or "" beyond the ends."""
        return self.tokens[i].key if 0 <= i < len(self.tokens) else ""

    def after_parentheses(self, i: int) -> int:
        """Return the index after the parenthesis that closes the one at i."""
        depth = 0
        for at in range(i, len(self.tokens)):
            depth += (self.key(at) == "(") - (self.key(at) == ")")
            if not depth:
                return at + 1
        return len(self.tokens)

    @property
    def creates_table(self) -> bool:
        """Whether it is a CREATE TABLE."""
        modifiers = (
            "or",
            "replace",
            "global",
            "local",
            "temp",
            "temporary",
            "unlogged",
        )
        words = [k for k in map(self.key, range(6)) if k not in modifiers]
        return words[:2] == ["create", "table"]

    @property
    def parameters(self) -> list[Parameter]:
        """The parameters, in the order of their numbers."""
        return self._bound(Parameter)

    @property
    def frames(self) -> list[Frame]:
        """The frames that it reads."""
        return self._bound(Frame)

    def _bound(self, kind: type) -> list[Any]:
        return list({t.bound: 0 for t in self.tokens if isinstance(t.bound, kind)})

    @property
    def values(self) -> Any:
        """The values for the driver."""
        return self.unassigned or [p.value for p in self.parameters] or None

    def within(self, before: str, after: str = "") -> Query:
        """Return a statement that has this one in parentheses."""
        inner = (token._replace(at=None) for token in self.tokens)
        tokens = [*generated(before + " ("), *inner, *generated(") " + after)]
        return replace(self, tokens=tokens)

    def with_literal_paths(self) -> Query:
        """Spell out the arguments of file functions, which decide a query's columns."""
        tokens, depth = list(self.tokens), 0
        for i, token in enumerate(tokens):
            if depth or _FILE_FUNCTION.fullmatch(self.key(i - 1)) and token.text == "(":
                depth += (token.text == "(") - (token.text == ")")
            if depth and isinstance(token.bound, Parameter):
                with suppress(TypeError):  # The server judges such a value.
                    tokens[i] = Token("string", literal(token.bound.value), at=token.at)
        return replace(self, tokens=tokens)

    def render(self, tables: Mapping[Frame, str]) -> Text:
        """Return the SQL, given the table of each frame."""
        texts: dict[Any, str] = {p: f" ${n} " for n, p in enumerate(self.parameters, 1)}
        texts.update(tables)
        return Text(self, [t.space + texts.get(t.bound, t.text) for t in self.tokens])


class Text:
    """The SQL that is sent for a query. It traces errors back to the query's tokens."""

    def __init__(self, query: Query, pieces: list[str]) -> None:
        self.query, self.sql, self._pieces = query, "".join(pieces), pieces

    def culprit(self, message: str) -> int | None:
        """Return the index of the caller's token at which an error points."""
        if not (found := _POSITION.search(message)):
            return None
        i = bisect_right(list(accumulate(map(len, self._pieces))), int(found[1]) - 1)
        known = i < len(self._pieces) and self.query.tokens[i].at is not None
        return i if known else None

    def relocated(self, message: str) -> str:
        """Return a message whose position refers to the caller's text."""
        i = self.culprit(message)
        at = None if i is None else self.query.tokens[i].at
        return _POSITION.sub("" if at is None else f", at character {at + 1}", message)


def positional(values: Any) -> list[Any]:
    """Return the values for ? or $1."""
    if isinstance(values, (str, bytes, Mapping)) or not isinstance(values, Iterable):
        raise refusal(
            "42P02",
            f"the parameters are a {type(values).__name__}",
            "Pass a list for ? and $1, or a dict for $name.",
        )
    return list(values)


def value_of(key: str | int, values: Any) -> Any:
    """Return the value of a parameter. A name matches in any case."""
    if isinstance(key, str):
        if not isinstance(values, Mapping):
            raise _no_value(key)
        if key not in values:
            similar = [k for k in values if str(k).lower() == key.lower()]
            if len(similar) != 1:
                raise _no_value(key)
            key = similar[0]
    value = values[key]
    return str(value) if isinstance(value, PurePath) else value


def _no_value(name: str) -> Exception:
    return refusal(
        "42P02",
        f"the parameter ${name} has no value",
        f"Pass a dict with the key {name!r}.",
    )

"""Splits SQL into statements and tokens, and quotes names and values."""

import os
import re
import string
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ..statements import _comment_end

_LETTER = r"A-Za-z_\x80-\U0010ffff"
_TOKEN = re.compile(
    rf"""(?P<space> [ \t\r\n\f\v]+ | --[^\r\n]* | /\* )
    | (?P<string> [eE]'[^'\\]*(?:(?:\\.|'')[^'\\]*)*' | (?:'[^']*')+
        | (?P<tag>\$(?:[{_LETTER}][{_LETTER}0-9]*)?\$).*?(?P=tag) )
    | (?P<quoted> (?:"[^"]*")+ )
    | (?P<parameter> \$[{_LETTER}0-9]+ | \?[0-9]* )
    | (?P<word> [{_LETTER}][{_LETTER}0-9$]* )
    | (?P<other> [0-9]+ | ['"].* | . )""",
    re.VERBOSE | re.DOTALL,
)
_FOLD = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)


class Token(NamedTuple):
    """A token, with the white space and comments before it."""

    kind: str
    text: str
    space: str = " "
    # Its offset in the caller's text, or None if it comes from elsewhere.
    at: int | None = None
    # The Parameter or Frame that it stands for.
    bound: Any = None

    @property
    def key(self) -> str:
        """The text, for a comparison with keywords and punctuation."""
        return self.text.translate(_FOLD) if self.kind == "word" else self.text

    @property
    def name(self) -> str:
        """The identifier as it is spelled, or "" for another token."""
        if self.kind == "quoted":
            return self.text[1:-1].replace('""', '"')
        return self.text if self.kind == "word" else ""


def scan(sql: str) -> Iterator[Token]:
    """Yield the tokens of a text. The server reports what is malformed."""
    at = end = 0
    while found := _TOKEN.match(sql, at):
        start, at = found.span()
        kind = str(found.lastgroup)
        if found[0] == "/*":
            at = _comment_end(sql + " ", at)
            if at > len(sql):
                kind = "other"
        if kind != "space":
            yield Token(kind, sql[start:at], sql[end:start], start)
            end = at


def generated(sql: str) -> list[Token]:
    """Return the tokens of a text that the caller has not written."""
    return [token._replace(at=None) for token in scan(" " + sql)]


def split(sql: str) -> list[list[Token]]:
    """Return the statements of a script, without empty ones."""
    statements: list[list[Token]] = [[]]
    previous, in_body = "", False
    for token in scan(sql):
        key, current = token.key, statements[-1]
        if in_body:
            in_body = not (key == "end" and previous in (";", "atomic"))
        elif key == "atomic" and previous == "begin":
            in_body = any(t.key == "function" for t in current[:4])
        if key == ";" and not in_body:
            statements.append([])
        else:
            current.append(token)
        previous = key
    return [tokens for tokens in statements if tokens]


def quote(name: str) -> str:
    """Return an identifier in quotes."""
    return '"' + name.replace('"', '""') + '"'


def sql_name(name: str) -> str:
    """Return SQL for a name such as sales, s.Sales or "Sales". Other text is one name."""
    tokens = list(scan(name))
    parts, dots = tokens[::2], tokens[1::2]
    is_path = all(t.name for t in parts) and all(t.text == "." for t in dots)
    if (
        not is_path
        or len(parts) == len(dots)
        or "".join(t.text for t in tokens) != name
    ):
        return quote(name)
    return ".".join(quote(t.key) if t.kind == "word" else t.text for t in parts)


def literal(value: Any) -> str:
    """Return SQL for a path or for the value of an option."""
    if isinstance(value, os.PathLike):
        value = os.fsdecode(value)
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    if isinstance(value, (bool, int, float)):
        return str(value).lower()
    if isinstance(value, Mapping):
        pairs = (f"{literal(k)}: {literal(v)}" for k, v in value.items())
        return "{" + ", ".join(pairs) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(literal, value)) + "]"
    raise TypeError(
        f"expected a path, text, number, list or dict, not a {type(value).__name__}. "
        "Read an open file with pandas, and query the frame."
    )

"""Finds the statements of a text that begin or end a transaction."""

import re
from collections.abc import Iterator
from typing import Literal

Control = Literal["begin", "commit", "rollback"]

_CONTROLS: dict[str, Control] = {
    "begin": "begin",
    "start": "begin",
    "commit": "commit",
    "end": "commit",
    "rollback": "rollback",
    "abort": "rollback",
}
_KEYWORD = re.compile(rf"\b(?:{'|'.join(_CONTROLS)})\b", re.IGNORECASE)
_TOKEN = re.compile(
    r"""--[^\r\n]* | /\* | ;
    | [eE]'[^'\\]*(?:(?:\\.|'')[^'\\]*)*' | '[^']*' | "[^"]*"
    | (\$(?:[^\W\d]\w*)?\$).*?\1
    | \w[\w$]*""",
    re.VERBOSE | re.DOTALL,
)
_COMMENT_MARK = re.compile(r"/\*|\*/")
# ROLLBACK TRANSACTION TO is the longest beginning that matters.
_WORDS = 3


def controls(sql: object) -> list[Control | None]:
    """Return what each statement does to the transaction, or [] if none does anything."""
    if not isinstance(sql, str) or not _KEYWORD.search(sql):
        return []
    found = [
        None if "to" in words else _CONTROLS.get(words[0]) for words in _beginnings(sql)
    ]
    return found if any(found) else []


def _beginnings(sql: str) -> Iterator[list[str]]:
    """Yield the first words of each statement."""
    words: list[str] = []
    at, previous, in_body = 0, "", False
    while token := _TOKEN.search(sql, at):
        text, at = token[0].lower(), token.end()
        if text == "/*":
            at = _comment_end(sql, at)
        if text.startswith(("/*", "--")):
            continue
        if in_body:  # The END of a function's BEGIN ATOMIC is no commit.
            in_body = not (text == "end" and previous == ";")
        elif (previous, text) == ("begin", "atomic") and words[1:2] in (
            ["function"],
            ["or"],
        ):
            in_body = True
        elif text == ";":
            if words:
                yield words
            words = []
        elif len(words) < _WORDS:
            words.append(text)
        previous = text
    if words:
        yield words


def _comment_end(sql: str, at: int) -> int:
    depth = 1
    for mark in _COMMENT_MARK.finditer(sql, at):
        depth += 1 if mark[0] == "/*" else -1
        if not depth:
            return mark.end()
    return len(sql)
